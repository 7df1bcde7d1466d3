#include "service/reports/health.h"
#include "paxos/fitness.h"
#include "service/members/obstacles.h"
#include "service/pending/errors.h"

static void add_delay(const struct replica *replica, uint32_t delays, struct error *out)
{
    const char *leader = replica_name(replica, replica_view(replica)->leader_seat);
    if ((delays & OBSTACLE_STALLED) != 0) {
        error_add(out,
                  "%s has seen no commit for %llu ms, although writes are pending: a "
                  "quorum cannot store them in time. Check the disks of the nodes and "
                  "their links to the leader %s",
                  replica_own_name(replica),
                  (unsigned long long)(replica_now_ms(replica) -
                                       replica_liveness_of(replica)->progress_ms),
                  leader);
    } else if ((delays & OBSTACLE_CATCHING_UP) != 0) {
        error_add(out,
                  "%s is catching up with the leader %s and has applied slot %llu. If "
                  "this persists, its disk or network link is too slow for the write "
                  "load",
                  replica_own_name(replica), leader,
                  (unsigned long long)replica_applied(replica));
    } else {
        error_add(out,
                  "%s serves requests, but has no vote yet. If this persists, start or "
                  "remove the voters that are down, and check its links to the others",
                  replica_own_name(replica));
    }
}

enum cs_status health_find_readiness(const struct replica *replica, struct error *out)
{
    uint32_t obstacles = obstacles_find(replica, OBSTACLES_UNREADY);
    enum cs_status status = obstacles_status(obstacles);
    if ((obstacles & OBSTACLES_DELAYS) != 0) {
        add_delay(replica, obstacles, out);
    } else {
        errors_set_status(replica, status, NULL, out);
    }
    return status;
}

bool health_is_ready(const struct replica *replica)
{
    return obstacles_find(replica, OBSTACLES_UNREADY) == 0;
}

uint32_t health_count_tolerated(const struct replica *replica)
{
    const struct paxos_view *view = replica_view(replica);
    return paxos_count_tolerated(replica_core(replica), view->voters, view->voter_mask);
}

bool health_add_delay(const struct replica *replica, struct error *out)
{
    uint32_t delays = obstacles_find(replica, OBSTACLES_UNREADY) & OBSTACLES_DELAYS;
    if (delays != 0) {
        add_delay(replica, delays, out);
    }
    return delays != 0;
}
