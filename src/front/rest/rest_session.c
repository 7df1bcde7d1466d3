#include "front/rest/rest_session.h"

#include "base/alloc.h"
#include "base/clock.h"

#include <stddef.h>
#include <stdlib.h>

enum {
    // The engine responds by the timeout at the latest; this allows for the response to arrive.
    WAIT_MARGIN_MS = 1000,
    SPARE_MAX = 256,         // exchanges for reuse
    KEPT_BYTES_MAX = 2048,   // in each of their buffers
    HEAVY_BYTES = 64 * 1024, // of a response
};

void *rest_session_open(void *rest, int poll, void *event_data)
{
    struct rest_session *session = alloc_bytes(sizeof *session);
    *session =
        (struct rest_session){.shared = rest, .poll = poll, .event_data = event_data};
    return session;
}

static void free_buffers(struct exchange *exchange, size_t kept_bytes)
{
    struct cs_buffer *buffers[] = {&exchange->body, &exchange->notes, &exchange->fields};
    for (size_t i = 0; i < sizeof buffers / sizeof buffers[0]; i++) {
        if (buffers[i]->capacity_bytes > kept_bytes) {
            buffer_fini(buffers[i]);
        }
    }
}

void rest_session_close(void *state)
{
    struct rest_session *session = state;
    inproc_close(&session->inproc);
    while (session->spare != nullptr) {
        struct exchange *exchange = session->spare;
        session->spare = exchange->next_spare;
        free_buffers(exchange, 0);
        free(exchange);
    }
    free(session);
}

static void wake(const struct exchange *exchange)
{
    exchange->request->client->wake(exchange->request->client);
}

// This only passes each response to its exchange, so it takes little time.
static void receive_all(struct rest_session *session)
{
    struct response response;
    struct inproc_pending pending;
    while (inproc_take(session->inproc, &response, &pending)) {
        struct exchange *exchange = pending.owner;
        if (exchange != nullptr) {
            exchange->labels.leader =
                view_of(nullptr, 0); // points into the last response
            inproc_free(&exchange->call.message);
            exchange->call.message = inproc_keep(session->inproc);
            exchange->call.response = response;
            exchange->call.packed = inproc_packed(session->inproc);
            exchange->call.has_response = true;
            exchange->request->client->is_heavy = response.result.value.bytes +
                                                      response.result.items.bytes +
                                                      response.results.bytes >
                                                  HEAVY_BYTES;
            wake(exchange);
        }
    }
}

bool rest_session_advance(void *state, bool has_event)
{
    struct rest_session *session = state;
    if (has_event && session->surveying != nullptr) {
        wake(session->surveying);
    }
    if (session->inproc != nullptr && (has_event || session->may_have_input)) {
        // If the engine has stopped, the calls time out.
        (void)inproc_flush(session->inproc);
        receive_all(session);
        session->may_have_input = false;
    }
    return false;
}

/* ---- exchanges --------------------------------------------------------------------- */

struct exchange *rest_session_begin(struct rest_session *session,
                                    const struct http_request *request)
{
    struct exchange *exchange = session->spare;
    size_t kept_bytes = exchange != nullptr ? offsetof(struct exchange, request) : 0;
    if (exchange != nullptr) {
        session->spare = exchange->next_spare;
        session->spare_count--;
    } else {
        exchange = alloc_bytes(sizeof *exchange);
    }
    // Only long keys touch the rest of its memory.
    memset((char *)exchange + kept_bytes, 0,
           offsetof(struct exchange, route.key) - kept_bytes);
    memset(&exchange->options, 0, offsetof(struct options, text));
    exchange->session = session;
    exchange->shared = session->shared;
    exchange->request = request;
    return exchange;
}

bool rest_session_send(struct exchange *exchange, struct request *request)
{
    struct rest_session *session = exchange->session;
    struct rest_call *call = &exchange->call;
    if (session->inproc == nullptr) {
        session->inproc =
            inproc_open(session->shared->zmq_context, session->poll, session->event_data);
    }
    if (session->inproc == nullptr) {
        (void)limit_count_refusal(RESOURCE_REQUESTS);
        return refuse(&exchange->refusal, CS_OVERLOADED,
                      "this node has run out of sockets: try again, or use another node");
    }
    if (inproc_count_abandoned(session->inproc) >= REST_SESSION_UNANSWERED_MAX) {
        return refuse(&exchange->refusal, CS_TIMED_OUT, SERVE_TIMED_OUT);
    }
    call->is_open = true;
    call->is_cancellable =
        request_needs_client(request) || request_may_be_dropped(request);
    call->is_long_poll = request->wait_ms > 0;
    call->is_cancelled = false;
    call->has_response = false;
    // The timeout starts when the wait ends.
    call->deadline_ms =
        clock_now_ms() + request->wait_ms + request->timeout_ms + WAIT_MARGIN_MS;
    request->descriptor = call->is_long_poll ? exchange->request->client->descriptor : -1;
    const struct inproc_pending pending = {.owner = exchange,
                                           .tickets = &call->ticket,
                                           .verbatim = call->verbatim};
    (void)inproc_ask(session->inproc, request, &pending);
    session->may_have_input = true; // sending may consume the edge
    return true;
}

// Otherwise the request could acquire a lock that nobody knows of, or follow a later write.
static void cancel(struct exchange *exchange)
{
    struct rest_call *call = &exchange->call;
    if (call->is_cancellable && !call->is_cancelled) {
        call->is_cancelled = true;
        inproc_cancel(exchange->session->inproc, call->ticket);
        // At once, because the connection that the request names may close now.
        (void)inproc_flush(exchange->session->inproc);
        exchange->session->may_have_input = true;
    }
}

static void maybe_abandon(struct exchange *exchange)
{
    if (exchange->call.ticket != 0) {
        cancel(exchange);
        inproc_abandon(exchange->session->inproc, exchange->call.ticket);
    }
}

bool rest_session_resume(struct exchange *exchange)
{
    struct http_client *client = exchange->request->client;
    const struct rest_call *call = &exchange->call;
    if (call->ticket != 0 && call->is_cancellable &&
        client->check(client, call->is_long_poll) == HTTP_GONE) {
        cancel(exchange);
    }
    if (call->ticket != 0 && (clock_now_ms() >= call->deadline_ms ||
                              atomic_load(exchange->request->is_stopping))) {
        receive_all(exchange->session); // the engine responds before the server stops
        maybe_abandon(exchange);
    }
    return call->ticket == 0;
}

void rest_session_end(struct exchange *exchange)
{
    struct rest_session *session = exchange->session;
    maybe_abandon(exchange);
    inproc_free(&exchange->call.message);
    session->surveying = session->surveying == exchange ? nullptr : session->surveying;
    if (session->spare_count == SPARE_MAX) {
        free_buffers(exchange, 0);
        free(exchange);
        return;
    }
    free_buffers(exchange, KEPT_BYTES_MAX);
    exchange->next_spare = session->spare;
    session->spare = exchange;
    session->spare_count++;
}
