/*
 * recycler.h - lets a thread reuse the small blocks that it frees. glibc caches seven of each size,
 * whereas a turn with a thousand calls frees thousands at once.
 *
 * All blocks are ordinary heap memory, so either function pairs with alloc.h and free(). On a
 * thread without a recycler they are alloc_bytes() and free().
 *
 * Thread: any; a recycler belongs to the thread that uses it.
 */
#ifndef CONSENS_BASE_RECYCLER_H
#define CONSENS_BASE_RECYCLER_H

#include "base/alloc.h"

enum { RECYCLER_SIZES = 80, RECYCLER_BYTES_MAX = 4 * 1024 * 1024 };

struct recycler {                 // all zero: empty
    void *blocks[RECYCLER_SIZES]; // each begins with the address of the next
    size_t bytes;
};

/* Gives the calling thread this recycler, or with NULL none. */
void recycler_use(struct recycler *recycler);
/* Frees its blocks. */
void recycler_empty(struct recycler *recycler);

ALLOC_RESULT void *recycler_alloc(size_t bytes);
void recycler_free(void *memory);

#endif
