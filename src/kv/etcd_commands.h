/*
 * etcd_commands.h - applies the writes of ETCD_OPS (api/ops.h), and expires leases.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_KV_ETCD_COMMANDS_H
#define CONSENS_KV_ETCD_COMMANDS_H

#include "kv/state.h"

void etcd_commands_apply(struct kv *kv,
                         const struct command *command,
                         uint64_t time_ms,
                         struct response *out_response);

/*
 * Ends the leases that have expired. Their keys are deleted in `revision`. It begins no further
 * lease after `keys_max` keys; the others expire with the next entry.
 */
void etcd_commands_expire(struct kv *kv,
                          uint64_t time_ms,
                          uint64_t revision,
                          uint64_t keys_max);

#endif
