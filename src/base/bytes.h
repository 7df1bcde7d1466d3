/*
 * bytes.h - borrowed and owned byte strings, and little-endian fields.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_BYTES_H
#define CONSENS_BASE_BYTES_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct cs_view { // borrowed; the function that returns it documents its lifetime
    const uint8_t *data;
    size_t bytes;
};

struct cs_buffer { // owned and growable; buffer_fini() frees it
    uint8_t *data;
    size_t bytes;
    size_t capacity_bytes;
};

/* Reallocates so that `bytes` more fit. Aborts if out of memory. */
void buffer_grow(struct cs_buffer *buffer, size_t bytes);
void buffer_fini(struct cs_buffer *buffer);

/* Returns the end of the contents, with space for `bytes` more. The size does not change. */
static inline uint8_t *buffer_reserve(struct cs_buffer *buffer, size_t bytes)
{
    if (bytes > buffer->capacity_bytes - buffer->bytes) {
        buffer_grow(buffer, bytes);
    }
    return buffer->data + buffer->bytes;
}

/* Appends `bytes` uninitialized bytes and returns their address. */
static inline uint8_t *buffer_extend(struct cs_buffer *buffer, size_t bytes)
{
    uint8_t *at = buffer_reserve(buffer, bytes);
    buffer->bytes += bytes;
    return at;
}

void buffer_append(struct cs_buffer *buffer, const void *data, size_t bytes);

static inline struct cs_view view_of(const void *data, size_t bytes)
{
    struct cs_view view = {.data = data, .bytes = bytes};
    return view;
}

/* Excludes the terminating NUL. NULL yields the empty view. */
static inline struct cs_view view_of_text(const char *text)
{
    return view_of(text, text == nullptr ? 0 : strlen(text));
}

static inline bool view_is_text(struct cs_view view, const char *text)
{
    // Most comparisons end at the first byte, which saves two calls each.
    if (view.bytes == 0 || view.data[0] != (uint8_t)text[0]) {
        return view.bytes == 0 && text[0] == '\0';
    }
    return view.bytes == strlen(text) && memcmp(view.data, text, view.bytes) == 0;
}

/* Bytewise order; a prefix comes before the longer view. */
static inline int view_compare(struct cs_view left, struct cs_view right)
{
    size_t shorter = left.bytes < right.bytes ? left.bytes : right.bytes;
    int order = shorter == 0 ? 0 : memcmp(left.data, right.data, shorter);
    if (order != 0) {
        return order;
    }
    return (left.bytes > right.bytes) - (left.bytes < right.bytes);
}

static inline bool view_begins_with(struct cs_view view, struct cs_view prefix)
{
    return view.bytes >= prefix.bytes &&
           (prefix.bytes == 0 || memcmp(view.data, prefix.data, prefix.bytes) == 0);
}

static inline struct cs_view view_of_buffer(const struct cs_buffer *buffer)
{
    return view_of(buffer->data, buffer->bytes);
}

/* Returns the end of the copy. Unlike memcpy(), it accepts an empty view whose data is NULL. */
static inline uint8_t *store_view(void *to, struct cs_view view)
{
    if (view.bytes > 0) {
        memcpy(to, view.data, view.bytes);
    }
    return (uint8_t *)to + view.bytes;
}

/* Unrolled so that compilers emit a single instruction for each. */
static inline void store_u32(uint8_t *to, uint32_t value)
{
    to[0] = (uint8_t)value;
    to[1] = (uint8_t)(value >> 8);
    to[2] = (uint8_t)(value >> 16);
    to[3] = (uint8_t)(value >> 24);
}

static inline void store_u64(uint8_t *to, uint64_t value)
{
    store_u32(to, (uint32_t)value);
    store_u32(to + 4, (uint32_t)(value >> 32));
}

static inline uint32_t load_u32(const uint8_t *from)
{
    return (uint32_t)from[0] | (uint32_t)from[1] << 8 | (uint32_t)from[2] << 16 |
           (uint32_t)from[3] << 24;
}

static inline uint64_t load_u64(const uint8_t *from)
{
    return load_u32(from) | (uint64_t)load_u32(from + 4) << 32;
}

#endif
