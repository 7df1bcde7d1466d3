/*
 * chunk.h - a part of the state: about 1 MiB of complete records (base/state_record.h). It is
 * written, verified and repaired as a unit.
 *
 *   kv_save_next() -- records --> snapshot_chunk_fill() -- chunk --> snapshot_writer_append()
 *
 * Thread: any; a chunk belongs to one thread at a time.
 */
#ifndef CONSENS_ENGINE_SNAPSHOT_CHUNK_H
#define CONSENS_ENGINE_SNAPSHOT_CHUNK_H

#include "base/state_record.h"

enum {
    SNAPSHOT_CHUNK_FULL_BYTES = 1024 * 1024,
    // A nearly full chunk plus the largest record that the default limits allow.
    // The disk budget relies on this size, too (engine/replica/budget.c).
    SNAPSHOT_CHUNK_BYTES_MAX = SNAPSHOT_CHUNK_FULL_BYTES - 1 + LIMIT_VALUE_DEFAULT_BYTES +
                               2 * LIMIT_SHORT_KEY_BYTES + 256,
};

struct snapshot_chunk {
    uint8_t *data; // aligned for direct I/O; holds SNAPSHOT_CHUNK_BYTES_MAX
    size_t bytes;  // 0: empty
};

/* Aborts if out of memory. */
void snapshot_chunk_init(struct snapshot_chunk *chunk);
void snapshot_chunk_fini(struct snapshot_chunk *chunk);

/*
 * Moves complete records from the front of `records` into the chunk, until it is full or none are
 * left. A chunk ends with the record that brings it to SNAPSHOT_CHUNK_FULL_BYTES, or before one
 * that does not fit. Returns whether it is full.
 */
bool snapshot_chunk_fill(struct snapshot_chunk *chunk, struct cs_view *records);

#endif
