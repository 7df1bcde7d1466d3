#include "engine/service/reports/health.h"
#include "engine/paxos/member.h"
#include "engine/replica/peer_addresses.h"
#include "engine/service/members/unavailability.h"
#include "engine/service/pending/errors.h"

static void add_delay(const struct replica *replica, uint32_t delays, struct error *out)
{
    const char *leader = replica_name(replica, replica_view(replica)->leader_index);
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
    uint32_t obstacles = unavailability_find(replica, UNAVAILABILITY_UNREADY);
    enum cs_status status = unavailability_status(obstacles);
    if ((obstacles & UNAVAILABILITY_DELAYS) != 0) {
        add_delay(replica, obstacles, out);
    } else {
        errors_set_status(replica, status, nullptr, out);
    }
    return status;
}

enum cs_status health_probe(const struct replica *replica, struct error *out)
{
    enum cs_status status = health_find_readiness(replica, out);
    uint32_t awaited = replica_awaited_voters(replica);
    if (status == CS_OK && replica_is_unwritten(replica) &&
        paxos_news_of(replica_core(replica)).is_called) { // Z17
        (void)error_set(out,
                        "this cluster is empty, and a member of another one calls %s "
                        "by its name. /-/status has the remedy",
                        replica_own_name(replica));
        return CS_STARTING;
    }
    if (status != CS_OK || awaited == 0) {
        return status;
    }
    (void)error_set(out,
                    "%s serves requests, but is not in touch with %s yet, so the cluster "
                    "may not survive the stop of another node. It waits for at most %d "
                    "s. Check that each resolves the other's name and reaches its peer "
                    "port",
                    replica_own_name(replica),
                    replica_name(replica, (uint32_t)__builtin_ctz(awaited)),
                    PEER_ADDRESSES_PATIENCE_MS / 1000);
    return CS_STARTING;
}

bool health_is_ready(const struct replica *replica)
{
    return unavailability_find(replica, UNAVAILABILITY_UNREADY) == 0;
}

bool health_add_delay(const struct replica *replica, struct error *out)
{
    uint32_t delays =
        unavailability_find(replica, UNAVAILABILITY_UNREADY) & UNAVAILABILITY_DELAYS;
    if (delays != 0) {
        add_delay(replica, delays, out);
    }
    return delays != 0;
}
