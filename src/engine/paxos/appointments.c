#include "engine/paxos/core.h"

/*
 * Only for stored data (Z19). Releases before 0.5.0 replaced a member within generation 0, by an
 * appointment that each node stored with its next promise. The directories of such a cluster may
 * therefore list different founders, and quorums of two such Configs need not intersect.
 */

bool appointments_admit(const struct paxos_core *core, uint32_t member)
{
    const struct paxos_config *own = &core->config;
    uint32_t appointed = 0;
    for (uint32_t index = 0; index < PAXOS_MEMBERS_MAX; index++) {
        appointed |= own->named[index];
    }
    // Of two different Configs, at least one has an appointment. A learner has no vote to misuse.
    return appointed == 0 || own->generation > 0 || own->is_joining != 0 ||
           core->peers[member].has_same_founders;
}

/* True if this directory and the sender's cannot work together in their present roles. */
static bool is_conflict(const struct paxos_core *core,
                        const struct paxos_message *message)
{
    const struct paxos_config *own = &core->config;
    const struct paxos_config *config = &message->config_message.config;
    uint32_t member = core->settings.member_index;
    if (own->is_joining != 0 || id_is_none(own->cluster_id)) {
        // This directory is appointed, but no AcceptSync would bring it that Config (Z1).
        return config->generation == 0 && config->named[member] != 0 &&
               config_lists(config, member, core->settings.incarnation);
    }
    // A single founder never made an appointment, and a replaced directory stops no member.
    return own->member_count > 1 && id_equal(own->cluster_id, config->cluster_id) &&
           (message->config_message.is_settled != 0 ||
            config_lists(own, message->from, message->from_incarnation));
}

bool appointments_receive(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_config_message *config_message = &message->config_message;
    if (core->config.generation > 0) {
        return false;
    }
    bool is_same = config_complete(core).founders == config_message->config.founders;
    if (config_lists(known_members_at(core, message->from), message->from,
                     message->from_incarnation)) {
        core->peers[message->from].has_same_founders = is_same;
    }
    // A node that has followed a leader since its start holds the Config of a quorum.
    if (is_same || core->has_synced || message->ballot.round == 0 ||
        !is_conflict(core, message)) {
        return false;
    }
    if (config_message->is_settled != 0) {
        // The cluster works, and admits this node as a learner (M1).
        core_halt(core, PAXOS_HALT_AMNESIA, message->from);
    } else if (core->exchange.conflict_until_ms == 0) {
        // Meanwhile the sender hears of the conflict too, or a quorum elects a leader.
        core->exchange.conflict_until_ms = core->now_ms + MEMBER_SILENT_MS;
        core->exchange.conflict_index = message->from;
    }
    return true;
}

void appointments_tick(struct paxos_core *core)
{
    uint64_t until_ms = core->exchange.conflict_until_ms;
    if (until_ms != 0 && core->now_ms >= until_ms && !core->has_synced) {
        core_halt(core, PAXOS_HALT_APPOINTMENT, core->exchange.conflict_index);
    }
}
