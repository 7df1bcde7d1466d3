/*
 * lock_txn.h - turns a put with the option `lock` into the transaction of `consens lock` (K19).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_KEYS_LOCK_TXN_H
#define CONSENS_ENGINE_SERVICE_KEYS_LOCK_TXN_H

#include "protocol/api/request.h"

/*
 * Returns the command that the log gets for the put, which its decoder has checked. Its
 * branches are in `storage`. The first operation is the put. `level` is that of the cluster:
 * below LEVEL_GUARDED_LOCKS, the log gets the put itself.
 */
struct command
lock_txn_of(const struct command *put, uint32_t level, struct cs_buffer *storage);

#endif
