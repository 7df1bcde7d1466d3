/*
 * calls.c - the state machine of a call.
 *
 *     state    event                                        next state
 *     waiting  a link is ready                              sent
 *     sent     a result, or a final refusal                 done
 *     sent     a retryable refusal (certainly not applied)  waiting
 *     sent     silence, a lost connection, or "unknown"     waiting if the request is repeatable,
 *                                                           otherwise done (OUTCOME_UNKNOWN)
 *     waiting  the nodes deny the credential                done
 *     any      the deadline                                 done
 *
 * is_in_doubt: the response to one try of this write was lost, so the write may have been applied.
 * Its outcome is then the write's result or "unknown". A refusal of a later try cannot make it
 * "no".
 *
 * A result counts for any try, a refusal only for the last one (tries.h). A node may hold a try
 * until it can be executed (holds.h).
 */
#include "client/calls.h"

#include "base/check.h"
#include "client/holds.h"

#include <stdlib.h>

enum {
    // The failover time is how long a call waits for one node before it tries the next. It is a
    // fraction of the timeout, so that a hung node leaves time for the others.
    FAILOVER_SHARE = 4,
    FAILOVER_MIN_MS = 20,
    FAILOVER_MAX_MS = 1000, // an election takes much less
    MARGIN_SHARE = 8,       // the node's timeout ends this much before ours
    MARGIN_MAX_MS = 200,
    BACKOFF_MS = 20, // pause after all nodes have refused, doubled each time
    BACKOFF_DOUBLINGS_MAX = 4,
    // With less time left, a refused write is not retried: the try could still be in flight at the
    // deadline, which would make its outcome unknown.
    TRY_MS_MIN = 50,
};

struct calls *calls_new(struct consens_client *client, const struct endpoints *endpoints)
{
    struct calls *calls = calloc(1, sizeof *calls);
    CHECK(calls != NULL);
    if (!links_init(&calls->links, endpoints)) {
        free(calls);
        return NULL;
    }
    calls->client = client;
    tries_init(&calls->tries);
    calls->scan_at_ms = UINT64_MAX;
    TAILQ_INIT(&calls->active);
    (void)zmq_msg_init(&calls->message);
    return calls;
}

void calls_destroy(struct calls **calls_slot)
{
    struct calls *calls = *calls_slot;
    if (calls == NULL) {
        return;
    }
    (void)zmq_msg_close(&calls->message);
    links_fini(&calls->links);
    tries_fini(&calls->tries);
    outcome_fini(&calls->session_refusal);
    free(calls);
    *calls_slot = NULL;
}

/* ---- start and completion ---------------------------------------------------------- */

void calls_take(struct calls *calls, struct consens_future *future)
{
    tries_add(&calls->tries, future);
    holds_begin(future);
    future->call.state = CALL_WAITING;
    future->call.failures_before = calls->links.failure_count;
    TAILQ_INSERT_TAIL(&calls->active, future, call.links);
    calls->must_scan = true;
}

static struct link *link_of(const struct calls *calls, const struct call *call)
{
    return &calls->links.items[call->link];
}

static void drop(struct calls *calls, struct consens_future *future)
{
    struct call *call = &future->call;
    if (call->sequence != 0) {
        calls->must_scan = true; // another write may now get a number
    }
    holds_end(link_of(calls, call), call);
    TAILQ_REMOVE(&calls->active, future, call.links);
    tries_remove(&calls->tries, call);
    outcome_fini(&call->refusal);
    if (calls->opener == future) {
        calls->opener = NULL;
    }
    future_detach(future);
}

/* Takes ownership of the outcome. */
static void
complete(struct calls *calls, struct consens_future *future, struct outcome *outcome)
{
    outcome->answer.try_count = future->call.try_count;
    if (future->request->base.consistency != CONSENS_LOCAL) {
        outcome->answer.lag_ms = 0; // only a local read can be stale
    }
    if (future == calls->opener && outcome->answer.code == CONSENS_UNAUTHORIZED) {
        outcome_fini(outcome); // later writes find out for themselves
    } else if (future == calls->opener) {
        outcome_move(&calls->session_refusal, outcome);
    } else {
        future_finish(future, outcome);
    }
    drop(calls, future);
}

static const char *name_of(const struct calls *calls, const struct call *call)
{
    return call->try_count > 0 ? link_of(calls, call)->endpoint : NULL;
}

