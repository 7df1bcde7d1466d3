/*
 * fifo.h - an allocator whose blocks are freed in the order of their allocation. It takes memory
 * from the system in chunks as it grows, and returns each chunk that has become empty.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ENGINE_KV_MEMORY_FIFO_H
#define CONSENS_ENGINE_KV_MEMORY_FIFO_H

#include <stddef.h>
#include <stdint.h>

struct fifo_chunk { // its blocks follow
    struct fifo_chunk *next;
    size_t bytes;      // these three include this struct
    size_t used_bytes; // the offset of the next block
    size_t freed_bytes;
};

struct fifo { // all zero: empty
    struct fifo_chunk *oldest;
    struct fifo_chunk *newest;
    struct fifo_chunk *spare; // saves the system calls and page faults of a steady flow
    uint64_t bytes;           // of all chunks
    uint64_t gap_bytes;       // unused at the ends of full chunks
    bool may_be_huge; // a few unused megabytes do not matter, so it may use huge pages
};

/* For the two functions below. */
void fifo_add_chunk(struct fifo *fifo, size_t bytes);
void fifo_remove_chunk(struct fifo *fifo);

/* `bytes` is not 0. Blocks are aligned to 8 bytes if all sizes are multiples of that. */
static inline void *fifo_push(struct fifo *fifo, size_t bytes)
{
    if (fifo->newest == nullptr ||
        bytes > fifo->newest->bytes - fifo->newest->used_bytes) {
        fifo_add_chunk(fifo, bytes);
    }
    uint8_t *block = (uint8_t *)fifo->newest + fifo->newest->used_bytes;
    fifo->newest->used_bytes += bytes;
    // The memory has left the processor's cache, so each write would wait for it.
    __builtin_prefetch(block + 1024, 1);
    __builtin_prefetch(block + 1024 + 64, 1);
    return block;
}

/* Frees the oldest block, which has this size. */
static inline void fifo_pop(struct fifo *fifo, size_t bytes)
{
    fifo->oldest->freed_bytes += bytes;
    if (fifo->oldest->freed_bytes >= fifo->oldest->used_bytes) {
        fifo_remove_chunk(fifo);
    }
}

/* Returns the spare chunk to the system. */
void fifo_shrink(struct fifo *fifo);
/* Frees all blocks. */
void fifo_fini(struct fifo *fifo);

#endif
