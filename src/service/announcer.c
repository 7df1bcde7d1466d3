#include "service/announcer.h"

#include "kv/etcd.h"
#include "kv/store/urls.h"
#include "paxos/member.h"
#include "service/members/member_set.h"
#include "service/members/unavailability.h"
#include "wire/announcement.h"

static const char OLD_RELEASE[] =
    "etcd's API needs cluster level 4, which begins once all nodes have run release "
    "0.4.0 or later at the same time. Nothing was applied; upgrade or start the other "
    "nodes";

static struct cs_view find_stored(const struct announcer *announcer)
{
    const struct replica *replica = announcer->replica;
    return kv_url_of(replica_state(replica), view_of_text(replica_own_name(replica)));
}

/* True if the state has this node's present URL. Requests do not wait for the inner addresses. */
static bool has_url(const struct announcer *announcer)
{
    return view_compare(announcement_unpack(find_stored(announcer)).etcd,
                        view_of_text(announcer->settings->etcd_url)) == 0;
}

/*
 * True once etcd's clients would find this node in the member list, which they need for failover.
 */
static bool is_announced(const struct announcer *announcer)
{
    return has_url(announcer) && !registrar_is_awaited(announcer->registrar);
}

/*
 * True if the node can report its status. After a crash, only a quorum can confirm a URL in the
 * last slots, so a node with a log and no quorum reports without it.
 */
static bool has_status(const struct announcer *announcer)
{
    const struct replica *replica = announcer->replica;
    return has_url(announcer) ||
           (replica_view(replica)->length > 0 && replica_lacks_quorum(replica));
}

static struct cs_view pack(const struct announcer *announcer, uint8_t out[URL_BYTES_MAX])
{
    const struct service_settings *settings = announcer->settings;
    struct announcement own = {.etcd = view_of_text(settings->etcd_url)};
    if (kv_level(replica_state(announcer->replica)) >= LEVEL_INNER_ADDRESSES) {
        own.inner_etcd = view_of_text(settings->inner_etcd_url);
        own.inner_client = view_of_text(settings->inner_client);
    }
    return view_of(out, announcement_pack(&own, out, URL_BYTES_MAX));
}

static bool has_level(const struct replica *replica)
{
    return kv_level(replica_state(replica)) >= LEVEL_ETCD;
}

/* ---- announcements ---- */

/* A learner may be a second process under a member's name, so it leaves the entry alone. */
static bool wants_to_announce(const struct announcer *announcer)
{
    const struct replica *replica = announcer->replica;
    uint8_t value[URL_BYTES_MAX];
    return view_compare(find_stored(announcer), pack(announcer, value)) != 0 &&
           has_level(replica) &&
           unavailability_find(replica, OBSTACLE_STOPPING | OBSTACLE_LEARNER |
                                            OBSTACLE_NO_STATE | OBSTACLE_RECEIVING |
                                            OBSTACLE_NO_LEADER) == 0;
}

/* The outcome is ignored: the state shows whether another attempt is needed. */
static void announce(struct announcer *announcer)
{
    uint8_t value[URL_BYTES_MAX];
    const struct request request = {
        .command.op = {.number = OP_ANNOUNCE,
                       .key = view_of_text(replica_own_name(announcer->replica)),
                       .value = pack(announcer, value)},
        .timeout_ms = ANNOUNCER_RETRY_MS,
    };
    announcer->retry_ms = replica_now_ms(announcer->replica) + ANNOUNCER_RETRY_MS;
    (void)write_path_add(announcer->writes, REQUESTER_NODE, &request);
}

/* ---- the state after a start (N4) ---- */

/* Whatever an earlier run has applied was decided before this barrier began. */
static bool has_caught_up(const struct announcer *announcer)
{
    return announcer->barrier_id != 0 &&
           barrier_has_passed(announcer->barrier, announcer->barrier_id);
}

bool announcer_is_current(const struct announcer *announcer)
{
    cs_slot shown_slot = announcer->settings->shown_slot;
    return has_caught_up(announcer) ||
           (shown_slot != 0 && replica_applied(announcer->replica) >= shown_slot);
}

bool announcer_serves(const struct announcer *announcer)
{
    return is_announced(announcer) && announcer_is_current(announcer);
}

/* True if this node cannot catch up for now: it has long had no leader, or its disk fails (H8). */
static bool is_stranded(const struct announcer *announcer)
{
    const struct replica *replica = announcer->replica;
    return (announcer->led_ms != 0 &&
            replica_now_ms(replica) >= announcer->led_ms + ANNOUNCER_LEADERLESS_MS) ||
           unavailability_find(replica, UNAVAILABILITY_DISK) != 0;
}

/* Nobody should wait for a stranded node, which has at least its status. */
bool announcer_is_catching_up(const struct announcer *announcer)
{
    bool lags = !has_caught_up(announcer) || replica_is_receiving(announcer->replica);
    bool has_answers = announcer_is_current(announcer) || has_status(announcer);
    return lags && !(has_answers && is_stranded(announcer));
}

/* NULL: no request is postponed. */
static const struct postponed_request *find_oldest(const struct announcer *announcer)
{
    return TAILQ_FIRST(&announcer->postponed->lists[POSTPONED_FOR_ETCD].requests);
}

static void follow_start(struct announcer *announcer)
{
    const struct replica *replica = announcer->replica;
    bool is_used = view_of_text(announcer->settings->etcd_url).bytes > 0 ||
                   find_oldest(announcer) != NULL;
    if (announcer->barrier_id == 0 && is_used) {
        announcer->barrier_id = barrier_want(announcer->barrier);
    }
    if (announcer->led_ms == 0 || replica_view(replica)->leader_seat != NO_SEAT) {
        announcer->led_ms = replica_now_ms(replica);
    }
}

