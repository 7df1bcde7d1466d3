#include "base/block_cache.h"

#include <malloc.h>
#include <stdlib.h>

// glibc's blocks hold 8 bytes more than a multiple of 16.
enum { STEP_BYTES = 16, EXTRA_BYTES = 8 };

static thread_local struct block_cache *own;

static size_t bytes_of(size_t size)
{
    return size * STEP_BYTES + EXTRA_BYTES;
}

void block_cache_use(struct block_cache *cache)
{
    own = cache;
}

static void *take(struct block_cache *cache, size_t size)
{
    void **block = cache->blocks[size];
    cache->blocks[size] = *block;
    cache->bytes -= bytes_of(size);
    return block;
}

void block_cache_empty(struct block_cache *cache)
{
    for (size_t size = 0; size < BLOCK_CACHE_SIZES; size++) {
        while (cache->blocks[size] != nullptr) {
            free(take(cache, size));
        }
    }
}

void *block_cache_alloc(size_t bytes)
{
    if (own == nullptr || bytes > bytes_of(BLOCK_CACHE_SIZES - 1)) {
        return alloc_bytes(bytes);
    }
    size_t size = bytes <= bytes_of(1) ? 1 : (bytes + EXTRA_BYTES - 1) / STEP_BYTES;
    return own->blocks[size] != nullptr ? take(own, size) : alloc_bytes(bytes_of(size));
}

void block_cache_free(void *memory)
{
    size_t bytes = own != nullptr && memory != nullptr ? malloc_usable_size(memory) : 0;
    size_t size = bytes >= bytes_of(1) ? (bytes - EXTRA_BYTES) / STEP_BYTES : 0;
    if (size == 0 || size >= BLOCK_CACHE_SIZES ||
        own->bytes + bytes > BLOCK_CACHE_BYTES_MAX) {
        free(memory);
        return;
    }
    *(void **)memory = own->blocks[size];
    own->blocks[size] = memory;
    own->bytes += bytes_of(size);
}
