#include "engine/paxos/member.h"

#include "engine/paxos/core.h"

/* Read-only access to a core. */

/* Mask of the members that recently reported that they vote. */
static uint32_t find_voters(const struct paxos_core *core)
{
    bool votes = core->role >= PAXOS_FOLLOWER && !members_abstains(core);
    uint32_t heard = election_heard(core) >> HEARD_VOTERS;
    return (heard | (uint32_t)votes << core->settings.member_index) &
           known_members_voters(core);
}

static bool is_quorum_heard(const struct paxos_core *core)
{
    if (core->role == PAXOS_FORMING || members_is_unnamed(core)) {
        return true; // requests wait until the cluster forms or this node is admitted
    }
    if (core->election.is_happy) {
        return true; // its leader hears one: in a star topology every node can serve
    }
    // A recovering node is about to vote if it hears enough voters.
    uint32_t voters = find_voters(core);
    voters |= (uint32_t)!members_abstains(core) << core->settings.member_index;
    return quorum_accepts(known_members_voters(core), voters);
}

static uint64_t next_tick_ms(const struct paxos_core *core)
{
    // Resend timers wake no idle node, whose rounds end often enough. They ask for a tick once an
    // event has found them due (T7).
    bool is_forming = core->role == PAXOS_FORMING;
    if (core->now_ms >= core->exchange.next_ms ||
        (!is_forming && core->now_ms >= core->next_resend_ms)) {
        return core->now_ms;
    }
    uint64_t next = core->next_hello_ms;
    if (is_forming) {
        return next;
    }
    for (uint32_t member = 0; member < core->index_count; member++) {
        uint64_t tell_ms = leader_report_ms(core, member);
        next = tell_ms < next ? tell_ms : next;
    }
    uint64_t reads_ms = reads_next_ms(core);
    next = reads_ms < next ? reads_ms : next;
    return core->election.round_end_ms < next ? core->election.round_end_ms : next;
}

/* A former leader is happy, too, if it follows a node that this one does not hear (E3). */
static bool is_led(const struct paxos_core *core, uint32_t leader)
{
    return core->election.is_happy && leader != NO_MEMBER &&
           !ballot_less(core->election.leader, core->peers[leader].reply.leader);
}

struct paxos_view paxos_view_of(const struct paxos_core *core)
{
    const struct election *election = &core->election;
    struct paxos_view view = {
        .role = core->role,
        .leader_index = core_member_of(core, election->leader),
        .promised = core->promised,
        .accepted = core->accepted,
        .leader = election->leader,
        .base = core->log.base,
        .length = core->log.length,
        .durable = core->log.durable,
        .decided = core->log.decided,
        .sync_length = core->role == PAXOS_LEADER ? core->proposer.sync_length : 0,
        .can_propose = leader_can_propose(core, 0),
        .wants_entry = member_health_wants_entry(core),
        .needs_jump = adoption_needs_jump(core),
        .knows_members = core->exchange.is_called || core->accepted.round != 0 ||
                         core->config.generation > 0,
        .members = known_members_in_config(core),
        .voters = known_members_voters(core),
        .peers = known_members_peers(core),
        .quorum_heard = is_quorum_heard(core),
        .heard_mask = election_heard(core),
        .voter_mask = find_voters(core),
        .happy = election->is_happy,
        .held = core->log.length,
        .next_tick_ms = next_tick_ms(core),
        .last_token = core->last_token,
        .durable_token = core->durable_token,
    };
    if (core->repair.is_active) {
        view.lost_first = core->log.length + 1;
        view.lost_last = core->repair.last;
        view.held = core->repair.length;
    }
    view.heard_mask = (view.heard_mask & view.peers) | 1u << core->settings.member_index;
    // Without a live leader, requests cannot be forwarded.
    bool is_self = view.leader_index == core->settings.member_index;
    bool is_there =
        is_self ? core->role == PAXOS_LEADER : is_led(core, view.leader_index);
    view.leader_index = is_there ? view.leader_index : NO_MEMBER;
    return view;
}

