/*
 * rejoin.c - handles the meeting of a cluster with its successor, which was restored or recovered
 * from it.
 */
#include "engine/replica/rejoin.h"

#include "engine/paxos/member.h"
#include "engine/replica/origin.h"

enum { HEARD_MS = 3000 }; // a cluster responds to the calls of each second

static bool may_join(const struct rejoin *rejoin, struct paxos_id id)
{
    return id_is_none(rejoin->former) || id_equal(id, rejoin->former) ||
           origin_is_restored_cluster(id);
}

/* Only these two admit a node (Z6). All others could make it a founder (C8). */
static bool admits_to_applicant(struct rejoin *rejoin,
                                const struct paxos_message *message,
                                uint64_t now_ms)
{
    struct paxos_id id = message->cluster_id;
    if (!id_is_none(id) && !may_join(rejoin, id)) {
        rejoin->foreign = id;
        rejoin->foreign_until_ms = now_ms + HEARD_MS;
        return false;
    }
    return message->type == PAXOS_CONFIG || message->type == PAXOS_MEMBERS;
}

static bool leaves_no_quorum(const struct paxos_core *core,
                             const struct paxos_config *other)
{
    uint32_t voters = paxos_config_voters(paxos_latest_of(core));
    uint32_t left = 0;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        uint64_t name = paxos_route_of(core, member).name;
        bool is_taken = name != 0 && paxos_config_find(other, name) < PAXOS_MEMBERS_MAX;
        left += mask_has(voters, member) && !is_taken ? 1 : 0;
    }
    return left < paxos_quorum_promise(mask_count(voters));
}

/* Only a reply counts: it comes from an address at which this node expects a member. */
static void observe_as_member(struct rejoin *rejoin,
                              const struct paxos_core *core,
                              const struct paxos_config_message *config_message,
                              uint64_t now_ms)
{
    struct paxos_id id = config_message->config.cluster_id;
    if (config_message->is_settled == 0) {
        return;
    }
    if (id_equal(id, paxos_config_of(core)->cluster_id)) {
        rejoin->superseded_until_ms = 0;
    } else if (config_message->is_reply != 0 && origin_is_restored_cluster(id) &&
               leaves_no_quorum(core, &config_message->config)) {
        if (now_ms >= rejoin->superseded_until_ms) {
            rejoin->superseded_since_ms = now_ms;
        }
        rejoin->superseded_until_ms = now_ms + HEARD_MS;
    }
}

bool rejoin_admits(struct rejoin *rejoin,
                   const struct paxos_core *core,
                   const struct paxos_message *message,
                   uint64_t now_ms)
{
    if (rejoin->is_applying) {
        return admits_to_applicant(rejoin, message, now_ms);
    }
    if (rejoin->is_replaced && message->type != PAXOS_CONFIG &&
        message->type != PAXOS_HELLO && message->type != PAXOS_HELLO_REPLY) {
        return false;
    }
    if (message->type == PAXOS_CONFIG && paxos_config_of(core)->member_count > 0) {
        observe_as_member(rejoin, core, &message->config_message, now_ms);
    }
    if ((message->type == PAXOS_HELLO_REPLY || message->type == PAXOS_HEARTBEAT_REPLY) &&
        id_equal(message->cluster_id, paxos_config_of(core)->cluster_id)) {
        rejoin->replied_until_ms[message->from] = now_ms + HEARD_MS / 2;
    }
    return true;
}

struct paxos_id rejoin_foreign(const struct rejoin *rejoin, uint64_t now_ms)
{
    return now_ms < rejoin->foreign_until_ms ? rejoin->foreign : (struct paxos_id){};
}

bool rejoin_is_superseded(const struct rejoin *rejoin, uint64_t now_ms)
{
    // The second condition needs a reply that came HEARD_MS after the first.
    return now_ms < rejoin->superseded_until_ms &&
           rejoin->superseded_until_ms >=
               rejoin->superseded_since_ms + (uint64_t)2 * HEARD_MS;
}
