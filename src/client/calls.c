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
 *     waiting  the endpoints lead to two clusters           done
 *     any      the deadline                                 done
 *
 * is_in_doubt: the response to one try of this write was lost, so the write may have been applied.
 * Its outcome is then the write's result or "unknown". A refusal of a later try cannot make it
 * "no".
 *
 * A result counts for any try, a refusal only for the last one (tries.h). A node may hold a try
 * until it can be executed (holds.h). First tries may share a message (batches.h); a retry never
 * does, so that the limits of a batch cannot fail a call.
 */
#include "client/calls.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "client/completion.h"
#include "client/holds.h"
#include "client/succession.h"

#include <stdlib.h>

enum {
    BACKOFF_MS = 20, // pause after all nodes have refused, doubled each time
    BACKOFF_DOUBLINGS_MAX = 4,
    // With less time left, a refused write is not retried: the try could still be in flight at the
    // deadline, which would make its outcome unknown.
    TRY_MS_MIN = 50,
    GROWTH_PAUSE_MS = 1000, // after an attempt to open a further session has failed
};

struct calls *calls_new(struct consens_client *client, const struct endpoints *endpoints)
{
    struct calls *calls = alloc_zeroed(1, sizeof *calls);
    if (!links_init(&calls->links, endpoints)) {
        free(calls);
        return nullptr;
    }
    calls->client = client;
    tries_init(&calls->tries);
    calls->scan_at_ms = UINT64_MAX;
    TAILQ_INIT(&calls->active);
    TAILQ_INIT(&calls->completed);
    (void)zmq_msg_init(&calls->message);
    return calls;
}

void calls_destroy(struct calls **calls_slot)
{
    struct calls *calls = *calls_slot;
    if (calls == nullptr) {
        return;
    }
    (void)zmq_msg_close(&calls->message);
    links_fini(&calls->links);
    for (uint32_t kind = 0; kind < BATCH_KINDS; kind++) {
        batches_fini(&calls->batches[kind]);
    }
    buffer_fini(&calls->packed);
    outcome_fini(&calls->session_refusal);
    free(calls);
    *calls_slot = nullptr;
}

void calls_take(struct calls *calls, struct consens_future *future)
{
    tries_add(&calls->tries, future);
    holds_begin(future);
    if (calls->links.cluster == 0) { // the request may stem from another client
        calls->links.cluster = future->request->cluster;
    }
    future->call.state = CALL_WAITING;
    future->call.failures_before = calls->links.failure_count;
    TAILQ_INSERT_TAIL(&calls->active, future, call.links);
    if (calls->first_new == nullptr) {
        calls->first_new = future;
    }
}

void calls_publish(struct calls *calls)
{
    futures_publish(calls->client, &calls->completed);
}

/* ---- tries ------------------------------------------------------------------------- */

static void scan_by(struct calls *calls, uint64_t time_ms)
{
    calls->scan_at_ms = smaller(calls->scan_at_ms, time_ms);
}

static uint64_t failover_ms_of(const struct calls *calls,
                               const struct consens_future *future)
{
    bool is_awaited = future == calls->opener && calls->opener_failover_ms != 0;
    return is_awaited ? calls->opener_failover_ms : request_failover_ms(future->request);
}

static void schedule_retry(struct calls *calls, struct client_call *call, uint64_t now_ms)
{
    uint32_t nodes = calls->links.address_count;
    uint32_t tries = call->try_count - call->event_tries;
    uint32_t rounds = tries < nodes ? 0 : tries - nodes + 1;
    uint64_t doublings = smaller(rounds, BACKOFF_DOUBLINGS_MAX);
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
    struct client_call *call = &future->call;
    call->is_in_doubt = call->is_in_doubt || request_is_write(future->request);
    holds_end(calls_link_of(calls, call), call);
    links_avoid(&calls->links, call->link);
    if (request_is_repeatable(future->request)) {
        schedule_retry(calls, call, now_ms);
    } else {
        complete_unknown(calls, future, reason);
    }
}