/* Completes a call that was certainly not applied. */
static void complete_unreachable(struct calls *calls,
                                 struct consens_future *future,
                                 const char *detail,
                                 const char *endpoint)
{
    struct outcome outcome =
        outcome_of(CONSENS_UNREACHABLE, CONSENS_APPLIED_NO, detail, endpoint);
    complete(calls, future, &outcome);
}

static void
complete_unknown(struct calls *calls, struct consens_future *future, const char *reason)
{
    struct error detail = {0};
    const char *name = name_of(calls, &future->call);
    (void)error_set(&detail,
                    "the write may or may not have been applied: a response from %s was "
                    "lost (%s)",
                    name, reason);
    struct outcome outcome =
        outcome_of(CONSENS_OUTCOME_UNKNOWN, CONSENS_APPLIED_UNKNOWN, detail.text, name);
    complete(calls, future, &outcome);
}

/* Completes a call with a refusal, or as unknown if an earlier try may have been applied. */
static void complete_refused(struct calls *calls,
                             struct consens_future *future,
                             struct outcome *refusal)
{
    struct consens_answer *answer = &refusal->answer;
    if (!request_is_write(future->request)) {
        if (future != calls->opener) { // see outcome_without_session()
            answer->applied = CONSENS_APPLIED_NO;
        }
    } else if (future->call.is_in_doubt && answer->applied == CONSENS_APPLIED_NO) {
        complete_unknown(calls, future, answer->detail);
        outcome_fini(refusal);
        return;
    }
    complete(calls, future, refusal);
}

/* Completes a call for which no connection could be opened with the client's credential. */
static void complete_denied(struct calls *calls, struct consens_future *future)
{
    struct error detail = {"no node accepted the connection"};
    links_add_errors(&calls->links, &detail);
    struct outcome refusal =
        outcome_of(CONSENS_UNAUTHORIZED, CONSENS_APPLIED_NO, detail.text, NULL);
    complete_refused(calls, future, &refusal);
    calls->must_scan = true; // if it was the opener, later writes need another
}

/* ---- tries ------------------------------------------------------------------------- */

static void scan_by(struct calls *calls, uint64_t time_ms)
{
    if (time_ms < calls->scan_at_ms) {
        calls->scan_at_ms = time_ms;
    }
}

static uint64_t failover_ms_of(const struct calls *calls,
                               const struct consens_future *future)
{
    if (future == calls->opener && calls->opener_failover_ms != 0) {
        return calls->opener_failover_ms;
    }
    // Only this node has the snapshot, and each retry would transfer a part again.
    if (request_op(future->request) == OP_SNAPSHOT) {
        return future->request->base.timeout_ms;
    }
    uint64_t share_ms = future->request->base.timeout_ms / FAILOVER_SHARE;
    return share_ms < FAILOVER_MIN_MS   ? FAILOVER_MIN_MS
           : share_ms > FAILOVER_MAX_MS ? FAILOVER_MAX_MS
                                        : share_ms;
}

static void schedule_retry(struct calls *calls, struct call *call, uint64_t now_ms)
{
    uint32_t nodes = calls->links.address_count;
    uint32_t tries = call->try_count - call->event_tries;
    uint32_t rounds = tries < nodes ? 0 : tries - nodes + 1;
    uint32_t doublings = rounds < BACKOFF_DOUBLINGS_MAX ? rounds : BACKOFF_DOUBLINGS_MAX;
    call->state = CALL_WAITING;
    call->failures_before = calls->links.failure_count;
    call->due_ms = rounds == 0 ? now_ms : now_ms + ((uint64_t)BACKOFF_MS << doublings);
    calls->must_scan = true;
}

/* The response to the last try is lost. */
static void lose_try(struct calls *calls,
                     struct consens_future *future,
                     const char *reason,
                     uint64_t now_ms)
{
    struct call *call = &future->call;
    call->is_in_doubt = call->is_in_doubt || request_is_write(future->request);
    holds_end(link_of(calls, call), call);
    links_avoid(&calls->links, call->link);
    if (request_is_repeatable(future->request)) {
        schedule_retry(calls, call, now_ms);
    } else {
        complete_unknown(calls, future, reason);
    }
}

void calls_lose_link(struct calls *calls, uint32_t link, uint64_t now_ms)
{
    struct consens_future *future = NULL;
    struct consens_future *next = NULL;
    TAILQ_FOREACH_SAFE(future, &calls->active, call.links, next)
    {
        if (future->call.state == CALL_SENT && future->call.link == link) {
            lose_try(calls, future, calls->links.items[link].error, now_ms);
        }
    }
    links_avoid(&calls->links, link);
    calls->must_scan = true;
}

