/*
 * store_shares.h - the growth that admitted writes may still cause, and the division of a nearly
 * full store among the teams (S15).
 *
 * The last sixteenth of the state's limit is a reserve. When the store enters it, each team gets a
 * ceiling slightly above its present bytes. Every node does that by itself, so a new leader has
 * about the same ceilings. They are multiples of a step, so a node that starts inside the reserve
 * finds them again: it lets each team reach only its next multiple.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_STORE_SHARES_H
#define CONSENS_ENGINE_REPLICA_STORE_SHARES_H

#include "engine/kv/store/authors.h"

#include <bsd/sys/tree.h>

struct team_share;

RB_HEAD(share_tree, team_share);

enum store_zone { STORE_ROOMY, STORE_TIGHT, STORE_IN_RESERVE };

struct store_shares { // all zero: empty
    struct share_tree
        teams; // those with pending growth, and all unless the store is roomy
    uint64_t pending_bytes;  // of all charges
    struct cs_buffer in_log; // the charges that end with a slot, oldest first
    enum store_zone zone;
    bool has_watched;      // store_shares_update() was called
    uint64_t lowest_bytes; // of the state since then
    bool is_shared;        // there are several teams, so the reserve applies
};

struct growth_charge { // all zero: none
    struct team_share *share;
    uint64_t bytes;
};

void store_shares_fini(struct store_shares *shares);
/* Call it in each turn, once the node has caught up. `bytes_max` is the state's limit (S9). */
void store_shares_update(struct store_shares *shares,
                         const struct kv *kv,
                         uint64_t bytes_max);

/* The size of the state at which the reserve begins. */
uint64_t store_shares_reserve_start(uint64_t bytes_max);
/* In the reserve, each team can add at least this much. */
uint64_t store_shares_step(uint64_t bytes_max);
/* The bytes of a team, including its pending growth. */
uint64_t store_shares_bytes_of(const struct store_shares *shares,
                               const struct kv *kv,
                               struct cs_view team);
/* False if `more` bytes of this team would take space that is reserved for others. */
bool store_shares_allow(const struct store_shares *shares,
                        const struct kv *kv,
                        uint64_t bytes_max,
                        struct cs_view team,
                        uint64_t more);

/* Counts the growth of a write as pending until it is released. `team` may be empty. */
struct growth_charge
store_shares_charge(struct store_shares *shares, struct cs_view team, uint64_t bytes);
void store_shares_release(struct store_shares *shares, struct growth_charge *charge);
/* Takes over the charge, and releases it once this slot is applied. */
void store_shares_release_at(struct store_shares *shares,
                             struct growth_charge *charge,
                             uint64_t slot);
void store_shares_note_applied(struct store_shares *shares, uint64_t slot);

/* The team that has added most since the store became tight, and those bytes; 0: none has. */
struct kv_team store_shares_find_grower(const struct store_shares *shares,
                                        const struct kv *kv);

struct replica;
const struct store_shares *replica_shares(const struct replica *replica);

#endif