void calls_lose_link(struct calls *calls, uint32_t link, uint64_t now_ms)
{
    struct consens_future *future = nullptr;
    struct consens_future *next = nullptr;
    TAILQ_FOREACH_SAFE(future, &calls->active, call.links, next)
    {
        if (future->call.state == CALL_SENT && future->call.link == link) {
            lose_try(calls, future, calls->links.items[link].error, now_ms);
        }
    }
    calls->links.items[link].batch_count = 0;
    calls->links.items[link].has_rejected = false;
    links_avoid(&calls->links, link);
    calls->must_scan = true;
}

/* By default, busy clients take only the spare half of the cluster's table for more speed (X3). */
static uint32_t count_allowed_sessions(const struct calls *calls)
{
    const uint32_t chosen = atomic_load(&calls->client->sessions_max);
    if (chosen != 0) {
        return chosen;
    }
    return calls->has_spare_sessions ? CONSENS_SESSIONS_MAX : CONSENS_SESSIONS;
}

/* A client with more writes than its sessions can number opens another session. */
static void
want_session(struct calls *calls, const struct consens_future *future, uint64_t now_ms)
{
    uint32_t count = calls->tries.session_count;
    uint64_t failover_ms = failover_ms_of(calls, future);
    if (count >= count_allowed_sessions(calls) ||
        (count > 0 && now_ms < calls->growth_ms)) {
        return;
    }
    if (calls->opener_failover_ms == 0 || failover_ms < calls->opener_failover_ms) {
        calls->opener_failover_ms = failover_ms;
    }
}

/* Gives a write its sequence number. Returns false if no session has a free one. */
static bool
get_number(struct calls *calls, struct consens_future *future, uint64_t now_ms)
{
    if (!call_needs_number(future) || tries_give_number(&calls->tries, &future->call)) {
        return true;
    }
    if (calls->first_unnumbered == nullptr) {
        calls->first_unnumbered = future;
    }
    want_session(calls, future, now_ms);
    return false;
}

/* The last try had no effect: the link's queue was full, or the node rejected its batch. */
static void take_back(struct calls *calls, struct client_call *call, uint64_t now_ms)
{
    call->is_held = false;
    links_avoid(&calls->links, call->link);
    schedule_retry(calls, call, now_ms);
}

void calls_lose_try(struct calls *calls, uint32_t link, uint64_t id, uint64_t now_ms)
{
    struct consens_future *future = id != 0 ? tries_find(&calls->tries, id) : nullptr;
    if (future != nullptr && call_awaits(&future->call, link, id)) {
        lose_try(calls, future, calls->links.items[link].error, now_ms);
    }
}

void calls_take_back(struct calls *calls, uint32_t link, uint64_t id, uint64_t now_ms)
{
    struct consens_future *future = id != 0 ? tries_find(&calls->tries, id) : nullptr;
    if (future != nullptr && call_awaits(&future->call, link, id)) {
        take_back(calls, &future->call, now_ms);
    }
}

static void send_batch(struct calls *calls, struct try_batch *batch, uint64_t now_ms)
{
    if (batch->count == 0) {
        return;
    }
    struct link *link = &calls->links.items[batch->link];
    bool is_sent = batches_send(batch, link, &calls->packed);
    link->batch_count += is_sent && batch->count > 1 ? 1 : 0;
    for (uint32_t i = 0; i < batch->count; i++) {
        struct consens_future *future = tries_find(&calls->tries, batch->ids[i]);
        if (future != nullptr && is_sent) {
            future->call.is_merged = batch->count > 1;
        } else if (future != nullptr) {
            take_back(calls, &future->call, now_ms);
        }
    }
    batches_clear(batch);
}

static void send_batches(struct calls *calls, uint64_t now_ms)
{
    for (uint32_t kind = 0; kind < BATCH_KINDS; kind++) {
        send_batch(calls, &calls->batches[kind], now_ms);
    }
}

