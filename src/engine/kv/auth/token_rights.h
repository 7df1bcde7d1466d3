/*
 * token_rights.h - the rights of a token's user (U1). The service asks for each request, and the
 * state machine again for a user whose rights may have shrunk since (U20).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_AUTH_TOKEN_RIGHTS_H
#define CONSENS_ENGINE_KV_AUTH_TOKEN_RIGHTS_H

#include "engine/kv/auth/key_uses.h"
#include "protocol/api/access.h"

struct lease;

/* `branches` are those of a transaction. The outcome depends on no stored key. */
bool token_may_run(const struct user *user,
                   const struct command *command,
                   const struct branches *branches,
                   struct missing_right *out_missing);
/* True if the user may write each key of the lease. It takes one step for each grant. */
bool token_covers_lease(const struct user *user, const struct lease *lease);

#endif
