/*
 * new_users.h - the refusals of token_add: what differs from the user that exists.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_NEW_USERS_H
#define CONSENS_ENGINE_SERVICE_ACCESS_NEW_USERS_H

#include "engine/service/access/callers.h"

/* Returns why the token_add must not be submitted, with a constant text, or CS_OK. */
enum cs_status new_users_check(struct callers *callers,
                               const struct command *command,
                               const char **out_text);

/*
 * Call it right after the state has refused a token_add; `message` has the text of the cause, and
 * may be replaced. The state compares the order of the grants too. If nothing else differs, the
 * response becomes CS_OK.
 */
void new_users_explain(const struct kv *kv,
                       const struct operation *operation,
                       struct response *response,
                       struct error *message);

#endif
