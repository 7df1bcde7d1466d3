#include "service/members/seats.h"

#include "paxos/member.h"

uint32_t seats_of_members(const struct replica *replica)
{
    uint32_t named = 0;
    SEATS_FOREACH(seat, replica_view(replica)->members)
    {
        named |= (uint32_t)(replica_card(replica, seat)->name[0] != '\0') << seat;
    }
    return named;
}

uint32_t seats_of_unheard(const struct replica *replica)
{
    uint32_t own = 1u << replica_settings_of(replica)->core.seat;
    return seats_of_members(replica) & ~replica_view(replica)->heard_mask & ~own;
}

uint32_t seats_find(const struct replica *replica, struct cs_view name)
{
    SEATS_FOREACH(seat, seats_of_members(replica))
    {
        if (view_is_text(name, replica_name(replica, seat))) {
            return seat;
        }
    }
    return NO_SEAT;
}

enum membership seats_membership(const struct replica *replica, uint32_t seat)
{
    const struct paxos_core *core = replica_core(replica);
    if (mask_has(paxos_latest_of(core)->replicas, seat)) {
        return MEMBERSHIP_REPLICA;
    }
    bool is_guest = seat == replica_settings_of(replica)->core.seat
                        ? paxos_config_of(core)->is_guest != 0
                        : paxos_member_of(core, seat).is_guest;
    return !is_guest && mask_has(replica_view(replica)->voters, seat)
               ? MEMBERSHIP_VOTER
               : MEMBERSHIP_LEARNER;
}

const char *seats_membership_word(const struct replica *replica, uint32_t seat)
{
    static const char *const WORDS[] = {
        [MEMBERSHIP_VOTER] = "voter",
        [MEMBERSHIP_LEARNER] = "learner",
        [MEMBERSHIP_REPLICA] = "replica",
    };
    return WORDS[seats_membership(replica, seat)];
}
