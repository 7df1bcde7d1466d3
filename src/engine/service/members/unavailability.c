#include "engine/service/members/unavailability.h"

#include "base/check.h"
#include "engine/paxos/member.h"
#include "engine/paxos/member_health.h"
#include "engine/paxos/sync_times.h"
#include "engine/service/members/member_set.h"

static const char NO_QUORUM[] = "has no quorum and cannot serve";
static const char NO_LEADER[] = "has no leader and cannot serve until one is elected";

static const struct row {
    uint32_t obstacles;
    enum cs_status status;
    const char *text;
} ROWS[] = {
    {OBSTACLE_STOPPING, CS_STOPPING, "is shutting down"},
    {OBSTACLE_FULL_DISK, CS_NO_LEADER, "has a full disk and cannot serve"},
    {OBSTACLE_STUCK_DISK, CS_NO_LEADER, "has a stuck disk and cannot serve"},
    {OBSTACLE_CUT_OFF, CS_NO_LEADER, "is cut off from the leader and cannot serve"},
    {OBSTACLE_NO_QUORUM, CS_NO_QUORUM, NO_QUORUM},
    {OBSTACLE_LEARNER, CS_STARTING,
     "is a learner and cannot serve until it has caught up"},
    {OBSTACLE_FORMING, CS_STARTING, "is waiting for the cluster to form"},
    {OBSTACLE_QUORUM_SILENT, CS_NO_QUORUM, NO_QUORUM},
    {UNAVAILABILITY_OLD_STATE | OBSTACLE_LOST_SLOTS, CS_STARTING,
     "is recovering its data and cannot serve yet"},
    {OBSTACLE_RECOVERING | OBSTACLE_RESTORED, CS_STARTING,
     "is starting and cannot serve yet"},
    {OBSTACLE_ISOLATED, CS_NO_QUORUM, NO_QUORUM},
    {OBSTACLE_NO_LEADER | OBSTACLE_UNHAPPY, CS_NO_LEADER, NO_LEADER},
    {OBSTACLE_STALLED, CS_NO_QUORUM, "cannot get its writes stored by a quorum in time"},
    {OBSTACLE_NO_VOTE, CS_STARTING, "is a learner and waits for its vote"},
    {OBSTACLE_STALE | OBSTACLE_CATCHING_UP, CS_STARTING,
     "is catching up and cannot serve yet"},
};

static const struct row *find_row(uint32_t obstacles)
{
    size_t i = 0;
    while ((ROWS[i].obstacles & obstacles) == 0) {
        i++;
        CHECK(i < sizeof ROWS / sizeof ROWS[0]);
    }
    return &ROWS[i];
}

enum cs_status unavailability_status(uint32_t obstacles)
{
    return obstacles == 0 ? CS_OK : find_row(obstacles)->status;
}

/* True if slots that the leader reported as decided are still unapplied after the stall time. */
static bool is_catching_up(const struct replica *replica)
{
    const struct paxos_view *view = replica_view(replica);
    if (view->role == PAXOS_LEADER) {
        return view->decided < view->sync_length;
    }
    uint64_t trip_ms =
        paxos_member_of(replica_core(replica), view->leader_index).round_trip_ms;
    return !ballot_is(view->accepted, view->leader) ||
           replica_lag_ms(replica) >
               replica_settings_of(replica)->core.stall_ms + 2 * trip_ms;
}

/* Heartbeats need no disk, so a quorum may acknowledge them and still store nothing. */
static bool is_stalled(const struct replica *replica)
{
    return replica_view(replica)->length > replica_view(replica)->decided &&
           replica_storage_of(replica).space_error == nullptr &&
           replica_now_ms(replica) >= replica_liveness_of(replica)->progress_ms +
                                          paxos_stall_ms(replica_core(replica));
}

/* A second node gets its vote only together with a third (Z6), so it does not wait for it. */
static bool awaits_vote(const struct replica *replica)
{
    uint32_t own = replica_settings_of(replica)->core.member_index;
    return member_kind_of(replica, own) == MEMBER_KIND_LEARNER &&
           mask_count(replica_view(replica)->voters) > 1;
}

