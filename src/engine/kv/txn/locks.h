/*
 * locks.h - only its fencing token, its TTL or an administrator's break ends a lock (K18).
 *
 * A lock is a key that has a TTL or an owner, and owns its marker (protocol/api/lock.h). Below
 * LEVEL_GUARDED_LOCKS, the store treats it like any other key.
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

/* Gives a put of such a key the option `keep`, unless it names another TTL or owner. */
void locks_keep_terms(const struct kv *kv, struct operation *write);

/*
 * Returns the request that the transaction stands for under its idempotency key: the put that a
 * lock was logged for (K19), with its branches in `storage`, or else the transaction itself.
 */
struct command locks_request_of(const struct kv *kv,
                                const struct command *txn,
                                struct cs_buffer *storage);

/*
 * Tests a CONDITION_CLAIM, and adds the keys and leases that it has looked at to *visited. Returns
 * CS_OK, CS_PRECONDITION if there is a claim, or CS_TOO_MANY.
 */
enum cs_status
locks_test_claims(const struct kv *kv, struct key_range range, uint64_t *visited);

#endif