/* The size of a value is unknown until it has been read, so the last one stands for the next. */
static enum batch_kind choose_batch(const struct calls *calls,
                                    const struct consens_future *future)
{
    bool may_be_large =
        calls->reads_large_values && request_op(future->request) == OP_GET;
    return future->call.try_count > 1 || may_be_large ||
                   link_has_transport(&calls->links.items[future->call.link])
               ? BATCH_NONE
               : batches_kind_of(future->request);
}

static void transmit(struct calls *calls,
                     struct consens_future *future,
                     const struct request *request,
                     uint64_t now_ms)
{
    struct client_call *call = &future->call;
    enum batch_kind kind = choose_batch(calls, future);
    call->is_merged = false;
    if (kind != BATCH_NONE) {
        struct try_batch *batch = &calls->batches[kind];
        if (!batches_admits(batch, call->link, request->timeout_ms)) {
            send_batch(calls, batch, now_ms);
        }
        batches_add(batch, call->link, request);
        return;
    }
    send_batches(calls, now_ms); // it does not overtake earlier calls
    calls->packed.bytes = 0;
    client_request_pack(&calls->packed, request);
    if (!link_send(calls_link_of(calls, call), view_of_buffer(&calls->packed))) {
        take_back(calls, call, now_ms);
    }
}

/* The write was certainly not applied, and too little time is left for another try. */
static bool is_certain_enough(const struct consens_future *future, uint64_t now_ms)
{
    const struct client_call *call = &future->call;
    return request_is_write(future->request) && !call->is_in_doubt &&
           outcome_is_set(&call->outcome) && future->deadline_ms - now_ms < TRY_MS_MIN;
}

/* False: the call waits for the survey, or has ended. A status must show any cluster's node. */
static bool passes_survey(struct calls *calls,
                          struct consens_future *future,
                          uint32_t link,
                          uint64_t now_ms)
{
    uint32_t operation = request_op(future->request);
    if (operation == OP_STATUS || operation == OP_MEMBERS) {
        return true;
    }
    enum survey_verdict verdict =
        survey_check(&calls->survey, &calls->links, link, failover_ms_of(calls, future),
                     now_ms, &calls->scan_at_ms);
    if (verdict == SURVEY_CONFLICT) {
        complete_two_clusters(calls, future);
    }
    return verdict == SURVEY_SEND;
}

static void try_send(struct calls *calls, struct consens_future *future, uint64_t now_ms)
{
    struct client_call *call = &future->call;
    uint32_t index = 0;
    uint64_t again_ms = 0;
    uint64_t failover_ms = failover_ms_of(calls, future);
    if (is_certain_enough(future, now_ms)) {
        return; // it completes at its deadline
    }
    if (!get_number(calls, future, now_ms)) {
        return;
    }
    if (!links_choose(&calls->links, failover_ms, now_ms, &index, &again_ms) &&
        !(request_suits_any_cluster(future->request) &&
          links_find_starting(&calls->links, &index))) {
        scan_by(calls, again_ms);
        return;
    }
    if (!passes_survey(calls, future, index, now_ms) ||
        !succession_admits(calls, future, index) || !future_mark_sent(future)) {
        return; // the next scan drops it if it was cancelled
    }
    struct try_times times = tries_plan(future, failover_ms, now_ms);
    calls->discovery.is_busy = true;
    call->try_count++;
    call->link = index;
    call->state = CALL_SENT;
    call->sent_ms = now_ms;
    call->due_ms = now_ms + times.hold_ms + times.wait_ms;
    call->is_held = times.hold_ms > 0;
    struct try_message message;
    tries_describe(&calls->tries, future, times.timeout_ms, times.hold_ms, &message);
    transmit(calls, future, &message.request, now_ms);
}

/* ---- scanning ---------------------------------------------------------------------- */