#define IF(obstacle, condition)                                                          \
    ((among & (obstacle)) != 0 && (condition) ? (obstacle) : 0u)

/* Inlined, so that the check of a request evaluates only its own conditions. */
static inline __attribute__((always_inline)) uint32_t find(const struct replica *replica,
                                                           uint32_t among)
{
    const struct paxos_view *view = replica_view(replica);
    uint32_t found = IF(OBSTACLE_STOPPING, replica_is_stopping(replica));
    found |=
        IF(OBSTACLE_FULL_DISK, paxos_is_held_by_disk(replica_core(replica)) &&
                                   replica_storage_of(replica).space_error != nullptr);
    found |=
        IF(OBSTACLE_STUCK_DISK, paxos_is_held_by_disk(replica_core(replica)) &&
                                    replica_storage_of(replica).space_error == nullptr);
    found |= IF(OBSTACLE_CUT_OFF, replica_is_cut_off(replica));
    found |= IF(OBSTACLE_NO_QUORUM, replica_lacks_quorum(replica));
    found |=
        IF(OBSTACLE_LEARNER, paxos_config_of(replica_core(replica))->is_joining != 0);
    found |= IF(OBSTACLE_FORMING, view->role == PAXOS_FORMING);
    found |= IF(OBSTACLE_QUORUM_SILENT, !replica_hears_quorum(replica));
    found |= IF(OBSTACLE_NO_STATE, !replica_has_state(replica));
    found |= IF(OBSTACLE_RECEIVING, replica_is_receiving(replica));
    found |= IF(OBSTACLE_REPLAYING, replica_is_behind(replica));
    found |= IF(OBSTACLE_LOST_SLOTS, view->lost_first != 0);
    found |= IF(OBSTACLE_RECOVERING, view->role == PAXOS_RECOVERING);
    found |= IF(OBSTACLE_RESTORED, replica_awaits_cluster(replica));
    found |=
        IF(OBSTACLE_ISOLATED, view->leader_index == NO_MEMBER && !view->quorum_heard);
    found |= IF(OBSTACLE_NO_LEADER, view->leader_index == NO_MEMBER);
    found |= IF(OBSTACLE_UNHAPPY, !view->happy);
    found |= IF(OBSTACLE_STALE, replica_lag_ms(replica) > OBSTACLE_STALE_MS);
    if (found == 0 && view->leader_index != NO_MEMBER) {
        found |= IF(OBSTACLE_STALLED, is_stalled(replica));
        found |= IF(OBSTACLE_NO_VOTE, awaits_vote(replica));
        found |= IF(OBSTACLE_CATCHING_UP, is_catching_up(replica));
    }
    return found;
}

uint32_t unavailability_find(const struct replica *replica, uint32_t among)
{
    return find(replica, among);
}

/*
 * Why this node is not ready, in words for its status and its reports to peers; "" if it is ready.
 */
const char *unavailability_describe(const struct replica *replica)
{
    // A learner's own state comes first here, and a silent quorum counts at once.
    uint32_t among =
        (UNAVAILABILITY_UNREADY & ~OBSTACLE_NO_QUORUM) | OBSTACLE_QUORUM_SILENT;
    return unavailability_find(replica, UNAVAILABILITY_UNREADY) != 0
               ? find_row(unavailability_find(replica, among))->text
               : "";
}

/* A node that needs a peer's snapshot serves only local reads of its old state; watches wait. */
uint32_t unavailability_of_request(const struct replica *replica,
                                   const struct request *request)
{
    uint32_t kind = op_row_of(request->command.op.number)->kind;
    if (kind == OP_IS_LOCAL) {
        return 0;
    }
    if (kind == OP_IS_WATCH) {
        return find(replica, OBSTACLE_RESTORED);
    }
    bool is_local = request->consistency == REQUEST_LOCAL &&
                    (kind == OP_IS_READ || request->command.op.number == OP_TXN);
    return is_local ? find(replica, OBSTACLE_NO_STATE)
                    : find(replica, OBSTACLE_NO_STATE | OBSTACLE_RECEIVING);
}
