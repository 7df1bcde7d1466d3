/*
 * conditions.h - evaluates the conditions of a write. kv.h declares kv_holds(), kv_find_obstacle()
 * and kv_explain().
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_CONDITIONS_H
#define CONSENS_ENGINE_KV_TXN_CONDITIONS_H

#include "engine/kv/state.h"
#include "protocol/api/range.h"

/* Counts the keys of the range, up to `most`, and accounts for the work. */
uint64_t
conditions_count_keys(const struct kv *kv, struct key_range range, uint64_t most);

/*
 * CS_OK if all conditions hold, else CS_PRECONDITION. Adds the keys that their ranges visit to
 * *visited, and stops with CS_TOO_MANY beyond LIMIT_VISITED_KEYS.
 */
enum cs_status conditions_test(const struct kv *kv,
                               const struct condition *conditions,
                               uint32_t count,
                               uint64_t *visited);
/* Likewise for one. *out_item is the key that decided, or the first untested one, or NULL. */
enum cs_status conditions_test_one(const struct kv *kv,
                                   const struct condition *condition,
                                   uint64_t *visited,
                                   const struct item **out_item);
/* As kv_find_obstacle(), for a list of conditions. */
bool conditions_find_obstacle(const struct kv *kv,
                              const struct condition *conditions,
                              uint32_t count,
                              struct kv_obstacle *out_obstacle);

/*
 * Completes the response to a transaction whose conditions failed, so that a retry gets the same
 * one: a result for each condition, and the revisions of the key that caused the failure.
 */
void conditions_describe_failure(struct kv *kv,
                                 const struct command *command,
                                 struct response *out_response);

#endif
