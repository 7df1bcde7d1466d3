/*
 * broken_locks.h - remembers the locks (protocol/api/lock.h) that were taken from their holders,
 * until the holders' commands have had time to end (K17).
 *
 * The table is local: it is neither in the digest nor in snapshots, and no write depends on it.
 * Locks may share a cell, which at worst delays a new holder by LOCK_GRACE_MS.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_BROKEN_LOCKS_H
#define CONSENS_ENGINE_KV_STORE_BROKEN_LOCKS_H

#include "engine/kv/kv.h"

enum { BROKEN_LOCK_CELLS = 1024 };

struct broken_locks {                     // all zero: empty
    uint64_t until_ms[BROKEN_LOCK_CELLS]; // log time, by the digest of NAME/
    uint64_t expired_ttl_ms;              // of the last key removed, if that has expired
};

/* Call it for each key that is removed. The keys of an expired owner must follow it directly. */
void broken_locks_note(struct broken_locks *locks,
                       const struct kv_item *removed,
                       enum change_reason reason,
                       uint64_t time_ms);
/* How long the last holder of the lock may still run; 0: it has ended. `prefix` is NAME/. */
uint64_t broken_locks_grace_ms(const struct broken_locks *locks,
                               struct cs_view prefix,
                               uint64_t time_ms);

#endif
