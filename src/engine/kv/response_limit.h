/*
 * response_limit.h - the capacity of the table of stored responses (store/idempotency.h).
 *
 * The leader derives it from the nodes' memory and disks, and logs it. So every node refuses the
 * same writes, and a retry is always compared with all writes before it (X9).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_RESPONSE_LIMIT_H
#define CONSENS_ENGINE_KV_RESPONSE_LIMIT_H

#include "engine/kv/kv.h"

/* The capacity that a leader should log now, for this limit of kv_bytes() (S9). 0: none. */
uint64_t response_limit_choose(const struct kv *kv, uint64_t state_bytes_max);
/* Applies a slot with that capacity. Call it after kv_expire(). */
void response_limit_apply(struct kv *kv, uint64_t capacity_bytes);

struct response_use {
    bool is_nearly_full; // the largest holder is refused, or soon will be
    uint64_t capacity_bytes;
    struct cs_view team; // the name of that holder; valid until the next apply
    uint64_t team_bytes;
};

/* It visits all teams that have stored responses. */
struct response_use response_limit_survey(const struct kv *kv);

#endif