/* A write that cannot be retried stays on a silent node, but later calls must not follow it. */
static void
avoid_if_silent(struct calls *calls, const struct consens_future *future, uint64_t now_ms)
{
    const struct client_call *call = &future->call;
    uint64_t since_ms = call->is_held ? call->hold_until_ms : call->sent_ms;
    uint64_t silent_at_ms = since_ms + failover_ms_of(calls, future);
    if (now_ms >= silent_at_ms) {
        links_avoid(&calls->links, call->link);
    } else {
        scan_by(calls, silent_at_ms);
    }
}

static void scan_call(struct calls *calls, struct consens_future *future, uint64_t now_ms)
{
    struct client_call *call = &future->call;
    if (atomic_load(&future->is_done)) { // cancelled
        complete_silently(calls, future);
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
         holds_is_overdue(calls_link_of(calls, call), future, now_ms))) {
        lose_try(calls, future, "it timed out", now_ms);
    }
    if (call->state == CALL_WAITING && now_ms >= call->due_ms) {
        try_send(calls, future, now_ms);
    }
    if (call->state == CALL_SENT && !request_is_repeatable(future->request)) {
        avoid_if_silent(calls, future, now_ms);
    }
    scan_by(calls, holds_probe(calls_link_of(calls, call), future, now_ms));
    if (call->due_ms > now_ms) { // otherwise it waits for an event
        scan_by(calls, call->due_ms);
    }
}

static struct consens_future *add_opener(struct calls *calls, uint64_t now_ms)
{
    struct consens_request *request = request_of(OP_SESSION, nullptr, 0, nullptr, 0);
    struct consens_future *future =
        future_new(calls->client, request, now_ms + request->base.timeout_ms);
    consens_request_destroy(&request);
    future->is_in_flight = true; // only the I/O thread knows it
    calls_take(calls, future);
    return future;
}

/*
 * A round trip behind hundreds of writes is slow, so a client that has filled CONSENS_SESSIONS
 * opens several more at once.
 */
static void open_sessions(struct calls *calls, uint64_t now_ms)
{
    const uint32_t count = calls->tries.session_count;
    const uint64_t room = minus(count_allowed_sessions(calls), count);
    const uint64_t wanted = count < CONSENS_SESSIONS ? 1 : smaller(room, TRIES_OPENERS);
    calls->opener = add_opener(calls, now_ms);
    calls->growth_ms = now_ms + GROWTH_PAUSE_MS; // until one succeeds
    for (uint64_t i = 1; i < wanted; i++) {
        (void)add_opener(calls, now_ms);
        calls->further_count++;
        calls->must_scan = true; // the next turn sends it
    }
}

/* The opener is scanned last, because the writes that wait for a session set its failover time. */
static void scan_opener(struct calls *calls, uint64_t now_ms)
{
    if (calls->opener == nullptr && calls->opener_failover_ms != 0 &&
        (calls->further_count == 0 || calls->tries.session_count == 0)) {
        open_sessions(calls, now_ms);
    }
    if (calls->opener == nullptr) {
        return;
    }
    struct client_call *call = &calls->opener->call;
    uint64_t until_ms = call->sent_ms + failover_ms_of(calls, calls->opener);
    if (call->state == CALL_SENT && until_ms < call->due_ms) {
        call->due_ms = until_ms; // a write with a shorter timeout is now waiting
    }
    scan_call(calls, calls->opener, now_ms);
}

static bool has_number_to_give(const struct calls *calls)
{
    return calls->first_unnumbered != nullptr && tries_has_number(&calls->tries);
}

