/*
 * growth.h - the bytes that a write of keys may add to the state, or to a team's share of it.
 *
 * An operation is compared only with the present item of its own key. Nothing that another one
 * frees is subtracted (S18).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_GROWTH_H
#define CONSENS_ENGINE_KV_TXN_GROWTH_H

#include "engine/kv/kv.h"
#include "protocol/api/txn.h"

/* The most that the branches that can run together add to the team; with none, to kv_bytes(). */
uint64_t growth_of_branches(const struct kv *kv,
                            const struct branches *branches,
                            struct cs_view team);
/* Like kv_growth(), but a key that the team takes over from another counts as a new one. */
uint64_t
growth_of_team(const struct kv *kv, const struct command *command, struct cs_view team);

#endif
