/*
 * auth_commands.h - the effect of auth_change, which carries all changes of accounts and roles,
 * and the check that they put before every write.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_AUTH_AUTH_COMMANDS_H
#define CONSENS_ENGINE_KV_AUTH_AUTH_COMMANDS_H

#include "engine/kv/auth/accounts.h"

void auth_commands_apply(struct kv *kv,
                         const struct operation *operation,
                         struct response *out_response);
/* An upper bound of its growth. 0: it needs no space, so a full store accepts it (S9). */
uint64_t auth_commands_growth(const struct operation *operation);

/*
 * Tests the caller of a write in the present state (U4, U9): CS_OK, CS_UNAUTHORIZED or
 * CS_FORBIDDEN.
 */
enum cs_status kv_check_caller(const struct kv *kv, const struct command *command);

#endif
