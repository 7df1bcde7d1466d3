/*
 * locks.h - only its fencing token, its TTL or an administrator's break ends a lock (K18).
 *
 * A lock is a key that owns its marker (protocol/api/lock.h). Below LEVEL_GUARDED_LOCKS, the store
 * treats it like any other key.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_LOCKS_H
#define CONSENS_ENGINE_KV_TXN_LOCKS_H

#include "engine/kv/state.h"

/*
 * Returns why a lock forbids the write to a single key, or REASON_NONE. The fencing tokens of the
 * request are among its `conditions`.
 */
enum kv_reason locks_check(const struct kv *kv,
                           const struct operation *write,
                           const struct condition *conditions,
                           uint32_t condition_count);

/* True for a lock, a marker and the owner of a lock. Operations on a range skip these. */
bool locks_spare(const struct kv *kv, const struct item *item);

/*
 * Tests a CONDITION_CLAIM, and adds the keys and leases that it has looked at to *visited. Returns
 * CS_OK, CS_PRECONDITION if there is a claim, or CS_TOO_MANY.
 */
enum cs_status
locks_test_claims(const struct kv *kv, struct key_range range, uint64_t *visited);

#endif
