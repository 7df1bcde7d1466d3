#include "service/members/member_set.h"

#include "paxos/member.h"

uint32_t member_set_of_members(const struct replica *replica)
{
    uint32_t named = 0;
    MEMBER_SET_FOREACH(seat, replica_view(replica)->members)
    {
        named |= (uint32_t)(replica_card(replica, seat)->name[0] != '\0') << seat;
    }
    return named;
}

uint32_t member_set_of_peers(const struct replica *replica)
{
    uint32_t own = 1u << replica_settings_of(replica)->core.seat;
    return member_set_of_members(replica) & ~own;
}

uint32_t member_set_of_unheard(const struct replica *replica)
{
    return member_set_of_peers(replica) & ~replica_view(replica)->heard_mask;
}

uint32_t member_set_find(const struct replica *replica, struct cs_view name)
{
    MEMBER_SET_FOREACH(seat, member_set_of_members(replica))
    {
        if (view_is_text(name, replica_name(replica, seat))) {
            return seat;
        }
    }
    return NO_SEAT;
}

enum member_kind member_kind_of(const struct replica *replica, uint32_t seat)
{
    const struct paxos_core *core = replica_core(replica);
    if (mask_has(paxos_latest_of(core)->replicas, seat)) {
        return MEMBER_KIND_REPLICA;
    }
    bool is_guest = seat == replica_settings_of(replica)->core.seat
                        ? paxos_config_of(core)->is_guest != 0
                        : paxos_member_of(core, seat).is_guest;
    return !is_guest && mask_has(replica_view(replica)->voters, seat)
               ? MEMBER_KIND_VOTER
               : MEMBER_KIND_LEARNER;
}

const char *member_kind_word(const struct replica *replica, uint32_t seat)
{
    static const char *const WORDS[] = {
        [MEMBER_KIND_VOTER] = "voter",
        [MEMBER_KIND_LEARNER] = "learner",
        [MEMBER_KIND_REPLICA] = "replica",
    };
    return WORDS[member_kind_of(replica, seat)];
}
