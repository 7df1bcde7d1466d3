#include "service/pending/heap.h"

#include "base/alloc.h"
#include "base/check.h"

#include <stdlib.h>

struct heap_node {
    RB_ENTRY(heap_node) links;
    uint64_t key;
    bool is_added;
};

/* Never 0, so the tree accepts equal keys, and keeps them in the order of arrival. */
static int compare(const struct heap_node *added, const struct heap_node *other)
{
    return added->key < other->key ? -1 : 1;
}

TREE_DEFINE(heap_order, heap_node, links, compare);

void heap_init(struct heap *heap, uint32_t capacity)
{
    CHECK(capacity > 0);
    *heap = (struct heap){.capacity = capacity,
                          .nodes = alloc_zeroed(capacity, sizeof *heap->nodes)};
}

void heap_fini(struct heap *heap)
{
    free(heap->nodes);
    *heap = (struct heap){0};
}

void heap_add(struct heap *heap, uint32_t member, uint64_t key)
{
    CHECK(member < heap->capacity && !heap->nodes[member].is_added);
    heap->nodes[member] = (struct heap_node){.key = key, .is_added = true};
    (void)RB_INSERT(heap_order, &heap->order, &heap->nodes[member]);
    heap->count++;
}

void heap_remove(struct heap *heap, uint32_t member)
{
    CHECK(member < heap->capacity);
    if (heap->count > 0 && heap->nodes[member].is_added) {
        (void)RB_REMOVE(heap_order, &heap->order, &heap->nodes[member]);
        heap->nodes[member].is_added = false;
        heap->count--;
    }
}

bool heap_first(const struct heap *heap, uint32_t *out_member, uint64_t *out_key)
{
    struct heap_order order = heap->order; // RB_MIN takes no pointer to const
    const struct heap_node *first = RB_MIN(heap_order, &order);
    if (first != NULL) {
        *out_member = (uint32_t)(first - heap->nodes);
        *out_key = first->key;
    }
    return first != NULL;
}
