/*
 * arena.h - the memory of protobuf messages: allocated piecewise, and freed at once.
 *
 * Thread: any; an arena belongs to its caller.
 */
#ifndef CONSENS_ETCD_PROTO_ARENA_H
#define CONSENS_ETCD_PROTO_ARENA_H

#include "base/bytes.h"

struct arena {                  // starts zeroed
    struct arena_block *blocks; // the first one is being filled
    size_t bytes;               // of all blocks
};

/* Returns zeroed memory for any type. Aborts if out of memory. */
void *arena_alloc(struct arena *arena, size_t bytes);
/* Likewise, but uninitialized. */
void *arena_reserve(struct arena *arena, size_t bytes);
/* Returns a copy of the bytes, with a NUL behind them. */
uint8_t *arena_copy(struct arena *arena, struct cs_view bytes);
/* Frees everything. The arena may be used again. */
void arena_fini(struct arena *arena);

#endif