static bool needs_number(const struct consens_future *future)
{
    return request_is_in_session(future->request) && future->call.sequence == 0;
}

/* Gives a write its sequence number. Returns false if no session is open or its window is full. */
static bool get_number(struct calls *calls, struct consens_future *future)
{
    struct call *call = &future->call;
    if (!needs_number(future)) {
        return true;
    }
    if (calls->tries.session.id == 0) {
        uint64_t failover_ms = failover_ms_of(calls, future);
        if (calls->opener_failover_ms == 0 || failover_ms < calls->opener_failover_ms) {
            calls->opener_failover_ms = failover_ms;
        }
        return false;
    }
    call->session = calls->tries.session.id;
    call->sequence = session_take_number(&calls->tries.session);
    return call->sequence != 0;
}

/* The write was certainly not applied, and too little time is left for another try. */
static bool is_certain_enough(const struct consens_future *future, uint64_t now_ms)
{
    const struct call *call = &future->call;
    return request_is_write(future->request) && !call->is_in_doubt &&
           outcome_is_set(&call->refusal) && future->deadline_ms - now_ms < TRY_MS_MIN;
}

static void try_send(struct calls *calls, struct consens_future *future, uint64_t now_ms)
{
    struct call *call = &future->call;
    uint32_t index = 0;
    uint64_t again_ms = 0;
    uint64_t failover_ms = failover_ms_of(calls, future);
    if (is_certain_enough(future, now_ms)) {
        return; // it completes at its deadline
    }
    if (!get_number(calls, future)) {
        return;
    }
    if (!links_choose(&calls->links, failover_ms, now_ms, &index, &again_ms)) {
        scan_by(calls, again_ms);
        return;
    }
    if (!future_mark_sent(future)) {
        return; // it was cancelled, and the next scan drops it
    }
    uint64_t hold_ms = call->hold_until_ms > now_ms ? call->hold_until_ms - now_ms : 0;
    uint64_t wait_ms = future->deadline_ms - now_ms - hold_ms;
    if (request_is_repeatable(future->request) && wait_ms > failover_ms) {
        wait_ms = failover_ms;
    }
    uint64_t margin_ms = wait_ms / MARGIN_SHARE;
    margin_ms = margin_ms < MARGIN_MAX_MS ? margin_ms : MARGIN_MAX_MS;
    call->try_count++;
    call->link = index;
    if (!tries_send(&calls->tries, link_of(calls, call), future, wait_ms - margin_ms,
                    hold_ms)) {
        links_avoid(&calls->links, index); // its queue is full, so nothing was sent
        schedule_retry(calls, call, now_ms);
        return;
    }
    call->state = CALL_SENT;
    call->sent_ms = now_ms;
    call->due_ms = now_ms + hold_ms + wait_ms;
    call->is_held = hold_ms > 0;
}

/* ---- the deadline ------------------------------------------------------------------ */

/* Completes a call that was never sent, for lack of a session or of a node. */
static void complete_unsent(struct calls *calls, struct consens_future *future)
{
    static const char what[] = "no session could be opened in time";
    const struct consens_future *opener = calls->opener;
    const struct outcome *refusal = &calls->session_refusal;
    struct error detail = {"no node could be reached in time"};
    if (opener != NULL && outcome_is_set(&opener->call.refusal)) {
        refusal = &opener->call.refusal;
    }
    bool was_answered = needs_number(future) && outcome_is_set(refusal) &&
                        refusal->answer.endpoint != NULL;
    if (!was_answered && links_have_denial(&calls->links)) {
        complete_denied(calls, future);
    } else if (needs_number(future) && outcome_is_set(refusal)) {
        struct outcome outcome = outcome_without_session(&refusal->answer, what);
        complete(calls, future, &outcome);
    } else if (needs_number(future) && opener != NULL && opener->call.try_count > 0) {
        const char *name = name_of(calls, &opener->call);
        (void)error_set(&detail, "%s: %s did not respond", what, name);
        complete_unreachable(calls, future, detail.text, name);
    } else {
        links_add_errors(&calls->links, &detail);
        complete_unreachable(calls, future, detail.text, NULL);
    }
}

