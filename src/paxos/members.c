#include "paxos/core.h"

/* Learners (M1), and MEMBERS, which shows the directory that replies at an address (Z6). */

bool members_is_unnamed(const struct paxos_core *core)
{
    uint32_t seat = core->settings.seat;
    return core->config.is_guest != 0 &&
           !config_lists(known_members_at(core, seat), seat, core->settings.incarnation);
}

bool members_abstains(const struct paxos_core *core)
{
    return core->repair.is_active || core->config.is_guest != 0;
}

static void
send_members(struct paxos_core *core, uint32_t to, uint64_t asks, uint64_t answers)
{
    // Sent after the sync: only a durable Config is shown (I10).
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

void members_receive(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_members *members = &message->members;
    struct peer *peer = &core->peers[message->from];
    bool is_guest = members->config.is_guest != 0;
    bool has_past = !id_is_none(members->config.cluster_id);
    // A learner that asks may run at another address, beside the member or a dead one (Z9).
    bool is_there = !is_guest || members->answers == core->settings.nonce;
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
    if (has_past && core->config_is_durable &&
        !id_equal(members->config.cluster_id, core->config.cluster_id)) {
        return;
    }
    core->election.heard_now |= (uint32_t)is_there << message->from;
    core->roster.standing.reached_ms = core->now_ms;
    if (members->answers == core->settings.nonce && is_guest) {
        // The learner was reached at the member's address, as its admission requires (Z6).
        peer->guest = message->from_incarnation;
        peer->guest_heard_ms = core->now_ms;
    }
    if (members->asks != 0) {
        bool asks_back = is_guest && members->answers == 0;
        send_members(core, message->from, asks_back ? core->settings.nonce : 0,
                     members->asks);
    }
}
