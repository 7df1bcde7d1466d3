#include "engine/service/etcd_admission.h"

#include "engine/service/members/unavailability.h"

/* ---- the member list (N3) ---- */

/* True once etcd's clients would find this node in the member list, as they need for failover. */
static bool is_announced(const struct etcd_admission *admission)
{
    return announcer_has_url(admission->announcer) &&
           !registrar_is_awaited(admission->registrar);
}

/*
 * True if the node can report its status. After a crash, only a quorum can confirm a URL in the
 * last slots, so a node with a log and no quorum reports without it.
 */
static bool has_status(const struct etcd_admission *admission)
{
    const struct replica *replica = admission->replica;
    return announcer_has_url(admission->announcer) ||
           (replica_view(replica)->length > 0 && replica_lacks_quorum(replica));
}

/* ---- the state after a start (N4) ---- */

/* Whatever an earlier run has applied was decided before this barrier began. */
static bool has_caught_up(const struct etcd_admission *admission)
{
    return admission->barrier_id != 0 &&
           barrier_has_passed(admission->barrier, admission->barrier_id);
}

bool etcd_admission_is_current(const struct etcd_admission *admission)
{
    cs_slot shown_slot = admission->settings->shown_slot;
    return has_caught_up(admission) ||
           (shown_slot != 0 && replica_applied(admission->replica) >= shown_slot);
}

bool etcd_admission_serves(const struct etcd_admission *admission)
{
    return is_announced(admission) && etcd_admission_is_current(admission);
}

/* True if this node cannot catch up for now: it has long had no leader, or its disk fails (H8). */
static bool is_stranded(const struct etcd_admission *admission)
{
    const struct replica *replica = admission->replica;
    return (admission->led_ms != 0 &&
            replica_now_ms(replica) >=
                admission->led_ms + ETCD_ADMISSION_LEADERLESS_MS) ||
           unavailability_find(replica, UNAVAILABILITY_DISK) != 0;
}

/* Nobody should wait for a stranded node, which has at least its status. */
bool etcd_admission_is_catching_up(const struct etcd_admission *admission)
{
    bool lags = !has_caught_up(admission) || replica_is_receiving(admission->replica);
    bool has_answers = etcd_admission_is_current(admission) || has_status(admission);
    return lags && !(has_answers && is_stranded(admission));
}

/* NULL: no request is postponed. */
static const struct postponed_request *find_oldest(const struct etcd_admission *admission)
{
    return TAILQ_FIRST(&admission->postponed->lists[POSTPONED_FOR_ETCD].requests);
}

void etcd_admission_flush(struct etcd_admission *admission)
{
    const struct replica *replica = admission->replica;
    bool is_used = view_of_text(admission->settings->etcd_url).bytes > 0 ||
                   find_oldest(admission) != nullptr;
    if (admission->barrier_id == 0 && is_used) {
        admission->barrier_id = barrier_want(admission->barrier);
    }
    if (admission->led_ms == 0 || replica_view(replica)->leader_index != NO_MEMBER) {
        admission->led_ms = replica_now_ms(replica);
    }
}

/* ---- postponed requests ---- */

/* Status, the member list and the login before them show no key, and explain an outage. */
static bool explains_outage(const struct etcd_admission *admission,
                            const struct request *request)
{
    uint32_t number = request->command.op.number;
    return (number == OP_CLUSTER || number == OP_PERMIT || number == OP_WHOAMI ||
            number == OP_LOGIN) &&
           is_stranded(admission) && has_status(admission);
}

static bool must_wait(const struct etcd_admission *admission,
                      const struct request *request)
{
    uint32_t number = request->command.op.number;
    uint32_t kind = op_row_of(number)->kind;
    if (!is_announced(admission)) {
        return true;
    }
    if (!etcd_admission_is_current(admission)) {
        return number != OP_READY; // a health check shows no state
    }
    return replica_is_receiving(admission->replica) && kind != OP_IS_LOCAL &&
           kind != OP_IS_WATCH && request->consistency != REQUEST_LOCAL;
}

/* CS_OK unless the request is refused now for want of a leader. A start alone is no reason (N5). */
static enum cs_status status_without_leader(const struct etcd_admission *admission,
                                            const struct request *request)
{
    const struct identity identity = {.awaits_leader =
                                          etcd_admission_awaits_leader(request)};
    return has_caught_up(admission) || is_stranded(admission)
               ? responder_refusal(admission->responder, &identity)
               : CS_OK;
}

static enum cs_status status_at_deadline(const struct etcd_admission *admission)
{
    const struct replica *replica = admission->replica;
    uint32_t obstacles =
        unavailability_find(replica, UNAVAILABILITY_LATE | OBSTACLE_LEARNER);
    if (!etcd_admission_is_current(admission)) {
        return CS_STARTING;
    }
    return obstacles != 0 ? unavailability_status(obstacles) : CS_TIMED_OUT;
}

void etcd_admission_refuse(struct etcd_admission *admission,
                           uint64_t client,
                           const struct request *request,
                           enum cs_status status)
{
    static const char LATE[] =
        "this node has not yet been able to add its URL to the member list, which must "
        "precede the requests of etcd's API. Nothing was applied; retry, or use another "
        "node";
    struct responder *responder = admission->responder;
    const struct requester from = requester_of(admission->settings, client, request);
    if (status == CS_TIMED_OUT) {
        responder_refuse_text(responder, &from, status, LATE);
    } else {
        responder_refuse(responder, &from, status);
    }
}

static bool has_ready(const struct etcd_admission *admission)
{
    const struct postponed_request *oldest = find_oldest(admission);
    return oldest != nullptr && !must_wait(admission, &oldest->request);
}

bool etcd_admission_check(struct etcd_admission *admission,
                          uint64_t client,
                          const struct request *request)
{
    if (request->command.op.number == OP_METRICS || explains_outage(admission, request)) {
        return true; // they matter most when the node cannot serve
    }
    // Postponed requests go first once they can: `progress` must not overtake a watch.
    if (!must_wait(admission, request) && !has_ready(admission)) {
        return true;
    }
    if (replica_is_stopping(admission->replica)) {
        etcd_admission_refuse(admission, client, request, CS_STOPPING);
    } else if (postponed_add(admission->postponed, POSTPONED_FOR_ETCD, client, request) ==
               nullptr) {
        etcd_admission_refuse(admission, client, request, CS_TIMED_OUT);
    }
    return false;
}

bool etcd_admission_judge(const struct etcd_admission *admission,
                          const struct postponed_request *copy,
                          enum cs_status *out_status)
{
    if (replica_is_stopping(admission->replica)) {
        *out_status = CS_STOPPING;
        return true;
    }
    *out_status = status_without_leader(admission, &copy->request);
    if (*out_status == CS_OK &&
        replica_now_ms(admission->replica) >= copy->entry.deadline_ms.number) {
        *out_status = status_at_deadline(admission);
    }
    return *out_status != CS_OK || explains_outage(admission, &copy->request) ||
           (copy == find_oldest(admission) && has_ready(admission));
}