static void complete_at_deadline(struct calls *calls, struct consens_future *future)
{
    struct call *call = &future->call;
    bool is_write = request_is_write(future->request);
    if (call->state == CALL_SENT) {
        links_avoid(&calls->links, call->link);
    }
    if (call->state == CALL_SENT && is_write) {
        complete_unknown(calls, future, "none arrived before the deadline");
    } else if (outcome_is_set(&call->refusal)) {
        struct outcome refusal = {0};
        outcome_move(&refusal, &call->refusal);
        complete_refused(calls, future, &refusal);
    } else if (call->is_in_doubt) {
        complete_unknown(calls, future, "no other node was reached in time");
    } else if (call->try_count > 0) {
        struct error detail = {0};
        (void)error_set(&detail, "%s did not respond in time", name_of(calls, call));
        complete_unreachable(calls, future, detail.text, name_of(calls, call));
    } else {
        complete_unsent(calls, future);
    }
}

/* ---- scanning ---------------------------------------------------------------------- */

static void scan_call(struct calls *calls, struct consens_future *future, uint64_t now_ms)
{
    struct call *call = &future->call;
    if (atomic_load(&future->is_done)) { // cancelled
        drop(calls, future);
        return;
    }
    if (now_ms >= future->deadline_ms) {
        complete_at_deadline(calls, future);
        return;
    }
    if (call->state == CALL_WAITING &&
        links_are_denied(&calls->links, call->failures_before)) {
        complete_denied(calls, future);
        return;
    }
    scan_by(calls, future->deadline_ms);
    if (call->state == CALL_SENT &&
        (now_ms >= call->due_ms ||
         holds_is_overdue(link_of(calls, call), future, now_ms))) {
        lose_try(calls, future, "it timed out", now_ms);
    }
    if (call->state == CALL_WAITING && now_ms >= call->due_ms) {
        try_send(calls, future, now_ms);
    }
    scan_by(calls, holds_probe(link_of(calls, call), future, now_ms));
    if (call->due_ms > now_ms) { // otherwise it waits for an event
        scan_by(calls, call->due_ms);
    }
}

/* The opener is scanned last, because the writes that wait for a session set its failover time. */
static void scan_opener(struct calls *calls, uint64_t now_ms)
{
    if (calls->opener == NULL && calls->opener_failover_ms != 0) {
        struct consens_request *request = request_of(OP_SESSION, NULL, 0, NULL, 0);
        calls->opener =
            future_new(calls->client, request, now_ms + request->base.timeout_ms);
        calls->opener->is_in_flight = true; // only the I/O thread knows it
        calls_take(calls, calls->opener);
    }
    if (calls->opener == NULL) {
        return;
    }
    struct call *call = &calls->opener->call;
    uint64_t until_ms = call->sent_ms + failover_ms_of(calls, calls->opener);
    if (call->state == CALL_SENT && until_ms < call->due_ms) {
        call->due_ms = until_ms; // a write with a shorter timeout is now waiting
    }
    scan_call(calls, calls->opener, now_ms);
}

void calls_scan(struct calls *calls, uint64_t now_ms)
{
    calls->must_scan = false;
    calls->opener_failover_ms = 0;
    calls->scan_at_ms = UINT64_MAX;
    struct consens_future *future = NULL;
    struct consens_future *next = NULL;
    TAILQ_FOREACH_SAFE(future, &calls->active, call.links, next)
    {
        if (future != calls->opener) {
            scan_call(calls, future, now_ms);
        }
    }
    scan_opener(calls, now_ms);
}

void calls_complete_all(struct calls *calls)
{
    while (!TAILQ_EMPTY(&calls->active)) {
        struct consens_future *future = TAILQ_FIRST(&calls->active);
        const struct call *call = &future->call;
        bool is_in_doubt = request_is_write(future->request) &&
                           (call->is_in_doubt || call->state == CALL_SENT);
        struct outcome outcome = outcome_of(
            CONSENS_CLOSED, is_in_doubt ? CONSENS_APPLIED_UNKNOWN : CONSENS_APPLIED_NO,
            is_in_doubt ? "the client was closed before the response arrived; the write "
                          "may or may not have been applied"
                        : "the client was closed; the request was not applied",
            name_of(calls, call));
        complete(calls, future, &outcome);
    }
}

/* ---- responses --------------------------------------------------------------------- */

/* A node could not parse a message, so its response has no id. The response can be matched only if
 * exactly one call is outstanding on this link. */
