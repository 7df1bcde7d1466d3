/*
 * line_queue.h - audit lines that wait for stderr, each with the slot that a restart would have to
 * apply again to produce it. They are kept in chunks, of which each is one atomic write.
 *
 * Thread: any; the owner locks. A sealed chunk may be read without the lock.
 */
#ifndef CONSENS_BASE_LINE_QUEUE_H
#define CONSENS_BASE_LINE_QUEUE_H

#include "base/log.h"

struct line_chunk {
    struct line_chunk *next;
    uint64_t slot; // no line of this chunk or a later one has a lower slot
    uint32_t line_count;
    bool is_sealed;
    size_t bytes;
    char text[LOG_LINE_BYTES];
};

struct line_queue { // all zero: empty
    struct line_chunk *first;
    struct line_chunk *last;
    size_t bytes;          // of the chunks' memory
    uint64_t pushed_count; // of lines, ever
    uint64_t popped_count;
};

/* Copies a line of at most LOG_LINE_BYTES. False: there is no memory for it. */
bool line_queue_push(struct line_queue *queue,
                     uint64_t slot,
                     const char *line,
                     size_t bytes);
/* The oldest chunk, which takes no further line; NULL if there is none. It stays in the queue. */
const struct line_chunk *line_queue_seal(struct line_queue *queue);
/* Frees the oldest chunk. */
void line_queue_pop(struct line_queue *queue);
/* The lines up to this slot, and those that share a chunk with them. */
uint64_t line_queue_count_until(const struct line_queue *queue, uint64_t slot);

#endif
