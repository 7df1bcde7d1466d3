#include "paxos/core.h"

/*
 * Learners (M1), and how they replace members until the switch (M2 to M5, Z11). After it, MEMBERS
 * only shows which directory replies at an address.
 *
 * Each index has one member. A leader may appoint another in a new ballot. Of two members at one
 * index the later counts: the one appointed in the higher round, then the one with the larger node
 * number. A Config only ever changes to later members.
 */

bool members_are_named(const struct paxos_config *config)
{
    uint32_t named = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        named |= config->named[seat];
    }
    return named != 0;
}

/* True if the member at this index is later in `left` than in `right`. */
static bool
is_later(const struct paxos_config *left, const struct paxos_config *right, uint32_t seat)
{
    return left->named[seat] != right->named[seat]
               ? left->named[seat] > right->named[seat]
               : left->node[seat] > right->node[seat];
}

/* True if `than` has a later member at any index. */
static bool is_older(const struct paxos_config *config, const struct paxos_config *than)
{
    bool has_older = false;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        has_older = has_older || is_later(than, config, seat);
    }
    return has_older;
}

/* Copies each member that is later in `from`. */
static void take_later(struct paxos_config *config, const struct paxos_config *from)
{
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (is_later(from, config, seat)) {
            config->named[seat] = from->named[seat];
            config->node[seat] = from->node[seat];
            config->incarnation[seat] = from->incarnation[seat];
        }
    }
}

bool members_is_unnamed(const struct paxos_core *core)
{
    uint32_t seat = core->settings.seat;
    return core->config.is_guest != 0 &&
           !config_lists(known_members_at(core, seat), seat, core->settings.incarnation);
}

bool members_hears_its_name(const struct paxos_core *core)
{
    uint32_t seat = core->settings.seat;
    return id_equal(core->known.incarnation[seat], core->settings.incarnation);
}

bool members_abstains(const struct paxos_core *core)
{
    return core->repair.is_active || core->config.is_guest != 0;
}

/* Resets the peer state at each index that has a new member. */
static void forget_predecessors(struct paxos_core *core,
                                const struct paxos_config *before)
{
    for (uint32_t seat = 0; seat < core->settings.member_count; seat++) {
        if (!id_equal(before->incarnation[seat], core->config.incarnation[seat])) {
            struct peer *peer = &core->peers[seat];
            peer->seen = core->watermarks[seat] = (struct paxos_watermark){0};
            peer->direct_until_ms = 0;
            peer->has_replied = peer->vouched = false;
            peer->heard_ms = core->now_ms;
            peer->reply.round = 0;    // the reply was its predecessor's
            peer->reply.abstains = 1; // a learner until its heartbeat shows otherwise
        }
    }
}

/* ---- exchanging Configs ---- */

static void
send_members(struct paxos_core *core, uint32_t to, uint64_t asks, uint64_t answers)
{
    // Sent after the sync: a member that learns of its replacement gives up its vote (M5).
    struct paxos_members *members =
        &core_send_after_sync(core, PAXOS_MEMBERS, to)->members;
    if (core->config_is_durable) {
        members->config = core->config;
    }
    members->config.cluster_id = forming_shown_id(core);
    members->config.is_guest = members_is_unnamed(core);
    members->asks = asks;
    members->answers = answers;
}

void members_ask(struct paxos_core *core, uint32_t seat)
{
    send_members(core, seat, core->settings.nonce, 0);
}

/*
 * Records later members that another node has appointed. If one has this node's index, another
 * directory now votes there. The node's own Config changes only with a promise or a ballot (M3).
 */
