#include "service/members/clones.h"

#include "paxos/member.h"
#include "service/members/advice.h"
#include "service/members/member_set.h"

static uint32_t find_cloned(const struct replica *replica)
{
    uint32_t seats = 0;
    MEMBER_SET_FOREACH(seat, member_set_of_members(replica))
    {
        struct paxos_member member = paxos_member_of(replica_core(replica), seat);
        bool is_recent = replica_now_ms(replica) < member.clone_ms + CLONES_WARNING_MS;
        seats |= (uint32_t)(member.has_clone && is_recent) << seat;
    }
    return seats;
}

bool clones_add_running(const struct replica *replica, struct error *out)
{
    const struct paxos_core *core = replica_core(replica);
    uint32_t cloned = find_cloned(replica);
    bool is_copy = paxos_standing_of(core).obstacle == PAXOS_OBSTACLE_NAME &&
                   paxos_config_of(core)->member_count > 0;
    if (is_copy || mask_has(cloned, replica_settings_of(replica)->core.seat)) {
        error_add(
            out,
            "other nodes hear another process as %s and ignore this one, so one of the "
            "two runs on a clone of the data directory. Stop the clone",
            replica_own_name(replica));
        return true;
    }
    advice_add_seats(
        replica, "a clone of the data directory of ", cloned,
        " has called this node within the last minute, and was ignored. Stop "
        "the clone, or cut it off from the members' peer ports",
        out);
    return cloned != 0;
}

bool clones_add_refused(const struct replica *replica, struct error *out)
{
    MEMBER_SET_FOREACH(seat, member_set_of_members(replica))
    {
        const char *address = replica_refused_address(replica, seat);
        if (address != NULL) {
            error_add(
                out,
                "%s is silent, and a process that may be its clone calls from %s. If the "
                "member has moved there, list that address in the configuration file of "
                "%s and restart it. Otherwise stop the clone, and start the member",
                replica_name(replica, seat), address, replica_own_name(replica));
            return true;
        }
    }
    return false;
}
