#include "engine/paxos/core.h"

/* Learners (M1), and MEMBERS, which shows the directory that replies at an address (Z6). */

bool members_is_unnamed(const struct paxos_core *core)
{
    uint32_t member = core->settings.member_index;
    return core->config.is_joining != 0 &&
           !config_lists(known_members_at(core, member), member,
                         core->settings.incarnation);
}

bool members_abstains(const struct paxos_core *core)
{
    return core->repair.is_active || core->config.is_joining != 0;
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
    members->config.is_joining = members_is_unnamed(core);
    members->asks = asks;
    members->answers = answers;
}

void members_ask(struct paxos_core *core, uint32_t member)
{
    send_members(core, member, core->settings.nonce, 0);
}

void members_receive(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_members *members = &message->members;
    struct peer *peer = &core->peers[message->from];
    bool is_joining = members->config.is_joining != 0;
    bool has_past = !id_is_none(members->config.cluster_id);
    // A learner that asks may run at another address, beside the member or a dead one (Z9).
    bool is_there = !is_joining || members->answers == core->settings.nonce;
    const struct paxos_peer_status status = {
        .is_seen = true,
        .is_joining = is_joining,
        .is_forming = members->config.member_count > 0 && members->config.started == 0,
        .names_us = id_equal(members->config.incarnation[core->settings.member_index],
                             core->settings.incarnation),
        .seen_ms = core->now_ms,
        .incarnation = message->from_incarnation,
        .cluster_id = members->config.cluster_id,
    };
    peer->status = is_there ? status : peer->status;
    if (has_past && core->config_is_durable &&
        !id_equal(members->config.cluster_id, core->config.cluster_id)) {
        return;
    }
    core->election.heard_now |= (uint32_t)is_there << message->from;
    core->exchange.standing.reached_ms = core->now_ms;
    if (members->answers == core->settings.nonce && is_joining) {
        // The learner was reached at the member's address, as its admission requires (Z6).
        peer->learner = message->from_incarnation;
        peer->learner_heard_ms = core->now_ms;
        core->next_resend_ms = core->now_ms; // which admits it
    }
    if (members->asks != 0) {
        bool asks_back = is_joining && members->answers == 0;
        send_members(core, message->from, asks_back ? core->settings.nonce : 0,
                     members->asks);
    }
}
