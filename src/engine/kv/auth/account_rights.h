/*
 * account_rights.h - the rights of an account, by etcd's rules (U8). The service tests them when a
 * request arrives and when it responds, and the state machine when it applies a write.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_AUTH_ACCOUNT_RIGHTS_H
#define CONSENS_ENGINE_KV_AUTH_ACCOUNT_RIGHTS_H

#include "engine/kv/auth/accounts.h"
#include "engine/kv/auth/key_uses.h"

struct lease;

/* `branches` are those of a transaction. A watch of one key is tested as a get. */
bool account_may_run(const struct account *account,
                     const struct command *command,
                     const struct branches *branches,
                     struct missing_right *out_missing);
/* True if the account has that right, PERMISSION_READ or PERMISSION_WRITE, on all its keys. */
bool account_covers_lease(const struct account *account,
                          const struct lease *lease,
                          enum permission_type type);

#endif