/* ---- postponed requests ---- */

/* Status, the member list and the login before them show no key, and explain an outage. */
static bool explains_outage(const struct announcer *announcer,
                            const struct request *request)
{
    uint32_t number = request->command.op.number;
    return (number == OP_CLUSTER || number == OP_PERMIT || number == OP_WHOAMI ||
            number == OP_LOGIN) &&
           is_stranded(announcer) && has_status(announcer);
}

static bool must_wait(const struct announcer *announcer, const struct request *request)
{
    uint32_t number = request->command.op.number;
    uint32_t kind = op_row_of(number)->kind;
    if (!is_announced(announcer)) {
        return true;
    }
    if (!announcer_is_current(announcer)) {
        return number != OP_READY; // a health check shows no state
    }
    return replica_is_receiving(announcer->replica) && kind != OP_IS_LOCAL &&
           kind != OP_IS_WATCH && request->consistency != REQUEST_LOCAL;
}

static bool has_old_member(const struct replica *replica)
{
    MEMBER_SET_FOREACH(seat, replica_view(replica)->members)
    {
        struct paxos_member member = paxos_member_of(replica_core(replica), seat);
        if (member.is_known && member.level < LEVEL_ETCD) {
            return true;
        }
    }
    return false;
}

/* A node that joins or catches up has not yet applied the slots that raised the level. */
static bool is_level_too_low(const struct replica *replica)
{
    return !has_level(replica) && replica_lag_ms(replica) <= ANNOUNCER_RETRY_MS;
}

/* CS_OK while waiting makes sense. A new cluster raises its level only after it has formed. */
static enum cs_status find_refusal(const struct announcer *announcer)
{
    const struct replica *replica = announcer->replica;
    if (replica_is_stopping(replica)) {
        return CS_STOPPING;
    }
    if (is_level_too_low(replica) && has_old_member(replica)) {
        return CS_OLD_RELEASE;
    }
    return CS_OK;
}

/* CS_OK unless the request is refused now for want of a leader. A start alone is no reason (N5). */
static enum cs_status status_without_leader(const struct announcer *announcer,
                                            const struct request *request)
{
    const struct identity identity = {.awaits_leader = announcer_awaits_leader(request)};
    return has_caught_up(announcer) || is_stranded(announcer)
               ? responder_refusal(announcer->responder, &identity)
               : CS_OK;
}

static enum cs_status status_at_deadline(const struct announcer *announcer)
{
    const struct replica *replica = announcer->replica;
    uint32_t obstacles =
        unavailability_find(replica, UNAVAILABILITY_LATE | OBSTACLE_LEARNER);
    if (!announcer_is_current(announcer)) {
        return CS_STARTING;
    }
    if (obstacles != 0) {
        return unavailability_status(obstacles);
    }
    return is_level_too_low(replica) ? CS_OLD_RELEASE : CS_TIMED_OUT;
}

void announcer_refuse(struct announcer *announcer,
                      uint64_t client,
                      const struct request *request,
                      enum cs_status status)
{
    static const char LATE[] =
        "this node has not yet been able to add its URL to the member list, which must "
        "precede the requests of etcd's API. Nothing was applied; retry, or use another "
        "node";
    struct responder *responder = announcer->responder;
    const struct requester from = requester_of(announcer->settings, client, request);
    if (status == CS_OLD_RELEASE || status == CS_TIMED_OUT) {
        responder_refuse_text(responder, &from, status,
                              status == CS_OLD_RELEASE ? OLD_RELEASE : LATE);
    } else {
        responder_refuse(responder, &from, status);
    }
}

static bool has_ready(const struct announcer *announcer)
{
    const struct postponed_request *oldest = find_oldest(announcer);
    return oldest != NULL && !must_wait(announcer, &oldest->request);
}

bool announcer_check(struct announcer *announcer,
                     uint64_t client,
                     const struct request *request)
{
    if (request->command.op.number == OP_METRICS || explains_outage(announcer, request)) {
        return true; // they matter most when the node cannot serve
    }
    // Postponed requests go first once they can: `progress` must not overtake a watch.
    if (!must_wait(announcer, request) && !has_ready(announcer)) {
        return true;
    }
    enum cs_status refusal = find_refusal(announcer);
    if (refusal != CS_OK) {
        announcer_refuse(announcer, client, request, refusal);
    } else if (postponed_add(announcer->postponed, POSTPONED_FOR_ETCD, client, request) ==
               NULL) {
        announcer_refuse(announcer, client, request, CS_TIMED_OUT);
    }
    return false;
}

bool announcer_judge(const struct announcer *announcer,
                     const struct postponed_request *copy,
                     enum cs_status *out_status)
{
    *out_status = find_refusal(announcer);
    if (*out_status != CS_OK) {
        return true;
    }
    *out_status = status_without_leader(announcer, &copy->request);
    if (*out_status == CS_OK &&
        replica_now_ms(announcer->replica) >= copy->entry.deadline_ms.number) {
        *out_status = status_at_deadline(announcer);
    }
    return *out_status != CS_OK || explains_outage(announcer, &copy->request) ||
           (copy == find_oldest(announcer) && has_ready(announcer));
}

/* ---- a turn ---- */

void announcer_flush(struct announcer *announcer)
{
    if (replica_now_ms(announcer->replica) >= announcer->retry_ms &&
        wants_to_announce(announcer)) {
        announce(announcer);
    }
    follow_start(announcer);
}

uint64_t announcer_next_ms(const struct announcer *announcer)
{
    uint64_t now_ms = replica_now_ms(announcer->replica);
    uint64_t next_ms = wants_to_announce(announcer) ? announcer->retry_ms : UINT64_MAX;
    return next_ms > now_ms ? next_ms : now_ms;
}