/* Between timers and failures, only new calls and writes that lack a number can proceed. */
void calls_scan(struct calls *calls, uint64_t now_ms)
{
    if (calls->must_scan || now_ms >= calls->scan_at_ms) {
        calls->must_scan = false;
        calls->opener_failover_ms = 0;
        calls->scan_at_ms = UINT64_MAX;
        calls->first_new = TAILQ_FIRST(&calls->active);
        calls->first_unnumbered = nullptr;
    }
    while (has_number_to_give(calls)) {
        struct consens_future *future = calls->first_unnumbered;
        calls->first_unnumbered = TAILQ_NEXT(future, call.links);
        if (call_needs_number(future)) {
            scan_call(calls, future, now_ms);
        }
    }
    while (calls->first_new != nullptr) {
        struct consens_future *future = calls->first_new;
        calls->first_new = TAILQ_NEXT(future, call.links);
        if (future != calls->opener) {
            scan_call(calls, future, now_ms);
        }
    }
    scan_opener(calls, now_ms);
    send_batches(calls, now_ms);
    calls_publish(calls);
}

uint64_t calls_next_ms(const struct calls *calls)
{
    return calls->must_scan || has_number_to_give(calls) ? 0 : calls->scan_at_ms;
}

void calls_complete_all(struct calls *calls)
{
    while (!TAILQ_EMPTY(&calls->active)) {
        complete_closed(calls, TAILQ_FIRST(&calls->active));
    }
    calls_publish(calls);
}

/* ---- responses --------------------------------------------------------------------- */

/*
 * The rejection of a batch has no id. But each batch gets one message in return, so when all have
 * arrived, the merged tries that still lack a response are those that were rejected.
 */
void calls_end_batch(struct calls *calls, uint32_t link, uint64_t now_ms)
{
    struct link *item = &calls->links.items[link];
    struct consens_future *future = nullptr;
    item->batch_count -= item->batch_count > 0 ? 1 : 0;
    if (item->batch_count > 0 || !item->has_rejected) {
        return;
    }
    item->has_rejected = false;
    TAILQ_FOREACH(future, &calls->active, call.links)
    {
        struct client_call *call = &future->call;
        if (call->state == CALL_SENT && call->link == link && call->is_merged) {
            take_back(calls, call, now_ms);
        }
    }
}

static void reject_batch(struct calls *calls,
                         uint32_t link,
                         const struct response *response,
                         uint64_t now_ms)
{
    links_avoid(&calls->links, link); // so that no further batch follows
    if (response->applied == CS_APPLIED_NO) {
        calls->links.items[link].has_rejected = true;
        calls_end_batch(calls, link, now_ms);
    }
}

/* Any other response without an id can be matched only if one call is outstanding on the link. */
static struct consens_future *match_only(struct calls *calls, uint32_t link)
{
    struct consens_future *found = nullptr;
    struct consens_future *future = nullptr;
    uint32_t count = 0;
    TAILQ_FOREACH(future, &calls->active, call.links)
    {
        if (future->call.state == CALL_SENT && future->call.link == link) {
            count++;
            found = future;
        }
    }
    if (count != 1) {
        links_avoid(&calls->links, link);
    }
    return count == 1 ? found : nullptr;
}

static void complete_with_session(struct calls *calls,
                                  struct consens_future *future,
                                  const struct response *response)
{
    tries_add_session(&calls->tries, response->session);
    calls->has_spare_sessions = response->has_spare;
    calls->growth_ms = 0;
    outcome_fini(&calls->session_refusal);
    complete_silently(calls, future);
}

/*
 * A node has refused the call's last try. The call is then sent again in another form, or retried
 * on another node, or completed with the refusal. No path may apply a write twice, or report "not
 * applied" for a write that any try may have applied.
 */
