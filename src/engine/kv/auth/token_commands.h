/*
 * token_commands.h - applies the writes of USER_OPS, and keeps the rules between a parent and its
 * children (U19).
 *
 * The state has no clock. A command carries the time of the voters' majority (U21), and that time
 * removes only children that have expired (U18).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_AUTH_TOKEN_COMMANDS_H
#define CONSENS_ENGINE_KV_AUTH_TOKEN_COMMANDS_H

#include "engine/kv/kv.h"

enum { TOKEN_CHILD_TTL_MS = 24 * 3600 * 1000 }; // unless its token_add names another

/*
 * Sets the expiry of the user of a token_add, and the terms that it does not name. They are those
 * of its namesake (U23), or the defaults.
 */
void token_commands_complete(const struct kv *kv, struct user *user);
/* The cluster level that the operation needs. */
uint32_t token_commands_level(const struct operation *operation);
void token_commands_apply(struct kv *kv,
                          const struct operation *operation,
                          struct response *out_response);
/*
 * Changes with all that token_set can change, and with the token itself. Never 0. A logged
 * token_set may depend on it, so it is a part of the log's format.
 */
uint64_t token_commands_fingerprint(const struct user *user);
/* The children that the latest such write has removed with their parent, or as expired. */
uint64_t token_commands_removed_children(const struct kv *kv);
/* The cause behind the status of such a write. A session stores only the status. */
enum kv_reason token_commands_cause_of(uint32_t operation, enum cs_status status);

#endif
