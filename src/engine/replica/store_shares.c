#include "engine/replica/store_shares.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/tree.h"
#include "engine/kv/auth/accounts.h"
#include "engine/kv/store/teams.h"

#include <stdlib.h>

enum {
    TIGHT_PART = 8, // the status warns at a tenth, and names who has grown since this
    // A team takes at most three steps. Stored responses may take half of the reserve (X9).
    STEP_PART = 256,
};

struct team_share {
    RB_ENTRY(team_share) links;
    uint64_t pending_bytes;
    uint64_t tight_bytes;    // the team's, when the store became tight
    uint64_t entering_bytes; // and when it entered the reserve
    size_t name_bytes;
    uint8_t name[];
};

struct slot_charge {
    uint64_t slot;
    struct growth_charge charge;
};

static struct cs_view name_of(const struct team_share *share)
{
    return view_of(share->name, share->name_bytes);
}

KEY_TREE_DEFINE(share_tree, team_share, name_of);

static struct team_share *find_or_add(struct store_shares *shares, struct cs_view team)
{
    struct team_share *share = share_tree_find(&shares->teams, team);
    if (share == nullptr) {
        share = alloc_zeroed(1, sizeof *share + team.bytes);
        share->name_bytes = team.bytes;
        memcpy(share->name, team.data, team.bytes);
        RB_INSERT(share_tree, &shares->teams, share);
    }
    return share;
}

static void maybe_remove(struct store_shares *shares, struct team_share *share)
{
    if (shares->zone == STORE_ROOMY && share->pending_bytes == 0) {
        RB_REMOVE(share_tree, &shares->teams, share);
        free(share);
    }
}

/* ---- the zones ---- */

uint64_t store_shares_reserve_start(uint64_t bytes_max)
{
    return bytes_max - bytes_max / TEAMS_RESERVE_PART;
}

/* A power of two, so that its multiples stay in place when a disk's limit varies. */
uint64_t store_shares_step(uint64_t bytes_max)
{
    return (uint64_t)1 << (63 - __builtin_clzll(larger(bytes_max / STEP_PART, 1)));
}

static enum store_zone zone_of(uint64_t bytes, uint64_t bytes_max)
{
    return bytes > store_shares_reserve_start(bytes_max) ? STORE_IN_RESERVE
           : bytes > bytes_max - bytes_max / TIGHT_PART  ? STORE_TIGHT
                                                         : STORE_ROOMY;
}

static void leave_zone(struct store_shares *shares, enum store_zone lower)
{
    struct team_share *share = nullptr;
    struct team_share *next = nullptr;
    shares->zone = lower;
    RB_FOREACH_SAFE(share, share_tree, &shares->teams, next)
    {
        share->entering_bytes = 0;
        share->tight_bytes = lower == STORE_ROOMY ? 0 : share->tight_bytes;
        maybe_remove(shares, share);
    }
}

static void
enter_zone(struct store_shares *shares, const struct kv *kv, enum store_zone higher)
{
    for (struct kv_team team = {}; kv_team_after(kv, team.name, &team);) {
        struct team_share *share = find_or_add(shares, team.name);
        share->tight_bytes =
            shares->zone == STORE_ROOMY ? team.bytes : share->tight_bytes;
        share->entering_bytes =
            higher == STORE_IN_RESERVE ? team.bytes + share->pending_bytes : 0;
    }
    shares->zone = higher;
}

/* Auth needs the account root, which alone is no reason for a reserve. */
static bool has_reserve(const struct kv *kv)
{
    return kv_has_teams(kv) && (kv_user_count(kv) > 0 || kv_account_count(kv) > 1);
}

void store_shares_update(struct store_shares *shares,
                         const struct kv *kv,
                         uint64_t bytes_max)
{
    shares->is_shared = has_reserve(kv);
    shares->lowest_bytes =
        smaller(kv_bytes(kv), shares->has_watched ? shares->lowest_bytes : UINT64_MAX);
    shares->has_watched = true;
    const uint64_t bytes = kv_bytes(kv) + shares->pending_bytes;
    // A store that hovers at a border stays in the higher zone, since a change visits all teams.
    const enum store_zone lower =
        zone_of(bytes + store_shares_step(bytes_max), bytes_max);
    if (zone_of(bytes, bytes_max) > shares->zone) {
        enter_zone(shares, kv, zone_of(bytes, bytes_max));
    } else if (lower < shares->zone) {
        leave_zone(shares, lower);
    }
}

