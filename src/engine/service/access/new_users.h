/*
 * new_users.h - stamps token_add and token_set, and explains the refusals of token_add.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_NEW_USERS_H
#define CONSENS_ENGINE_SERVICE_ACCESS_NEW_USERS_H

#include "engine/service/access/callers.h"

/* True if the write may start or drop a TTL. Any other one can be logged without a time. */
bool new_users_needs_time(const struct operation *operation);
/*
 * Adds the caller, and the time if it is agreed, to the value of a token_add or token_set, which
 * then lies in `storage`.
 */
void new_users_stamp(struct majority_time now,
                     const struct callers *callers,
                     const struct user *caller,
                     struct request *request,
                     uint8_t storage[USER_VALUE_BYTES_MAX]);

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