static void refuse(struct calls *calls,
                   struct consens_future *future,
                   const struct response *response,
                   uint64_t now_ms)
{
    struct client_call *call = &future->call;
    struct outcome refusal = complete_copy_refusal(calls, call, response);
    // Only a write with a sequence number has used a session.
    bool is_expired =
        response->result.status == CS_SESSION_EXPIRED && call->sequence != 0;
    // In an expired session this try was not applied. Earlier tries may have been.
    bool is_unknown = response->applied != CS_APPLIED_NO && !is_expired &&
                      request_is_write(future->request);
    // After an unknown outcome, only a request that the cluster deduplicates may be sent again.
    // A call in doubt ends at a demand for a credential: the next try may run as another user, who
    // does not have the earlier tries' idempotency key.
    bool may_repeat =
        is_unknown ? request_is_repeatable(future->request)
                   : !(call->is_in_doubt && response_asks_for_credential(response));
    // `changes_lost` is final for this node, but another may have a longer history.
    bool is_again = (response->is_retryable ||
                     holds_may_move(call, response, calls->links.address_count)) &&
                    may_repeat && now_ms < future->deadline_ms;
    // The doubt stays, because a later refusal says nothing about this try.
    call->is_in_doubt = call->is_in_doubt || is_unknown;
    // A caller may want to learn of a full store at once, but only a retry can resolve a doubt.
    is_again &=
        call->is_in_doubt || !request_ends_at(future->request, response->result.status);
    if (is_expired) {
        tries_forget_session(&calls->tries, call->session);
    }
    // A write in doubt cannot move to a new session, which would not recognize it as a duplicate.
    if (is_expired && !call->is_in_doubt) {
        call->session = 0; // certainly not applied: a new session may take it
        call->sequence = 0;
        refusal.answer.applied = CONSENS_APPLIED_NO;
        is_again = true;
    }
    // In these two cases only the form of the try was wrong. So the node is not avoided, and the
    // refusal is dropped: it must not become the outcome at the deadline.
    if (tries_amend(future, response->result.status) ||
        (response->result.status == CS_TOO_LARGE && call->is_merged &&
         !request_is_write(future->request))) { // for the batch, but not alone
        outcome_fini(&refusal);
        call->state = CALL_WAITING;
        call->due_ms = now_ms;
        calls->must_scan = true;
        return;
    }
    if (is_again) {
        outcome_move(&call->outcome, &refusal); // reported if the deadline passes
        // The level is the cluster's, and the next node may be too old to understand the request.
        if (response->result.status != CS_OLD_RELEASE) {
            links_avoid(&calls->links, call->link);
        }
        schedule_retry(calls, call, now_ms);
        return;
    }
    // Without any session, the writes that wait for one could only time out.
    if (future == calls->opener && calls->tries.session_count == 0) {
        complete_waiting_for_session(calls, &refusal);
    }
    complete_refused(calls, future, &refusal);
}

static void take_result(struct calls *calls,
                        struct consens_future *future,
                        uint32_t link,
                        const struct response *response)
{
    if (request_op(future->request) == OP_GET && response->result.has_value) {
        calls->reads_large_values = response->result.value.bytes > BATCH_VALUE_BYTES;
    }
    if (!call_opens_session(future)) {
        complete_with_result(calls, future, response, &calls->links.items[link]);
    } else if (response->session != 0) {
        complete_with_session(calls, future, response);
    }
}

void calls_receive(struct calls *calls,
                   uint32_t link,
                   const struct response *response,
                   uint64_t now_ms)
{
    bool has_no_id = response->id == 0;
    if (discovery_has_sent(response->id)) {
        calls->must_scan |=
            discovery_receive(&calls->discovery, &calls->links, link, response);
        survey_note_response(&calls->survey, &calls->links, link, now_ms);
        return;
    }
    if (has_no_id && calls->links.items[link].batch_count > 0) {
        reject_batch(calls, link, response, now_ms);
        return;
    }
    struct consens_future *future =
        has_no_id ? match_only(calls, link) : tries_find(&calls->tries, response->id);
    holds_note_response(&calls->links.items[link], response, now_ms);
    if (future == nullptr || !succession_accepts(calls, future, link, response, now_ms)) {
        return;
    }
    struct client_call *call = &future->call;
    bool is_last_try = call_awaits(call, link, response->id);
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
    take_result(calls, future, link, response);
}
