#include "engine/paxos/member_health.h"

#include "base/level.h"
#include "engine/paxos/core.h"
#include "engine/paxos/timers.h"

/*
 * Whether a member can store writes (Z12). Heartbeats need no disk, so they do not show that. The
 * evidence is what a member reports of itself, and how its log follows the decided slots. An idle
 * cluster has no such slots, so a leader probes with an empty one. Safety never depends on this.
 */

enum {
    STUCK_MS =
        3000,      // a log that lacks slots has not grown; less than a request's timeout
    LAG_MS = 4500, // until a decided slot is stored: two syncs of 2 s, and S1's delay
    PROBE_KEPT_MS = 500, // a request that is not repeated for this long has ended
    SPARE_PART = 8,      // of the memory for entries: kept for requests in flight (H8)
};

static_assert(PROBE_KEPT_MS > 2 * TIMERS_ROUND_MAX_MS,
              "a request is repeated within two rounds");

/* ---- this node ---- */

uint32_t member_health_own_problem(const struct paxos_core *core)
{
    if (core->election.is_resigning) {
        return PAXOS_PROBLEM_STOPPING;
    }
    if (core->pull.slot != 0) {
        return PAXOS_PROBLEM_SNAPSHOT;
    }
    return core->disk.is_full          ? PAXOS_PROBLEM_FULL
           : sync_times_is_stuck(core) ? PAXOS_PROBLEM_STUCK
           : core->is_behind           ? PAXOS_PROBLEM_REPAIRING
           : core->is_too_small        ? PAXOS_PROBLEM_SMALL
                                       : PAXOS_PROBLEM_NONE;
}

/* ---- the members' logs ---- */

static bool is_recovering(const struct paxos_core *core, uint32_t member)
{
    return member == core->settings.member_index
               ? core->role < PAXOS_FOLLOWER || members_abstains(core)
               : core->peers[member].reply.recovering != 0;
}

/* While a round waits for a distant peer (E9) there are no heartbeats, so any message counts. */
static bool is_running(const struct paxos_core *core, uint32_t member)
{
    const struct peer *peer = &core->peers[member];
    uint64_t until_ms = peer->heard_ms + HELLO_OPEN_MS + core->settings.resend_ms;
    return member == core->settings.member_index ||
           core->now_ms < peer->link.answers_until_ms ||
           (core->election.is_overtime && core->now_ms < until_ms);
}

bool member_health_is_voting(const struct paxos_core *core, uint32_t member)
{
    return is_running(core, member) && !is_recovering(core, member);
}

/* Acks arrive sooner than heartbeats. */
static cs_slot durable_of(const struct paxos_core *core, uint32_t member)
{
    const struct peer *peer = &core->peers[member];
    if (member == core->settings.member_index) {
        return core->log.durable;
    }
    return peer->acked > peer->reply.durable ? peer->acked : peer->reply.durable;
}

static void follow_log(struct paxos_core *core, uint32_t member)
{
    struct peer_pace *pace = &core->peers[member].pace;
    cs_slot durable = durable_of(core, member);
    bool is_excused = !member_health_is_voting(core, member);
    if (is_excused || durable != pace->durable || durable >= core->log.decided) {
        pace->durable = durable;
        pace->grown_ms = core->now_ms;
    }
    if (is_excused || durable >= pace->goal) {
        pace->goal = core->log.decided;
        pace->goal_ms = core->now_ms;
    }
}

void member_health_tick(struct paxos_core *core)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        follow_log(core, member);
    }
}

static bool is_overdue(const struct paxos_core *core,
                       uint32_t member,
                       uint64_t since_ms,
                       uint64_t wait_ms)
{
    return core->now_ms >= since_ms + wait_ms &&
           core->now_ms >= since_ms + sync_times_excuse_ms(core, member);
}

static bool is_stuck(const struct paxos_core *core, uint32_t member)
{
    const struct peer_pace *pace = &core->peers[member].pace;
    return pace->durable < pace->goal && pace->durable == durable_of(core, member) &&
           is_overdue(core, member, pace->grown_ms, STUCK_MS);
}

static bool is_lagging(const struct paxos_core *core, uint32_t member)
{
    const struct peer_pace *pace = &core->peers[member].pace;
    return durable_of(core, member) < pace->goal &&
           is_overdue(core, member, pace->goal_ms, LAG_MS);
}

/* ---- health problems ---- */

static uint32_t find_reported(const struct paxos_core *core, uint32_t member)
{
    return member == core->settings.member_index ? member_health_own_problem(core)
                                                 : core->peers[member].reply.problem;
}

uint32_t paxos_problem_of(const struct paxos_core *core, uint32_t member)
{
    bool abstains = member == core->settings.member_index
                        ? members_abstains(core)
                        : core->peers[member].reply.abstains != 0;
    uint32_t reported = find_reported(core, member);
    bool is_mild = reported == PAXOS_PROBLEM_NONE || reported == PAXOS_PROBLEM_SMALL;
    if (!is_running(core, member)) {
        return PAXOS_PROBLEM_DOWN;
    }
    if (is_recovering(core, member) && is_mild) {
        return abstains ? PAXOS_PROBLEM_ABSTAINS : PAXOS_PROBLEM_STARTING;
    }
    return !is_mild                   ? reported
           : is_stuck(core, member)   ? PAXOS_PROBLEM_STUCK
           : is_lagging(core, member) ? PAXOS_PROBLEM_LAGGING
                                      : reported;
}

