#include "service/health.h"
#include "paxos/disks.h"
#include "paxos/fitness.h"
#include "paxos/member.h"
#include "service/errors.h"
#include "service/seats.h"

/* True if slots that the leader reported as decided are still unapplied after the stall time. */
static bool is_catching_up(const struct replica *replica)
{
    const struct paxos_view *view = replica_view(replica);
    if (view->role == PAXOS_LEADER) {
        return view->decided < view->sync_length;
    }
    uint64_t trip_ms =
        paxos_member_of(replica_core(replica), view->leader_seat).round_trip_ms;
    return !ballot_is(view->accepted, view->leader) ||
           replica_lag_ms(replica) >
               replica_settings_of(replica)->core.stall_ms + 2 * trip_ms;
}

/* Heartbeats need no disk, so a quorum may acknowledge them and still store nothing. */
bool health_is_stalled(const struct replica *replica)
{
    return replica_view(replica)->length > replica_view(replica)->decided &&
           replica_storage_of(replica).space_error == NULL &&
           replica_now_ms(replica) >= replica_liveness_of(replica)->progress_ms +
                                          paxos_stall_ms(replica_core(replica));
}

/* A second node gets its vote only together with a third (Z6), so it does not wait for it. */
bool health_awaits_vote(const struct replica *replica)
{
    uint32_t own = replica_settings_of(replica)->core.seat;
    return seats_membership(replica, own) == MEMBERSHIP_LEARNER &&
           mask_count(replica_view(replica)->voters) > 1;
}

static enum cs_status find_state(const struct replica *replica)
{
    const struct paxos_view *view = replica_view(replica);
    if (replica_is_stopping(replica)) {
        return CS_STOPPING;
    }
    if (replica_lacks_quorum(replica)) {
        return CS_NO_QUORUM;
    }
    if (paxos_config_of(replica_core(replica))->is_guest != 0 ||
        view->role == PAXOS_FORMING || view->role == PAXOS_GATED ||
        replica_is_behind(replica) || replica_is_receiving(replica) ||
        view->lost_first != 0) {
        return CS_STARTING;
    }
    return view->leader_seat == NO_SEAT || !view->happy ? CS_NO_LEADER : CS_OK;
}

/* For a node with a leader. Appends a message unless it returns CS_OK. */
static enum cs_status add_delay(const struct replica *replica, struct error *out)
{
    const struct paxos_view *view = replica_view(replica);
    const char *leader = replica_name(replica, view->leader_seat);
    if (health_is_stalled(replica)) {
        error_add(out,
                  "%s has seen no commit for %llu ms, although writes are pending: a "
                  "quorum cannot store them in time. Check the disks of the nodes and "
                  "their links to the leader %s",
                  replica_own_name(replica),
                  (unsigned long long)(replica_now_ms(replica) -
                                       replica_liveness_of(replica)->progress_ms),
                  leader);
        return CS_NO_QUORUM;
    }
    if (is_catching_up(replica)) {
        error_add(out,
                  "%s is catching up with the leader %s and has applied slot %llu. If "
                  "this persists, its disk or network link is too slow for the write "
                  "load",
                  replica_own_name(replica), leader,
                  (unsigned long long)replica_applied(replica));
        return CS_STARTING;
    }
    if (health_awaits_vote(replica)) {
        error_add(out,
                  "%s serves requests, but has no vote yet. If this persists, start or "
                  "remove the voters that are down, and check its links to the others",
                  replica_own_name(replica));
        return CS_STARTING;
    }
    return CS_OK;
}

enum cs_status health_find_readiness(const struct replica *replica, struct error *out)
{
    enum cs_status status = find_state(replica);
    enum cs_status delay = status == CS_OK ? add_delay(replica, out) : CS_OK;
    if (delay != CS_OK) {
        return delay;
    }
    errors_set_status(replica, status, NULL, out);
    return status;
}

bool health_is_ready(const struct replica *replica)
{
    return find_state(replica) == CS_OK && !health_is_stalled(replica) &&
           !is_catching_up(replica) && !health_awaits_vote(replica);
}

uint32_t health_count_tolerated(const struct replica *replica)
{
    const struct paxos_view *view = replica_view(replica);
    return paxos_count_tolerated(replica_core(replica), view->voters, view->voter_mask);
}

bool health_add_delay(const struct replica *replica, struct error *out)
{
    return find_state(replica) == CS_OK && add_delay(replica, out) != CS_OK;
}
