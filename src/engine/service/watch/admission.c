/*
 * admission.c - admits or refuses watches, and ends them when the node is stale.
 *
 * A client may name a revision that this node lacks. Either the node lags, or the store has never
 * reached that revision. A read barrier distinguishes the two, as for a linearizable read (R1).
 * Any other watch is admitted at once, but gets values only after its barrier: a node that lags
 * may still have one that was erased (V8).
 */
#include "engine/service/watch/admission.h"

#include "base/extremes.h"
#include "base/limits/memory.h"
#include "engine/kv/pace.h"
#include "engine/service/members/unavailability.h"
#include "engine/service/pending/errors.h"
#include "engine/service/reports/health.h"
#include "engine/service/watch/watches.h"

enum {
    FEW_PENDING = 32,   // watches that are checked in each turn
    CHECK_MS = 10,      // between checks of more, which would slow down every turn
    RETRY_MS = 200,     // before a cut-off node refuses a new watch of etcd's API
    TURN_ENDS = 256,    // watches ended per turn: about 1 ms
    TURN_VISITS = 1024, // in search of those to end for lack of memory
    TURN_STOPS = 4096,  // the same on a node that stops
};

static bool is_up_to_date(const struct watch_admission *admission)
{
    return unavailability_find(admission->replica,
                               UNAVAILABILITY_OLD_STATE | OBSTACLE_RECOVERING |
                                   OBSTACLE_QUORUM_SILENT | OBSTACLE_CUT_OFF |
                                   OBSTACLE_STALE) == 0;
}

/* A watch of etcd's API may start in the future. */
static bool is_ahead(const struct watch_admission *admission,
                     const struct watcher *watcher)
{
    return !watcher->is_etcd &&
           watcher->sent_revision > kv_revision(replica_state(admission->replica));
}

/* ---- ending watches ---- */

/* All these statuses are retryable: the client can resume on another node. */
static void end_unserved(struct watch_admission *admission, struct watcher *watcher)
{
    struct error why = {};
    enum cs_status status = health_find_readiness(admission->replica, &why);
    if (status == CS_OK) {
        status = CS_TIMED_OUT;
        why = (struct error){};
        error_add(&why,
                  "%s is at revision %llu and could not confirm in time that it is up to "
                  "date. Retry, or use another node",
                  replica_own_name(admission->replica),
                  (unsigned long long)kv_revision(replica_state(admission->replica)));
    }
    watches_end(admission->watches, watcher, status, why.text);
}

/* Ends a wait that took too long: of a `progress` request (`asking`), or of a pending watch. */
void admission_end_late(struct watch_admission *admission, struct watcher *watcher)
{
    if (watcher->queue == &admission->watches->asking) {
        watches_end(admission->watches, watcher, CS_TIMED_OUT,
                    "a watch of this client has not caught up in time. Read its events, "
                    "and ask again");
        return;
    }
    admission->responder->refused_count++;
    end_unserved(admission, watcher);
}

static void end_unreached(struct watch_admission *admission, struct watcher *watcher)
{
    struct error why = {};
    error_add(&why,
              "the store is at revision %llu and has not reached %llu: that revision "
              "belongs to another cluster or to lost data. Restart the watch "
              "from revision 0",
              (unsigned long long)kv_revision(replica_state(admission->replica)),
              (unsigned long long)watcher->sent_revision);
    watches_end(admission->watches, watcher, CS_CHANGES_LOST, why.text);
}

static bool awaits_deletion(const struct watch_admission *admission)
{
    const struct replica *replica = admission->replica;
    return replica_now_ms(replica) < admission->stale_ms + ADMISSION_DELETION_MS &&
           watches_can_serve(admission->watches) && replica_hears_quorum(replica) &&
           (kv_needs_sweep(replica_state(replica)) ||
            kv_is_applying(replica_state(replica)));
}

static void maybe_end_served(struct watch_admission *admission)
{
    if (watches_find_served(admission->watches) == nullptr || is_up_to_date(admission)) {
        admission->end_ms = 0;
        return;
    }
    if (admission->end_ms == 0) {
        admission->stale_ms = replica_now_ms(admission->replica);
    }
    if (admission->end_ms == 0 || awaits_deletion(admission)) {
        admission->end_ms = replica_now_ms(admission->replica) + ADMISSION_GRACE_MS;
    }
    struct watcher *watcher = nullptr;
    for (int i = 0;
         i < TURN_ENDS && replica_now_ms(admission->replica) >= admission->end_ms &&
         (watcher = watches_find_served(admission->watches)) != nullptr;
         i++) {
        end_unserved(admission, watcher);
    }
}

static bool is_memory_short(const struct watch_admission *admission)
{
    return admission->watches->count > 0 && memory_must_shed();
}

static struct limit_claim claim_of(const struct watch_admission *admission)
{
    return (struct limit_claim){RESOURCE_WATCHES, .used = admission->watches->count,
                                .node = replica_own_name(admission->replica)};
}

/* Visits the newest watches first. The status is retryable, so their clients resume elsewhere. */
static void maybe_shed(struct watch_admission *admission)
{
    struct watches *watches = admission->watches;
    int end_count = 0;
    for (int i = 0;
         i < TURN_VISITS && end_count < TURN_ENDS && is_memory_short(admission); i++) {
        struct watcher *watcher = watches->shedding != nullptr
                                      ? watches->shedding
                                      : TAILQ_LAST(&watches->all, watcher_list);
        watches->shedding = TAILQ_PREV(watcher, watcher_list, all_links);
        if (limit_must_shed(&watcher->memory)) {
            struct limit_claim claim = claim_of(admission);
            claim.held = &watcher->memory;
            watches_end(watches, watcher, CS_OVERLOADED, limit_refuse(&claim).text);
            end_count++;
        }
    }
    watches->shedding = is_memory_short(admission) ? watches->shedding : nullptr;
}

