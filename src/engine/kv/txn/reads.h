/*
 * reads.h - the steps get and list of a transaction, and the limits on all that a request reads.
 *
 * A read sees the operations before it, but the limits are checked before the first of them (J2).
 * The check therefore computes an upper bound from the state before the request. That bound decides
 * whether a logged command is refused, so changing it needs a new level.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_READS_H
#define CONSENS_ENGINE_KV_TXN_READS_H

#include "engine/kv/state.h"
#include "engine/kv/txn/write_set.h"

/*
 * Returns the limit that the branch's reads and previous items would exceed, or REASON_NONE.
 * `visited` is the number of keys that the request's conditions have visited. Call it after
 * quota_check(), which bounds the keys of the deletions.
 */
enum kv_reason reads_check(const struct kv *kv,
                           const struct operation *operations,
                           uint32_t count,
                           const struct write_set *write_set,
                           uint64_t visited);

/* Carries out a get or a list that has passed the check. Views are valid until the next step. */
void reads_run(const struct kv *kv,
               const struct operation *read,
               uint64_t time_ms,
               struct key_result *out_result);

#endif
