/*
 * heap.h - a priority queue. It orders members of a fixed set (0..capacity-1) by a key, such as a
 * deadline. Each member occurs at most once. Members leave from any position, so it uses a tree.
 *
 * Thread: any; a heap belongs to its caller.
 */
#ifndef CONSENS_SERVICE_HEAP_H
#define CONSENS_SERVICE_HEAP_H

#include "base/tree.h"

struct heap {
    uint32_t count;
    uint32_t capacity;
    struct heap_node *nodes; // by member
    RB_HEAD(heap_order, heap_node) order;
};

void heap_init(struct heap *heap, uint32_t capacity);
void heap_fini(struct heap *heap);
void heap_add(struct heap *heap, uint32_t member, uint64_t key);
/* Does nothing if the member is not in the heap. */
void heap_remove(struct heap *heap, uint32_t member);
/* Returns false if the heap is empty. */
bool heap_first(const struct heap *heap, uint32_t *out_member, uint64_t *out_key);

#endif
