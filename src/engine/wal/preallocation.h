/*
 * preallocation.h - preallocated segments: ready-N, which read as zeros. wal.h has the calls for a
 * helper thread.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_PREALLOCATION_H
#define CONSENS_ENGINE_WAL_PREALLOCATION_H

#include "engine/wal/catalog.h"

/* Creates the next segment unless one is ready. With a helper it returns WAL_FULL instead. */
enum wal_status preallocation_ensure(struct wal *wal);

/*
 * Appends zeros to the block of `bytes` in wal->buffer, if it is small and reaches space that was
 * only allocated (W6). Returns the size to write.
 */
size_t preallocation_pad(struct wal *wal, size_t bytes);

/*
 * At startup: keeps the ready segments that follow the log and deletes other leftovers. A stale
 * directory keeps none: the original may have written to these files since.
 */
enum wal_status
preallocation_tidy(struct wal *wal, const struct catalog *catalog, uint32_t staleness);

/*
 * At startup: preallocates the configured number of segments. It also succeeds if the disk is full
 * or too many files are open, because both may be temporary (W6).
 */
enum wal_status preallocation_prepare(struct wal *wal);

#endif