/*
 * The leader that a recently heard peer follows, or NO_MEMBER. It tells a node without a leader
 * whether the cluster has none, or only this node is cut off from it.
 */
uint32_t paxos_leader_of_peers(const struct paxos_core *core)
{
    uint32_t heard = election_heard(core) & known_members_peers(core);
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct paxos_heartbeat_reply *reply = &core->peers[member].reply;
        uint32_t leader = core_member_of(core, reply->leader);
        if (mask_has(heard, member) && reply->happy && leader != NO_MEMBER &&
            leader != core->settings.member_index) {
            return leader;
        }
    }
    return NO_MEMBER;
}

cs_slot paxos_leader_told(const struct paxos_core *core)
{
    return core->election.told_decided;
}

/* The decided slots that the member is known to hold. */
static cs_slot held_by(const struct paxos_core *core, uint32_t member)
{
    const struct peer *peer = &core->peers[member];
    if (member == core->settings.member_index) {
        return core->log.durable;
    }
    // Acks arrive sooner than heartbeats.
    bool is_acking = core->role == PAXOS_LEADER && peer->is_streaming && peer->has_acked;
    return is_acking ? peer->acked : peer->reply.decided;
}

struct paxos_member paxos_member_of(const struct paxos_core *core, uint32_t member_index)
{
    const struct peer *peer = &core->peers[member_index];
    const struct election *election = &core->election;
    bool is_self = member_index == core->settings.member_index;
    bool leads = core->role == PAXOS_LEADER;
    cs_slot newest = leads ? core->log.decided : election->told_decided;
    cs_slot held = held_by(core, member_index);
    uint64_t round = is_self ? election->round : peer->asked_round;
    uint64_t levels = round / PAXOS_ROUNDS_PER_LEVEL;
    struct paxos_member member = {
        .heard_ms = is_self ? core->now_ms : peer->heard_ms,
        .replied_ms = is_self ? core->now_ms : peer->replied_ms,
        .boot = is_self ? core->settings.boot : peer->seen.boot,
        .is_joining = !is_self && peer->learner_heard_ms > peer->heard_ms,
        .is_known = is_self || peer->reply.round != 0,
        .is_recovering = peer->reply.recovering != 0,
        .abstains = peer->reply.abstains != 0,
        .level = levels > 0 ? (uint32_t)levels - 1 : 0,
        .round_trip_ms = peer->link.round_trip_ms,
        .is_answering = core->now_ms < peer->link.answers_until_ms,
        .durable = peer->reply.durable,
        .decided = peer->reply.decided,
        .has_behind = leads || election->is_told,
        .behind = newest > held ? newest - held : 0,
        .has_clone = peer->unconfirmed.is_clone,
        .clone_ms = peer->unconfirmed.clone_ms,
    };
    if (is_self) {
        member.abstains = members_abstains(core);
        member.is_recovering = core->role < PAXOS_FOLLOWER || member.abstains;
        member.durable = core->log.durable;
        member.decided = core->log.decided;
    } else if (held > member.durable) {
        member.durable = held;
    }
    return member;
}

uint32_t paxos_answering_of(const struct paxos_core *core, uint32_t member)
{
    return member == core->settings.member_index ? known_members_answering(core)
                                                 : core->peers[member].answering;
}

const struct paxos_entry *paxos_entry_at(const struct paxos_core *core, cs_slot slot)
{
    return &log_record(&core->log, slot)->entry;
}

struct paxos_digest paxos_chain_at(const struct paxos_core *core, cs_slot slot)
{
    return log_chain_at(&core->log, slot);
}

const struct paxos_config *paxos_config_of(const struct paxos_core *core)
{
    return &core->config;
}

const struct paxos_watermark *paxos_watermarks_of(const struct paxos_core *core)
{
    return core->watermarks;
}