enum member_health member_health_of(const struct paxos_core *core, uint32_t member)
{
    uint32_t reported = find_reported(core, member);
    if (!member_health_is_voting(core, member) || is_stuck(core, member) ||
        is_lagging(core, member) || reported == PAXOS_PROBLEM_STOPPING ||
        reported == PAXOS_PROBLEM_SNAPSHOT || reported == PAXOS_PROBLEM_STUCK) {
        return MEMBER_HEALTH_NONE;
    }
    return reported == PAXOS_PROBLEM_NONE    ? MEMBER_HEALTH_WHOLE
           : reported == PAXOS_PROBLEM_SMALL ? MEMBER_HEALTH_LASTING
                                             : MEMBER_HEALTH_FOR_NOW;
}

bool paxos_will_apply(const struct paxos_core *core, uint32_t member, cs_slot slot)
{
    const struct peer *peer = &core->peers[member];
    return peer->is_streaming && !peer->is_syncing && peer->sent >= slot &&
           member_health_of(core, member) >= MEMBER_HEALTH_LASTING;
}

uint32_t member_health_find(const struct paxos_core *core, enum member_health least)
{
    uint32_t mask = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        mask |= (uint32_t)(member_health_of(core, member) >= least) << member;
    }
    return mask;
}

uint32_t paxos_fit_members(const struct paxos_core *core)
{
    return member_health_find(core, MEMBER_HEALTH_LASTING);
}

uint32_t paxos_stuck_voters(const struct paxos_core *core)
{
    uint32_t mask = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        mask |= (uint32_t)is_stuck(core, member) << member;
    }
    return mask & known_members_voters(core);
}

uint32_t
paxos_count_tolerated(const struct paxos_core *core, uint32_t voters, uint32_t heard)
{
    uint32_t quorum = paxos_quorum_accept(mask_count(voters));
    uint32_t fit = mask_count(voters & heard & paxos_fit_members(core));
    return fit > quorum ? fit - quorum : 0;
}

/* ---- full and stuck disks ---- */

static bool is_full(const struct paxos_core *core, uint32_t member)
{
    return member == core->settings.member_index
               ? core->disk.is_full
               : core->peers[member].reply.problem == PAXOS_PROBLEM_FULL &&
                     is_running(core, member);
}

bool paxos_lacks_space(const struct paxos_core *core)
{
    uint32_t full = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        full |= (uint32_t)is_full(core, member) << member;
    }
    if (full == 0) {
        return false;
    }
    uint32_t running = 0;
    for (uint32_t member = 0; member < core->index_count; member++) {
        running |= (uint32_t)is_running(core, member) << member;
    }
    uint32_t voters = known_members_voters(core);
    // A full node saves its last space once the running voters depend on it. The others count
    // absent voters too, or each restart beside a full disk would stop all writes.
    bool is_saving = core->disk.is_full && quorum_accepts(voters, voters & running);
    uint32_t counted = is_saving ? voters & running : voters;
    if (!quorum_accepts(voters, counted & ~full)) {
        return true;
    }
    return core->disk.is_full && core->role == PAXOS_LEADER &&
           (core->now_ms < core->election.handover_again_ms ||
            (paxos_fit_members(core) & voters) == 0);
}

/* The log also shows a disk that hangs in a call other than a sync. */
bool member_health_is_blocked(const struct paxos_core *core)
{
    return core->disk.is_full || sync_times_is_stuck(core) ||
           is_stuck(core, core->settings.member_index);
}

/* The limits lie below those at which fetching stops (A8), so the requests in flight still end. */
bool paxos_is_held_by_disk(const struct paxos_core *core)
{
    const struct paxos_settings *settings = &core->settings;
    if (core->role != PAXOS_FOLLOWER || !member_health_is_blocked(core)) {
        return false;
    }
    uint64_t spare_bytes = settings->message_bytes + settings->ring_bytes / SPARE_PART;
    return core->pull.slot != 0 || !core_disk_keeps_up(core, spare_bytes) ||
           core->log.length - core->log.durable > settings->ring_entries / 2;
}

/* A voter that only the leader hears counts, because nothing speaks against it. */
bool paxos_is_left_behind(const struct paxos_core *core)
{
    if (!paxos_is_held_by_disk(core)) {
        return false;
    }
    uint32_t leader = core_member_of(core, core->election.leader);
    uint32_t unseen = leader != NO_MEMBER ? core->peers[leader].answering : 0;
    uint32_t storing = member_health_find(core, MEMBER_HEALTH_FOR_NOW) |
                       (unseen & ~known_members_answering(core));
    return quorum_accepts(known_members_voters(core),
                          storing & known_members_peers(core));
}

/* ---- probes ---- */

static bool is_probing(const struct paxos_core *core)
{
    return core->role == PAXOS_LEADER && core->now_ms < core->proposer.probe.until_ms;
}

bool member_health_wants_entry(const struct paxos_core *core)
{
    return is_probing(core) && core->log.length < core->proposer.probe.slot;
}

uint32_t member_health_probe(struct paxos_core *core)
{
    struct probe *probe = &core->proposer.probe;
    CHECK(core->role == PAXOS_LEADER);
    if (!core->settings.probes) {
        return UINT32_MAX;
    }
    if (!is_probing(core)) {
        probe->slot = core->log.length + 1;
        probe->round = core->election.round + 1;
        election_end_answered_round(core);
    }
    probe->until_ms = core->now_ms + PROBE_KEPT_MS;
    uint32_t passed = (uint32_t)(core->log.durable >= probe->slot)
                      << core->settings.member_index;
    for (uint32_t member = 0; member < core->index_count; member++) {
        // An older heartbeat may not show yet that the member is stopping or full.
        const struct peer *peer = &core->peers[member];
        bool has_passed = peer->acked >= probe->slot && peer->reply.round >= probe->round;
        passed |= (uint32_t)has_passed << member;
    }
    return passed;
}
