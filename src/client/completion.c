#include "client/completion.h"

#include "client/holds.h"

void complete_silently(struct calls *calls, struct consens_future *future)
{
    struct client_call *call = &future->call;
    holds_end(calls_link_of(calls, call), call);
    if (calls->first_new == future) {
        calls->first_new = TAILQ_NEXT(future, call.links);
    }
    if (calls->first_unnumbered == future) {
        calls->first_unnumbered = TAILQ_NEXT(future, call.links);
    }
    if (calls->opener == future) {
        calls->opener = nullptr;
        calls->must_scan = true; // the waiting writes get numbers, or another opener
    } else if (call_opens_session(future)) {
        calls->further_count--;
        calls->must_scan = true;
    }
    tries_remove(&calls->tries, call);
    TAILQ_REMOVE(&calls->active, future, call.links);
    TAILQ_INSERT_TAIL(&calls->completed, future, call.links);
}

static void amend(struct consens_answer *answer, const struct consens_future *future)
{
    answer->try_count = future->call.try_count;
    if (future->request->base.consistency != REQUEST_LOCAL) {
        answer->lag_ms = 0; // only a local read can be stale
    }
    // A stored response omits a large previous value without saying so.
    if ((future->request->base.command.op.flags & OPERATION_PREV) != 0 &&
        answer->value == nullptr &&
        (answer->code == CONSENS_UPDATED || answer->code == CONSENS_DELETED)) {
        answer->is_dropped = true;
    }
}

/* The caller has not asked for a replay, and would take a success for the lock (K5). */
static void disown_lock(struct consens_answer *answer)
{
    answer->code = CONSENS_SESSION_STALE;
    answer->word = status_word(CS_SESSION_STALE);
    answer->applied = CONSENS_APPLIED_UNKNOWN;
    answer->detail =
        "an earlier attempt acquired the lock, but its response was lost, and "
        "the key has since expired or been deleted. Send a new request";
    answer->created_revision = 0;
}

void complete_with_result(struct calls *calls,
                          struct consens_future *future,
                          const struct response *response,
                          const struct link *link)
{
    struct outcome *outcome = &future->call.outcome;
    buffer_fini(&outcome->bytes); // of an earlier refusal
    outcome_init_from_reply(outcome, response, link->endpoint, future->result_storage,
                            sizeof future->result_storage);
    amend(&outcome->answer, future);
    outcome->answer.cluster = link->report.identity.cluster;
    calls->has_result |= op_row_of(request_op(future->request))->kind != OP_IS_LOCAL;
    if (response->is_gone && future->request->base.command.once.bytes == 0) {
        disown_lock(&outcome->answer);
    }
    complete_silently(calls, future);
}

void complete(struct calls *calls, struct consens_future *future, struct outcome *outcome)
{
    amend(&outcome->answer, future);
    bool is_irrelevant =
        outcome->answer.code == CONSENS_UNAUTHORIZED || calls->tries.session_count > 0;
    if (future == calls->opener && is_irrelevant) {
        outcome_fini(outcome); // later writes find out for themselves
    } else if (future == calls->opener) {
        outcome_move(&calls->session_refusal, outcome);
    } else {
        outcome_move(&future->call.outcome, outcome);
    }
    complete_silently(calls, future);
}

/* Completes a call that was certainly not applied. */
static void complete_unreachable(struct calls *calls,
                                 struct consens_future *future,
                                 const char *detail,
                                 const char *endpoint)
{
    uint32_t index = 0;
    bool is_starting = endpoint == nullptr && links_find_starting(&calls->links, &index);
    struct outcome outcome =
        outcome_of(is_starting ? CONSENS_STARTING : CONSENS_UNREACHABLE,
                   CONSENS_APPLIED_NO, detail, endpoint);
    complete(calls, future, &outcome);
}

static void
complete_in_doubt(struct calls *calls, struct consens_future *future, const char *cause)
{
    struct error detail = {};
    (void)error_set(&detail, "the write may or may not have been applied: %s", cause);
    struct outcome outcome =
        outcome_of(CONSENS_OUTCOME_UNKNOWN, CONSENS_APPLIED_UNKNOWN, detail.text,
                   calls_endpoint_of(calls, &future->call));
    complete(calls, future, &outcome);
}

void complete_unknown(struct calls *calls,
                      struct consens_future *future,
                      const char *reason)
{
    struct error cause = {};
    (void)error_set(&cause, "a response from %s was lost (%s)",
                    calls_endpoint_of(calls, &future->call), reason);
    complete_in_doubt(calls, future, cause.text);
}

static void add_advice(const struct calls *calls, struct error *detail)
{
    if (calls->links.credential.advice != nullptr) {
        error_add(detail, ". %s", calls->links.credential.advice);
    }
}

struct outcome complete_copy_refusal(const struct calls *calls,
                                     const struct client_call *call,
                                     const struct response *response)
{
    struct response advised = *response;
    struct error detail = {};
    if (response->result.status == CS_UNAUTHORIZED && response->detail.bytes > 0) {
        (void)error_set(&detail, "%.*s", (int)response->detail.bytes,
                        (const char *)response->detail.data);
        add_advice(calls, &detail);
        advised.detail = view_of_text(detail.text);
    }
    return outcome_from_reply(&advised, calls_endpoint_of(calls, call));
}

