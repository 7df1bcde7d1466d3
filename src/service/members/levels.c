#include "service/members/levels.h"

#include "base/level.h"
#include "paxos/member.h"
#include "service/members/advice.h"
#include "service/members/member_set.h"

uint32_t levels_find_holders(const struct replica *replica)
{
    uint32_t level = kv_level(replica_state(replica));
    uint32_t holders = 0;
    MEMBER_SET_FOREACH(seat, member_set_of_members(replica))
    {
        const struct paxos_member member = paxos_member_of(replica_core(replica), seat);
        holders |=
            (uint32_t)(member.level_max < member.level && member.level_max == level)
            << seat;
    }
    return holders;
}

bool levels_add_held(const struct replica *replica, struct error *out)
{
    uint32_t holders = levels_find_holders(replica);
    uint32_t level = kv_level(replica_state(replica));
    if (holders == 0) {
        return false;
    }
    error_add(
        out,
        "the cluster level is held at %u by cluster/max-level (CONSENS_MAX_LEVEL) on ",
        level);
    (void)advice_add_names(replica, holders, out);
    error_add(
        out,
        ", so that the nodes can return to release %s. To use the features of later "
        "levels, remove the setting there and restart",
        level_first_release(level));
    return true;
}

bool levels_add_passed(const struct replica *replica, struct error *out)
{
    uint32_t wanted = replica_settings_of(replica)->core.level_max;
    uint32_t level = kv_level(replica_state(replica));
    if (wanted == 0 || level <= wanted || level < LEVEL_MEMBERS) {
        return false;
    }
    error_add(out,
              "cluster/max-level (CONSENS_MAX_LEVEL) is %u, but the cluster level is "
              "already %u and never falls. No rollback to a release before %s is "
              "possible, except from an earlier backup. Remove the setting",
              wanted, level, level_first_release(level));
    return true;
}