static void learn(struct paxos_core *core,
                  const struct paxos_config *config,
                  const struct paxos_message *message)
{
    uint32_t seat = core->settings.seat;
    uint32_t from = message->from;
    // A replaced directory may hold an appointment that never took effect. It must not surface
    // after the switch (Z11).
    bool is_outdated = is_older(config, &core->config) &&
                       !config_lists(&core->config, from, message->from_incarnation);
    if (core->roster.is_switched || config->generation > 0 || is_outdated) {
        return;
    }
    take_later(&core->known, config);
    bool is_replaced =
        core->config_is_durable && !members_is_unnamed(core) &&
        !id_equal(core->known.incarnation[seat], core->settings.incarnation);
    if (is_replaced) {
        core_halt(core, PAXOS_HALT_REPLACED, from);
    } else if (core->role > PAXOS_FOLLOWER && is_older(&core->config, &core->known)) {
        proposer_step_down(core, core->proposer.ballot, PAXOS_TRACE_STEP_DOWN);
    }
}

static bool is_of_cluster(const struct paxos_core *core,
                          const struct paxos_config *config)
{
    return id_equal(config->cluster_id, core->config.cluster_id) &&
           (core->roster.is_switched ||
            config->member_count == core->settings.member_count);
}

void members_receive(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_members *members = &message->members;
    struct peer *peer = &core->peers[message->from];
    bool is_guest = members->config.is_guest != 0;
    bool has_past = !id_is_none(members->config.cluster_id);
    // A learner that asks may run at another address, beside the member or a dead one (Z9).
    bool is_there = !core->roster.is_switched || !is_guest ||
                    members->answers == core->settings.nonce;
    const struct paxos_sight sight = {
        .is_seen = true,
        .is_guest = is_guest,
        .is_forming = members->config.member_count > 0 && members->config.started == 0,
        .names_us = id_equal(members->config.incarnation[core->settings.seat],
                             core->settings.incarnation),
        .seen_ms = core->now_ms,
        .incarnation = message->from_incarnation,
        .cluster_id = members->config.cluster_id,
    };
    peer->sight = is_there ? sight : peer->sight;
    if (has_past && core->config_is_durable) {
        if (!is_of_cluster(core, &members->config)) {
            return;
        }
        learn(core, &members->config, message);
    }
    core->election.heard_now |= (uint32_t)is_there << message->from;
    core->roster.standing.reached_ms = core->now_ms;
    if (members->answers == core->settings.nonce && is_guest) {
        // The learner was reached at the member's address, as its appointment requires (M2).
        peer->guest = message->from_incarnation;
        peer->guest_heard_ms = core->now_ms;
    } else if (members->answers == core->settings.nonce) {
        peer->members_heard_ms = core->now_ms;
    }
    if (members->asks != 0) {
        bool asks_back = is_guest && members->answers == 0;
        send_members(core, message->from, asks_back ? core->settings.nonce : 0,
                     members->asks);
    }
}

/* ---- appointing learners (M2) ---- */

static bool is_fresh(const struct paxos_core *core, uint64_t heard_ms)
{
    return heard_ms != 0 && core->now_ms <= heard_ms + ANSWER_FRESH_MS;
}

/* Mask of indexes where the member is silent and a learner replies (M2). */
static uint32_t find_guests(const struct paxos_core *core)
{
    uint32_t guests = 0;
    for (uint32_t seat = 0; seat < core->settings.member_count; seat++) {
        const struct peer *peer = &core->peers[seat];
        bool is_there = seat != core->settings.seat &&
                        is_fresh(core, peer->guest_heard_ms) &&
                        !id_equal(peer->guest, core->config.incarnation[seat]);
        if (is_there && core->now_ms >= peer->heard_ms + MEMBER_SILENT_MS) {
            guests |= 1u << seat;
        }
    }
    return guests;
}

