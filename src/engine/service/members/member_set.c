#include "engine/service/members/member_set.h"

#include "engine/paxos/member.h"

uint32_t member_set_of_members(const struct replica *replica)
{
    uint32_t named = 0;
    MEMBER_SET_FOREACH(member, replica_view(replica)->members)
    {
        named |= (uint32_t)(replica_member_info(replica, member)->name[0] != '\0')
                 << member;
    }
    return named;
}

uint32_t member_set_of_peers(const struct replica *replica)
{
    uint32_t own = 1u << replica_settings_of(replica)->core.member_index;
    return member_set_of_members(replica) & ~own;
}

uint32_t member_set_of_unheard(const struct replica *replica)
{
    return member_set_of_peers(replica) & ~replica_view(replica)->heard_mask;
}

uint32_t member_set_find(const struct replica *replica, struct cs_view name)
{
    MEMBER_SET_FOREACH(member, member_set_of_members(replica))
    {
        if (view_is_text(name, replica_name(replica, member))) {
            return member;
        }
    }
    return NO_MEMBER;
}

enum member_kind member_kind_of(const struct replica *replica, uint32_t member)
{
    const struct paxos_core *core = replica_core(replica);
    if (mask_has(paxos_latest_of(core)->replicas, member)) {
        return MEMBER_KIND_REPLICA;
    }
    bool is_joining = member == replica_settings_of(replica)->core.member_index
                          ? paxos_config_of(core)->is_joining != 0
                          : paxos_member_of(core, member).is_joining;
    return !is_joining && mask_has(replica_view(replica)->voters, member)
               ? MEMBER_KIND_VOTER
               : MEMBER_KIND_LEARNER;
}

const char *member_kind_word(const struct replica *replica, uint32_t member)
{
    static const char *const WORDS[] = {
        [MEMBER_KIND_VOTER] = "voter",
        [MEMBER_KIND_LEARNER] = "learner",
        [MEMBER_KIND_REPLICA] = "replica",
    };
    return WORDS[member_kind_of(replica, member)];
}
