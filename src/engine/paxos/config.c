#include "engine/paxos/core.h"

/* A Config as a value: its members, its validity, and its successors (Z1, Z3). */

uint32_t paxos_config_members(const struct paxos_config *config)
{
    return ((1u << config->member_count) - 1u) & ~config->vacant;
}

uint32_t paxos_config_voters(const struct paxos_config *config)
{
    return paxos_config_members(config) & ~config->learners & ~config->replicas;
}

uint32_t paxos_config_find(const struct paxos_config *config, uint64_t name)
{
    for (uint32_t member = 0; member < config->member_count; member++) {
        if (config->name[member] == name && name != 0) {
            return member;
        }
    }
    return NO_MEMBER;
}

bool config_lists(const struct paxos_config *config,
                  uint32_t member,
                  struct paxos_id incarnation)
{
    return mask_has(paxos_config_members(config), member) &&
           id_equal(config->incarnation[member], incarnation);
}

/* A member has all its fields and shares none with an earlier one. A vacant index has none. */
static bool is_index_valid(const struct paxos_config *config, uint32_t member)
{
    bool is_member = mask_has(paxos_config_members(config), member);
    bool is_valid = (config->node[member] != 0) == is_member &&
                    (config->name[member] != 0) == is_member &&
                    id_is_none(config->incarnation[member]) != is_member;
    for (uint32_t other = 0; other < member && is_member; other++) {
        is_valid = is_valid && config->node[other] != config->node[member] &&
                   config->name[other] != config->name[member];
    }
    return is_valid;
}

bool paxos_config_is_valid(const struct paxos_config *config)
{
    uint32_t count = config->member_count;
    if (id_is_none(config->cluster_id) || config->epoch != 1 || config->started != 1 ||
        count == 0 || count > PAXOS_MEMBERS_MAX || config->vacant >> (count - 1) != 0) {
        return false;
    }
    uint32_t without_vote = config->learners | config->replicas;
    bool is_valid = (without_vote & ~paxos_config_members(config)) == 0 &&
                    (config->learners & config->replicas) == 0 &&
                    paxos_config_voters(config) != 0;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        is_valid = is_valid && is_index_valid(config, member);
    }
    return is_valid;
}

struct paxos_config config_complete(const struct paxos_core *core)
{
    struct paxos_config config = core->config;
    for (uint32_t member = 0; member < config.member_count && config.generation == 0;
         member++) {
        config.name[member] = core->settings.names[member];
        config.founders ^=
            config.incarnation[member].high ^ config.incarnation[member].low;
    }
    return config;
}

uint32_t config_node_of(struct paxos_id incarnation)
{
    return (uint32_t)incarnation.low | (PAXOS_MEMBERS_MAX + 1);
}

static void set_members(struct paxos_config *config, uint32_t members)
{
    config->member_count = 0;
    while (members >> config->member_count != 0) {
        config->member_count++;
    }
    config->vacant = ((1u << config->member_count) - 1u) & ~members;
    config->learners &= members;
    config->replicas &= members;
}

struct paxos_config config_without(const struct paxos_config *config, uint32_t member)
{
    struct paxos_config next = *config;
    next.generation++;
    next.node[member] = next.named[member] = 0;
    next.name[member] = 0;
    next.incarnation[member] = (struct paxos_id){};
    set_members(&next, paxos_config_members(config) & ~(1u << member));
    return next;
}

void config_admit(struct paxos_config *config,
                  uint32_t member,
                  const struct applicant *applicant)
{
    CHECK(!mask_has(paxos_config_members(config), member));
    config->node[member] = config_node_of(applicant->incarnation);
    config->name[member] = applicant->name;
    config->incarnation[member] = applicant->incarnation;
    set_members(config, paxos_config_members(config) | 1u << member);
    config->replicas |= (uint32_t)applicant->is_replica << member;
    config->learners |= (uint32_t)!applicant->is_replica << member;
}
