#include "base/bytes.h"

#include "base/alloc.h"
#include "base/block_cache.h"
#include "base/check.h"

enum { FIRST_CAPACITY_BYTES = 256 };

void buffer_grow(struct cs_buffer *buffer, size_t bytes)
{
    size_t wanted = buffer->bytes + bytes;
    CHECK(wanted >= bytes);
    size_t capacity = buffer->capacity_bytes;
    capacity = capacity == 0 ? FIRST_CAPACITY_BYTES : capacity;
    while (capacity < wanted) {
        capacity *= 2;
    }
    buffer->data = buffer->data == nullptr ? block_cache_alloc(capacity)
                                           : alloc_resize(buffer->data, capacity);
    buffer->capacity_bytes = capacity;
}

void buffer_append(struct cs_buffer *buffer, const void *data, size_t bytes)
{
    if (bytes > 0) {
        memcpy(buffer_extend(buffer, bytes), data, bytes);
    }
}

void buffer_fini(struct cs_buffer *buffer)
{
    block_cache_free(buffer->data);
    buffer->data = nullptr;
    buffer->bytes = 0;
    buffer->capacity_bytes = 0;
}