void members_tick(struct paxos_core *core)
{
    uint32_t guests = find_guests(core);
    if (core->role != PAXOS_LEADER || guests == 0) {
        return;
    }
    uint32_t ready = 1u << core->settings.seat;
    for (uint32_t seat = 0; seat < core->settings.member_count; seat++) {
        if (seat != core->settings.seat && (guests >> seat & 1u) == 0) {
            // Nodes that do not vote yet do not count: there must be a quorum without them.
            const struct peer *peer = &core->peers[seat];
            bool is_ready =
                is_fresh(core, peer->members_heard_ms) && peer->reply.abstains == 0;
            ready |= (uint32_t)is_ready << seat;
            members_ask(core, seat);
        }
    }
    const struct proposer *proposer = &core->proposer;
    bool is_settled = changes_is_settled(core) && proposer->handover_target == NO_SEAT;
    // No learner is appointed once the switch may be in the log (Z11).
    bool may_be_switched = proposer->has_proposed_switch || core->roster.is_unapplied ||
                           core->last_decided < proposer->sync_length;
    if (quorum_promises(core, known_members_voters(core), ready) && is_settled &&
        !may_be_switched && core->effects->persist.kind == PAXOS_PERSIST_NONE) {
        core->naming = guests;
        proposer_take_over(core);
    }
}

void members_renew(struct paxos_core *core, struct paxos_ballot ballot)
{
    struct paxos_config before = core->config;
    take_later(&core->config, &core->known);
    for (uint32_t seat = 0; seat < core->settings.member_count; seat++) {
        if ((core->naming >> seat & 1u) != 0) {
            core->config.incarnation[seat] = core->peers[seat].guest;
            core->config.node[seat] = config_node_of(core->peers[seat].guest);
            core->config.named[seat] = ballot.round;
            core_trace(core, PAXOS_TRACE_NAMED, seat, ballot, core->log.length);
        }
    }
    core->naming = 0;
    core->known = core->config;
    forget_predecessors(core, &before);
}

/* ---- Prepare with Config (M3) ---- */

/* True if the Prepare's Config lists the sender, and the Prepare is for this directory. */
static bool is_sound(const struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config *config = &message->prepare.config;
    // An empty learner has no Config yet. It may have been appointed and restarted since.
    bool is_joining =
        !core->config_is_durable &&
        (core->config.is_guest != 0 || config->named[core->settings.seat] != 0);
    return config->started != 0 && config->epoch == 1 && config->generation == 0 &&
           (is_of_cluster(core, config) ||
            (is_joining && config->member_count == core->settings.member_count)) &&
           id_equal(config->cluster_id, message->cluster_id) &&
           id_equal(config->incarnation[message->from], message->from_incarnation) &&
           id_equal(message->to_incarnation, core->settings.incarnation);
}

bool members_admit_prepare(struct paxos_core *core, const struct paxos_message *message)
{
    // A Prepare without a Config comes from a node that knows of no appointed member.
    bool has_config = message->type == PAXOS_PREPARE_MEMBERS;
    const struct paxos_config *config = &message->prepare.config;
    if (has_config && !is_sound(core, message)) {
        return false;
    }
    if (has_config && core->config_is_durable) {
        learn(core, config, message);
    } else if (has_config) {
        core->known = *config;
    }
    bool is_stale =
        has_config ? is_older(config, &core->config) : members_are_named(&core->config);
    if (is_stale && core->halt == PAXOS_HALT_NONE) {
        MARK(M3);
        send_members(core, message->from, 0, 0);
        return false;
    }
    uint32_t seat = core->settings.seat;
    bool is_for_us =
        !has_config || id_equal(config->incarnation[seat], core->settings.incarnation);
    // A learner, too, writes nothing before peers have vouched for it. Its disk may be an old state
    // of a learner that later became a member (G2).
    bool may_answer = core->role >= PAXOS_FOLLOWER ||
                      (!core->config_is_durable && gate_is_vouched(core));
    return is_for_us && may_answer && core->halt == PAXOS_HALT_NONE;
}

void members_adopt(struct paxos_core *core, const struct paxos_config *config)
{
    struct paxos_config before = core->config;
    core->config = *config;
    core->config.is_guest = before.is_guest != 0 || !core->config_is_durable;
    take_later(&core->known, config);
    forget_predecessors(core, &before);
    if (!core->is_start_durable && core->config_token == 0) {
        // An empty learner gets Config and START from this Prepare, durable with the promise.
        core->config_token = core->last_token + 1;
    }
}