void complete_refused(struct calls *calls,
                      struct consens_future *future,
                      struct outcome *refusal)
{
    struct consens_answer *answer = &refusal->answer;
    if (!request_is_write(future->request)) {
        if (future != calls->opener) { // see outcome_without_session()
            answer->applied = CONSENS_APPLIED_NO;
        }
    } else if (future->call.is_in_doubt && answer->applied == CONSENS_APPLIED_NO) {
        // The refusal often says that nothing was applied, and may come from another node.
        struct error cause = {};
        (void)error_set(&cause,
                        "the response to an earlier attempt was lost. This refusal "
                        "concerns only a later attempt: \"%s\"",
                        answer->detail);
        complete_in_doubt(calls, future, cause.text);
        outcome_fini(refusal);
        return;
    }
    complete(calls, future, refusal);
}

void complete_denied(struct calls *calls, struct consens_future *future)
{
    struct error detail = {"no node accepted the connection"};
    links_add_errors(&calls->links, &detail);
    add_advice(calls, &detail);
    struct outcome refusal =
        outcome_of(CONSENS_UNAUTHORIZED, CONSENS_APPLIED_NO, detail.text, nullptr);
    complete_refused(calls, future, &refusal);
}

void complete_waiting_for_session(struct calls *calls, const struct outcome *refusal)
{
    struct consens_future *future = nullptr;
    struct consens_future *next = nullptr;
    TAILQ_FOREACH_SAFE(future, &calls->active, call.links, next)
    {
        if (call_needs_number(future)) {
            struct outcome outcome =
                outcome_without_session(&refusal->answer, "no session could be opened");
            complete(calls, future, &outcome);
        }
    }
}

void complete_two_clusters(struct calls *calls, struct consens_future *future)
{
    struct outcome refusal = outcome_of(CONSENS_TWO_CLUSTERS, CONSENS_APPLIED_NO,
                                        calls->survey.conflict.text, nullptr);
    if (future == calls->opener && calls->tries.session_count == 0) {
        complete_waiting_for_session(calls, &refusal);
    }
    complete_refused(calls, future, &refusal);
}

void complete_closed(struct calls *calls, struct consens_future *future)
{
    const struct client_call *call = &future->call;
    bool is_in_doubt = request_is_write(future->request) &&
                       (call->is_in_doubt || call->state == CALL_SENT);
    struct outcome outcome = outcome_of(
        CONSENS_CLOSED, is_in_doubt ? CONSENS_APPLIED_UNKNOWN : CONSENS_APPLIED_NO,
        is_in_doubt ? "the client was closed before the response arrived; the write "
                      "may or may not have been applied"
                    : "the client was closed; the request was not applied",
        calls_endpoint_of(calls, call));
    complete(calls, future, &outcome);
}

/* ---- the deadline ------------------------------------------------------------------ */

/* Completes a call that was never sent, for lack of a session or of a node. */
static void complete_unsent(struct calls *calls, struct consens_future *future)
{
    static const char what[] = "no session could be opened in time";
    const struct consens_future *opener = calls->opener;
    const struct outcome *refusal = &calls->session_refusal;
    struct error detail = {"no node could be reached in time"};
    if (opener != nullptr && outcome_is_set(&opener->call.outcome)) {
        refusal = &opener->call.outcome;
    }
    bool was_answered = call_needs_number(future) && outcome_is_set(refusal) &&
                        refusal->answer.endpoint != nullptr;
    if (!was_answered && links_have_denial(&calls->links)) {
        complete_denied(calls, future);
    } else if (call_needs_number(future) && outcome_is_set(refusal)) {
        struct outcome outcome = outcome_without_session(&refusal->answer, what);
        complete(calls, future, &outcome);
    } else if (call_needs_number(future) && calls->tries.session_count > 0) {
        (void)error_set(&detail, "the write timed out in this client's queue, unsent "
                                 "(send fewer at once, or increase the timeout)");
        links_add_errors(&calls->links, &detail);
        complete_unreachable(calls, future, detail.text, nullptr);
    } else if (call_needs_number(future) && opener != nullptr &&
               opener->call.try_count > 0) {
        const char *name = calls_endpoint_of(calls, &opener->call);
        (void)error_set(&detail, "%s: %s did not respond", what, name);
        complete_unreachable(calls, future, detail.text, name);
    } else {
        links_add_errors(&calls->links, &detail);
        complete_unreachable(calls, future, detail.text, nullptr);
    }
}

void complete_at_deadline(struct calls *calls, struct consens_future *future)
{
    struct client_call *call = &future->call;
    bool is_write = request_is_write(future->request);
    if (call->state == CALL_SENT) {
        links_avoid(&calls->links, call->link);
    }
    if (call->state == CALL_SENT && is_write) {
        complete_unknown(calls, future, "none arrived before the deadline");
    } else if (outcome_is_set(&call->outcome)) {
        struct outcome refusal = {};
        outcome_move(&refusal, &call->outcome);
        complete_refused(calls, future, &refusal);
    } else if (call->is_in_doubt) {
        const struct link *link = calls_link_of(calls, call);
        const bool has_reason = link_has_transport(link) && link->error[0] != '\0';
        complete_unknown(calls, future,
                         has_reason ? link->error : "no other node was reached in time");
    } else if (call->try_count > 0) {
        struct error detail = {};
        (void)error_set(&detail, "%s did not respond in time",
                        calls_endpoint_of(calls, call));
        if (link_has_transport(calls_link_of(calls, call))) { // a proxy may have said why
            links_add_errors(&calls->links, &detail);
        }
        complete_unreachable(calls, future, detail.text, calls_endpoint_of(calls, call));
    } else {
        complete_unsent(calls, future);
    }
}
