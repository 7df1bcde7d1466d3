/*
 * block_cache.h - lets a thread reuse the small blocks that it frees. glibc caches seven of each
 * size, whereas a turn with a thousand calls frees thousands at once.
 *
 * All blocks are ordinary heap memory, so either function pairs with alloc.h and free(). On a
 * thread without a cache they are alloc_bytes() and free().
 *
 * Thread: any; a cache belongs to the thread that uses it.
 */
#ifndef CONSENS_BASE_BLOCK_CACHE_H
#define CONSENS_BASE_BLOCK_CACHE_H

#include "base/alloc.h"

enum { BLOCK_CACHE_SIZES = 80, BLOCK_CACHE_BYTES_MAX = 4 * 1024 * 1024 };

struct block_cache {                 // all zero: empty
    void *blocks[BLOCK_CACHE_SIZES]; // each begins with the address of the next
    size_t bytes;
};

/* Gives the calling thread this cache, or with NULL none. */
void block_cache_use(struct block_cache *cache);
/* Frees its blocks. */
void block_cache_empty(struct block_cache *cache);

ALLOC_RESULT void *block_cache_alloc(size_t bytes);
void block_cache_free(void *memory);

#endif
