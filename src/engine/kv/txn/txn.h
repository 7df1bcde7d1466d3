/*
 * txn.h - validates and applies transactions (protocol/api/txn.h), and estimates a write's effect
 * before it is proposed (kv.h).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_TXN_H
#define CONSENS_ENGINE_KV_TXN_TXN_H

#include "engine/kv/state.h"

/*
 * Applies the first branch whose conditions all hold. The response gets the transaction's status,
 * or the result of its only operation, and the `results` of all operations. Its views are valid
 * until the next call.
 */
void txn_apply(struct kv *kv,
               const struct command *command,
               uint64_t time_ms,
               struct response *out_response);

#endif
