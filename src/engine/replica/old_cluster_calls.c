#include "engine/replica/old_cluster_calls.h"

#include "engine/paxos/member.h"
#include "engine/replica/internal.h"

enum { HEARD_MS = 3000 }; // such a node calls at least once a second

static bool is_old_cluster_call(const struct replica *replica,
                                const struct paxos_message *message)
{
    const struct paxos_settings *settings = &replica->settings.core;
    const struct paxos_config *own = paxos_config_of(replica->core);
    const struct paxos_config *other = &message->config_message.config;
    // A restored cluster ignores all calls by itself.
    if (message->type != PAXOS_CONFIG || message->config_message.is_reply != 0 ||
        own->started == 0 || settings->is_restored || id_is_none(other->cluster_id) ||
        id_equal(other->cluster_id, own->cluster_id)) {
        return false;
    }
    uint32_t member = paxos_config_find(other, settings->names[settings->member_index]);
    return member < PAXOS_MEMBERS_MAX && paxos_config_voters(other) == 1u << member;
}

static bool is_reply_of_successor(const struct replica *replica,
                                  const struct paxos_message *message)
{
    const struct paxos_config *own = paxos_config_of(replica->core);
    return message->type == PAXOS_CONFIG && message->config_message.is_reply != 0 &&
           own->started != 0 && !id_is_none(message->cluster_id) &&
           !id_equal(message->cluster_id, own->cluster_id) &&
           message->from < PAXOS_MEMBERS_MAX &&
           paxos_config_voters(own) == 1u << message->from &&
           message->config_message.name == own->name[message->from];
}

bool old_cluster_calls_admit(struct replica *replica, const struct paxos_message *message)
{
    if (is_reply_of_successor(replica, message)) {
        replica->old_cluster_until_ms = replica->now_ms + 2 * (uint64_t)HEARD_MS;
    }
    if (!replica->settings.expects_returning) {
        return true;
    }
    if (!is_old_cluster_call(replica, message)) {
        return true;
    }
    if (replica_is_unwritten(replica)) {
        // The rest of the log may hold a write, as after a start. A later call decides then.
        return replica_applied(replica) >= replica->view.length;
    }
    replica->old_cluster_calls_until_ms = replica->now_ms + HEARD_MS;
    return false;
}

bool old_cluster_calls_are_calling(const struct replica *replica)
{
    return replica->now_ms < replica->old_cluster_calls_until_ms;
}

bool old_cluster_calls_is_own_state(const struct replica *replica)
{
    return replica->now_ms < replica->old_cluster_until_ms && !replica->view.happy;
}