static bool must_stop(const struct watch_admission *admission)
{
    return admission->watches->count > 0 && replica_is_stopping(admission->replica);
}

void admission_stop(struct watch_admission *admission)
{
    watches_stop(admission->watches, TURN_STOPS);
}

/* ---- new watches ---- */

static enum cs_status find_refusal(const struct watch_admission *admission,
                                   const struct identity *identity,
                                   const struct request *request,
                                   struct error *out_why)
{
    if (replica_is_stopping(admission->replica)) {
        errors_set_status(admission->replica, CS_STOPPING, nullptr, out_why);
        return CS_STOPPING;
    }
    if (request->watching.is_exact && request->command.op.key.bytes == 0) {
        error_add(out_why, "exact requires a key, because an empty key matches all keys");
        return CS_MALFORMED;
    }
    if (request->watching.is_exact && request->command.op.end.bytes > 0) {
        error_add(out_why, "exact watches one key, so it cannot be combined with end");
        return CS_MALFORMED;
    }
    struct limit_claim claim = claim_of(admission);
    claim.caller =
        callers_key_of(admission->responder->callers, identity, &request->caller);
    claim.resource = RESOURCE_HEARTBEATS;
    // Later heartbeats would make all clients take this node for hung.
    if (request->watching.heartbeat_ms > 0 && !limit_allows(&claim)) {
        *out_why = limit_refuse(&claim);
        return CS_OVERLOADED;
    }
    // A stream waits for its `progress`, so these are few, and its watches depend on them.
    bool is_own_progress = request->command.op.number == OP_PROGRESS &&
                           request->is_etcd &&
                           admission->watches->asking.count < LIMIT_WATCHES_PENDING;
    claim.resource = RESOURCE_WATCHES;
    if (!is_own_progress && !limit_allows(&claim)) {
        *out_why = limit_refuse(&claim);
        return CS_OVERLOADED;
    }
    return CS_OK;
}

void admission_add(struct watch_admission *admission,
                   const struct requester *from,
                   const struct request *request)
{
    struct error why = {};
    enum cs_status refusal = find_refusal(admission, &from->identity, request, &why);
    struct watcher *watcher = watches_add(admission->watches, from, request);
    if (refusal == CS_OK && ((!watcher->keys_only && !watcher->is_progress) ||
                             is_ahead(admission, watcher))) {
        watcher->barrier_id = barrier_want(admission->barrier);
    }
    if (refusal != CS_OK) {
        admission->responder->refused_count++;
        watches_end(admission->watches, watcher, refusal, why.text);
    } else if (!is_ahead(admission, watcher) && is_up_to_date(admission)) {
        watches_admit(admission->watches, watcher);
    } else if (admission->watches->pending.count > LIMIT_WATCHES_PENDING) {
        admission_end_late(admission, watcher);
    }
}

/*
 * True if a waiting watch should fail now for lack of a leader or a quorum. On a node that is cut
 * off, a watch of etcd's API first waits RETRY_MS, because some clients retry without a pause.
 */
static bool is_refused(const struct watch_admission *admission,
                       const struct watcher *watcher)
{
    enum cs_status refusal = responder_refusal(admission->responder, &watcher->identity);
    bool is_paced = refusal == CS_NO_LEADER && watcher->is_etcd &&
                    replica_now_ms(admission->replica) < watcher->at_ms + RETRY_MS;
    return refusal != CS_OK && !is_paced;
}

/* Returns true if the watch has ended. */
static bool check_pending(struct watch_admission *admission, struct watcher *watcher)
{
    bool has_barrier = barrier_has_passed(admission->barrier, watcher->barrier_id);
    if (!is_up_to_date(admission) || (is_ahead(admission, watcher) && !has_barrier)) {
        bool is_over = is_refused(admission, watcher);
        if (is_over) {
            admission_end_late(admission, watcher);
        }
        return is_over;
    }
    if (is_ahead(admission, watcher) && watcher->watching.is_every) {
        end_unreached(admission, watcher);
        return true;
    }
    if (is_ahead(admission, watcher)) { // the client's copy is invalid: reset it
        watcher->watching.since = 0;
        watcher->sent_revision = 0;
    }
    watches_admit(admission->watches, watcher);
    return false;
}

static void maybe_check_pending(struct watch_admission *admission)
{
    struct watcher *watcher = watcher_queue_first(&admission->watches->pending);
    if (watcher == nullptr ||
        (admission->watches->pending.count > FEW_PENDING &&
         replica_now_ms(admission->replica) < admission->check_ms)) {
        return;
    }
    for (int ends = 0; watcher != nullptr && ends < TURN_ENDS;) {
        struct watcher *next = TAILQ_NEXT(watcher, links);
        ends += check_pending(admission, watcher) ? 1 : 0;
        watcher = next;
    }
    admission->check_ms =
        replica_now_ms(admission->replica) + (watcher == nullptr ? CHECK_MS : 0);
}

void admission_flush(struct watch_admission *admission)
{
    if (must_stop(admission)) {
        admission_stop(admission);
    }
    maybe_shed(admission);
    maybe_check_pending(admission);
    watches_confirm(admission->watches, barrier_last_passed(admission->barrier));
    maybe_end_served(admission);
}

uint64_t admission_next_ms(const struct watch_admission *admission)
{
    if (must_stop(admission) || is_memory_short(admission)) {
        return replica_now_ms(admission->replica);
    }
    uint64_t end_ms = admission->end_ms == 0 ? UINT64_MAX : admission->end_ms;
    uint64_t check_ms =
        admission->watches->pending.count == 0 ? UINT64_MAX : admission->check_ms;
    return smaller(check_ms, end_ms);
}
