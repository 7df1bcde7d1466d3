/*
 * token_list.h - tokens as JSON, for `tokens` and `whoami`: the rights, the origin and the use.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_RESULTS_TOKEN_LIST_H
#define CONSENS_ENGINE_SERVICE_RESULTS_TOKEN_LIST_H

#include "base/json.h"
#include "engine/kv/kv.h"

void token_list_put_one(struct json *json, const struct kv *kv, const struct user *user);
/* All tokens, or the children of a caller that is no administrator. `text` is empty. */
void token_list_write(const struct kv *kv, uint64_t caller_id, struct cs_buffer *text);

#endif