void store_shares_fini(struct store_shares *shares)
{
    while (!RB_EMPTY(&shares->teams)) {
        free(RB_REMOVE(share_tree, &shares->teams, RB_ROOT(&shares->teams)));
    }
    buffer_fini(&shares->in_log);
}

/* ---- the ceilings ---- */

static uint64_t pending_of(const struct store_shares *shares, struct cs_view team)
{
    const struct team_share *share = share_tree_find(&shares->teams, team);
    return share != nullptr ? share->pending_bytes : 0;
}

uint64_t store_shares_bytes_of(const struct store_shares *shares,
                               const struct kv *kv,
                               struct cs_view team)
{
    return kv_team_bytes(kv, team) + pending_of(shares, team);
}

/* The team's bytes stay below it. */
static uint64_t find_ceiling(const struct store_shares *shares,
                             const struct kv *kv,
                             uint64_t bytes_max,
                             struct cs_view team)
{
    const struct team_share *share = share_tree_find(&shares->teams, team);
    const uint64_t bytes = shares->zone != STORE_IN_RESERVE ? kv_team_bytes(kv, team)
                           : share != nullptr               ? share->entering_bytes
                                                            : 0;
    // Otherwise these bytes may include what the team has taken from the reserve already.
    const bool saw_entry = shares->has_watched &&
                           shares->lowest_bytes <= store_shares_reserve_start(bytes_max);
    const uint64_t step = store_shares_step(bytes_max);
    return (bytes / step + (saw_entry ? 2 : 1)) * step;
}

bool store_shares_allow(const struct store_shares *shares,
                        const struct kv *kv,
                        uint64_t bytes_max,
                        struct cs_view team,
                        uint64_t more)
{
    // A new leader admits writes before its first update, so this asks the state.
    return !has_reserve(kv) || team.bytes == 0 ||
           kv_bytes(kv) + shares->pending_bytes + more <=
               store_shares_reserve_start(bytes_max) ||
           store_shares_bytes_of(shares, kv, team) + more <
               find_ceiling(shares, kv, bytes_max, team);
}

struct kv_team store_shares_find_grower(const struct store_shares *shares,
                                        const struct kv *kv)
{
    struct kv_team most = {};
    for (struct kv_team team = {};
         shares->zone != STORE_ROOMY && kv_team_after(kv, team.name, &team);) {
        const struct team_share *share = share_tree_find(&shares->teams, team.name);
        team.bytes = minus(team.bytes, share != nullptr ? share->tight_bytes : 0);
        most = team.bytes > most.bytes ? team : most;
    }
    return most;
}

/* ---- pending growth ---- */

struct growth_charge
store_shares_charge(struct store_shares *shares, struct cs_view team, uint64_t bytes)
{
    struct growth_charge charge = {.bytes = bytes};
    shares->pending_bytes += bytes;
    if (team.bytes > 0 && bytes > 0) {
        charge.share = find_or_add(shares, team);
        charge.share->pending_bytes += bytes;
    }
    return charge;
}

void store_shares_release(struct store_shares *shares, struct growth_charge *charge)
{
    shares->pending_bytes -= charge->bytes;
    if (charge->share != nullptr) {
        charge->share->pending_bytes -= charge->bytes;
        maybe_remove(shares, charge->share);
    }
    *charge = (struct growth_charge){};
}

void store_shares_release_at(struct store_shares *shares,
                             struct growth_charge *charge,
                             uint64_t slot)
{
    struct slot_charge *kept = (void *)shares->in_log.data;
    const size_t count = shares->in_log.bytes / sizeof *kept;
    if (count > 0 && kept[count - 1].slot == slot &&
        kept[count - 1].charge.share == charge->share) {
        kept[count - 1].charge.bytes += charge->bytes;
    } else if (charge->bytes > 0) {
        buffer_append(&shares->in_log, &(struct slot_charge){slot, *charge},
                      sizeof *kept);
    }
    *charge = (struct growth_charge){};
}

void store_shares_note_applied(struct store_shares *shares, uint64_t slot)
{
    struct slot_charge *kept = (void *)shares->in_log.data;
    const size_t count = shares->in_log.bytes / sizeof *kept;
    size_t done = 0;
    for (; done < count && kept[done].slot <= slot; done++) {
        store_shares_release(shares, &kept[done].charge);
    }
    if (done > 0) {
        shares->in_log.bytes -= done * sizeof *kept;
        memmove(kept, kept + done, shares->in_log.bytes);
    }
}
