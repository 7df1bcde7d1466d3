/*
 * heap.h - an indexed binary min-heap. It orders members of a fixed set (0..capacity-1) by a key,
 * such as a deadline. Each member occurs at most once.
 *
 * Thread: any; a heap belongs to its caller.
 */
#ifndef CONSENS_SERVICE_HEAP_H
#define CONSENS_SERVICE_HEAP_H

#include <stdbool.h>
#include <stdint.h>

enum { HEAP_NOT_IN = 0 }; // no member has position 0, so zeroed memory is an empty heap

struct heap {
    uint32_t count;
    uint32_t capacity;
    uint32_t *members;   // by position 1..count
    uint32_t *positions; // by member; HEAP_NOT_IN or 1..count
    uint64_t *keys;      // by member
};

void heap_init(struct heap *heap, uint32_t capacity);
void heap_fini(struct heap *heap);
void heap_add(struct heap *heap, uint32_t member, uint64_t key);
/* Does nothing if the member is not in the heap. */
void heap_remove(struct heap *heap, uint32_t member);
/* Returns false if the heap is empty. */
bool heap_first(const struct heap *heap, uint32_t *out_member, uint64_t *out_key);

#endif