static struct consens_future *find_only(const struct calls *calls, uint32_t link)
{
    struct consens_future *found = NULL;
    struct consens_future *future = NULL;
    uint32_t count = 0;
    TAILQ_FOREACH(future, &calls->active, call.links)
    {
        if (future->call.state == CALL_SENT && future->call.link == link) {
            count++;
            found = future;
        }
    }
    return count == 1 ? found : NULL;
}

static void complete_with_session(struct calls *calls, const struct response *response)
{
    session_start(&calls->tries.session, response->session);
    outcome_fini(&calls->session_refusal);
    drop(calls, calls->opener);
    calls->must_scan = true;
}

/* No session can be opened: completes all calls that wait for one. */
static void complete_waiting_for_session(struct calls *calls,
                                         const struct outcome *refusal)
{
    struct consens_future *future = NULL;
    struct consens_future *next = NULL;
    TAILQ_FOREACH_SAFE(future, &calls->active, call.links, next)
    {
        if (needs_number(future)) {
            struct outcome outcome =
                outcome_without_session(&refusal->answer, "no session could be opened");
            complete(calls, future, &outcome);
        }
    }
}

static void refuse(struct calls *calls,
                   struct consens_future *future,
                   const struct response *response,
                   uint64_t now_ms)
{
    struct call *call = &future->call;
    struct outcome refusal = outcome_from_reply(response, name_of(calls, call));
    bool is_expired =
        response->result.status == CS_SESSION_EXPIRED && call->sequence != 0;
    // In an expired session this try was not applied. Earlier tries may have been.
    bool is_unknown = response->applied != CS_APPLIED_NO && !is_expired &&
                      request_is_write(future->request);
    bool may_repeat = is_unknown ? request_is_repeatable(future->request) : true;
    bool is_again = (response->is_retryable ||
                     holds_may_move(call, response, calls->links.address_count)) &&
                    may_repeat && now_ms < future->deadline_ms;
    call->is_in_doubt = call->is_in_doubt || is_unknown;
    if (is_expired && calls->tries.session.id == call->session) {
        calls->tries.session = (struct session){0}; // the next write opens another
    }
    if (is_expired && !call->is_in_doubt) {
        call->session = 0; // certainly not applied: a new session may take it
        call->sequence = 0;
        refusal.answer.applied = CONSENS_APPLIED_NO;
        is_again = true;
    }
    if (response->result.status == CS_MALFORMED && !call->omits_preference &&
        future->request->base.past.preferred != 0) {
        call->omits_preference = true; // a node before release 0.4.0
        outcome_fini(&refusal);
        schedule_retry(calls, call, now_ms);
        return;
    }
    if (is_again) {
        outcome_move(&call->refusal, &refusal);
        links_avoid(&calls->links, call->link);
        schedule_retry(calls, call, now_ms);
        return;
    }
    if (future == calls->opener) {
        complete_waiting_for_session(calls, &refusal);
    }
    complete_refused(calls, future, &refusal);
}

void calls_receive(struct calls *calls,
                   uint32_t link,
                   const struct response *response,
                   uint64_t now_ms)
{
    bool has_no_id = response->id == 0;
    struct consens_future *future =
        has_no_id ? find_only(calls, link) : tries_find(&calls->tries, response->id);
    holds_note_response(&calls->links.items[link], response, now_ms);
    if (future == NULL) {
        return;
    }
    struct call *call = &future->call;
    bool is_last_try = call->state == CALL_SENT && call->link == link &&
                       (has_no_id || response->id == tries_id(call));
    bool is_event = response->event != WATCH_EVENT_NONE;
    if (is_event && is_last_try) {
        holds_take_event(future, response);
    }
    if (is_event) {
        return;
    }
    if (is_last_try && call->is_held) {
        call->is_held = false;
        if (holds_must_settle(future, response)) {
            call->hold_until_ms = 0;
            schedule_retry(calls, call, now_ms);
            return;
        }
    } else if (!is_last_try && (holds_must_settle(future, response) ||
                                holds_must_ignore(future, now_ms))) {
        return;
    }
    if (!response_is_result(response->result.status)) {
        if (is_last_try) {
            refuse(calls, future, response, now_ms);
        }
        return;
    }
    if (future != calls->opener) {
        struct outcome outcome =
            outcome_from_reply(response, calls->links.items[link].endpoint);
        complete(calls, future, &outcome);
    } else if (response->session != 0) {
        complete_with_session(calls, response);
    }
}
