#include "net/worker.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/plural.h"
#include "net/body.h"
#include "net/render.h"
#include "net/streams.h"
#include "net/waits.h"

#include <stdlib.h>

// civetweb 1.15 reports any other method as a bad request.
static const char *const known_methods[] = {
    "GET",   "POST",     "PUT",   "DELETE", "HEAD",   "OPTIONS",   "CONNECT",
    "PATCH", "PROPFIND", "MKCOL", "LOCK",   "UNLOCK", "PROPPATCH", "REPORT",
};

struct call { // one request in progress
    struct http_worker *worker;
    struct mg_connection *conn;
    struct connection *connection;
    const struct http_handler *handler; // of the connection's port
    void *state;                        // the handler's
    struct http_request request;
    struct http_client client;
    struct body body;
    struct refusal refusal;  // the server's own
    struct refusal distrust; // see struct http_request
    struct pool *pool;       // has admitted the request; or NULL
    struct pool *full_pool;  // the request must wait for it
    bool is_overdue;         // it has waited for a pool in vain
    bool awaits_body;        // of a stranger, at the listener
};

struct http_worker *worker_new(struct http *http, struct idle_list *idle_list)
{
    struct http_worker *worker = alloc_zeroed(1, sizeof(*worker));
    worker->http = http;
    worker->state = http->fronts.handler->open(http->fronts.context);
    worker->feed = (struct feed){.listener = http->listener,
                                 .queue = &http->queue,
                                 .idle_list = idle_list,
                                 .serving_count = &http->serving_count,
                                 .is_ending = &http->is_ending};
    parse_allow_tabs();
    return worker;
}

void worker_destroy(struct http_worker *worker)
{
    const struct http_fronts *fronts = &worker->http->fronts;
    fronts->handler->close(worker->state);
    if (worker->etcd_state != NULL) {
        fronts->etcd_handler->close(worker->etcd_state);
    }
    buffer_fini(&worker->body);
    buffer_fini(&worker->out);
    free(worker);
}

static void
call_init(struct call *call, struct http_worker *worker, struct mg_connection *conn)
{
    struct connection *connection = worker->feed.serving;
    const struct http_fronts *fronts = &worker->http->fronts;
    if (connection->is_etcd && worker->etcd_state == NULL) {
        worker->etcd_state = fronts->etcd_handler->open(fronts->etcd_context);
    }
    *call = (struct call){
        .worker = worker,
        .conn = conn,
        .connection = connection,
        .handler = connection->is_etcd ? fronts->etcd_handler : fronts->handler,
        .state = connection->is_etcd ? worker->etcd_state : worker->state,
        .request = {.client = &call->client,
                    .address = connection->address,
                    .is_stranger = connection->is_stranger,
                    .wait = connection->wait,
                    .is_stopping = &worker->http->is_stopping},
        .client = {.descriptor = connection->descriptor},
        .body = {.conn = conn, .feed = &worker->feed},
        .pool = connection->pool,
        .is_overdue = connection->is_overdue,
    };
    if (connection->tls != NULL) {
        call->client.secure = connection;
        call->request.is_tls = true;
        call->request.client_name =
            tls_copy_client_name(connection->tls, worker->client_name);
    }
    connection->wait = NULL;
    connection->pool = NULL;
    connection->is_overdue = false;
}

static void call_fini(struct call *call)
{
    struct http_worker *worker = call->worker;
    call->handler->finish(call->state);
    body_release(&call->body);
    if (worker->body.capacity_bytes > HTTP_KEPT_BYTES_MAX) {
        buffer_fini(&worker->body);
    }
    if (worker->out.capacity_bytes > HTTP_KEPT_BYTES_MAX) {
        buffer_fini(&worker->out);
    }
    if (call->request.wait != NULL) {
        call->request.wait->destroy(call->request.wait);
    }
    if (call->connection->wait == NULL) {
        buffer_fini(&call->connection->body);
    }
    if (call->pool != NULL) {
        CHECK(worker->feed.admitted == NULL);
        worker->feed.admitted = pool_leave(call->pool);
    }
}

// Only an admitted request may hold its worker while a body arrives. True: the body was empty.
static bool discard_body(struct call *call)
{
    const struct framing *framing = &call->body.framing;
    struct pool *regular = &call->worker->http->regular;
    bool has_body = framing->is_chunked || framing->content_bytes > 0;
    if (has_body && call->pool == NULL && pool_enter(regular)) {
        call->pool = regular;
    }
    return body_discard(&call->body, call->pool != NULL ? BODY_DEADLINE_MS : 0);
}

/* ---- the request ------------------------------------------------------------------- */

// A long poll that is over may have been applied, so the front decides on its reply.
static bool check_transport(struct call *call)
{
    struct tls *tls = call->connection->tls;
    if (tls == NULL && call->worker->http->requires_tls) {
        return refuse_and_close(&call->refusal, CS_MALFORMED,
                                "this node accepts only HTTPS: use https://");
    }
    if (call->request.wait != NULL) {
        call->request.distrust =
            tls_check_client(tls, &call->distrust) ? NULL : &call->distrust;
    } else if (!tls_check_client(tls, &call->refusal)) {
        call->request.client_name = (struct cs_view){0};
        return false;
    }
    return true;
}

// False if civetweb has taken a malformed head for a longer or a shorter one.
static bool is_head_exact(const struct call *call)
{
    return call->body.framing.head_bytes == call->connection->head_bytes;
}

static bool has_whole_body(const struct call *call)
{
    const struct connection *connection = call->connection;
    const struct framing *framing = &call->body.framing;
    return call->request.wait != NULL ||
           (!framing->is_chunked &&
            framing->content_bytes <= connection->input.bytes - connection->head_bytes);
}

// Precedes the body: a refused request must not hold the worker while its body trickles in.
static bool admit(struct call *call, enum http_pool wanted)
{
    struct http *http = call->worker->http;
    bool is_long_poll = wanted == HTTP_POOL_LONG_POLL;
    struct pool *pool = is_long_poll ? &http->long_polls : &http->regular;
    if (wanted == HTTP_POOL_NONE || call->pool != NULL) {
        return true;
    }
    if (pool_enter(pool)) {
        call->pool = pool;
        return true;
    }
    if (!call->is_overdue) {
        call->full_pool = pool;
        return false;
    }
    if (atomic_load(&http->is_stopping)) {
        return refuse_and_close(&call->refusal, CS_STOPPING,
                                "this node is shutting down; use another node");
    }
    (void)refuse(&call->refusal, CS_OVERLOADED,
                 "this node is already serving %s: try again, use "
                 "another node, or raise server/http/threads",
                 plural_of(pool->size, is_long_poll ? "long poll" : "request").text);
    call->refusal.must_close = !call->request.has_whole_body;
    return false;
}

// The listener holds the connection under its limits for incomplete heads.
static bool check_strangers_body(struct call *call, const struct http_plan *plan)
{
    const struct framing *framing = &call->body.framing;
    if (call->request.has_whole_body || framing->content_bytes > plan->body_bytes_max) {
        return true;
    }
    call->awaits_body = !framing->is_chunked && call->connection->awaited_bytes == 0;
    return refuse_and_close(&call->refusal, CS_MALFORMED,
                            "a %s without a token must have a Content-Length, and "
                            "follow its head at once",
                            plan->body_name);
}

static bool receive_body(struct call *call, const struct http_plan *plan)
{
    struct http_worker *worker = call->worker;
    if (call->request.wait != NULL) { // the body was read before the wait
        call->request.body = view_of_buffer(&call->connection->body);
        return true;
    }
    if (plan->body_name != NULL) {
        bool is_read =
            (!plan->is_stranger || check_strangers_body(call, plan)) &&
            body_read(&call->body, plan, atomic_load(&worker->http->body_deadline_ms),
                      &worker->body, &call->refusal);
        call->request.body = view_of_buffer(&worker->body);
        return is_read;
    }
    bool is_empty = plan->is_stranger ? body_discard(&call->body, 0) : discard_body(call);
    call->refusal.must_close = call->body.is_pending;
    return is_empty || refuse(&call->refusal, CS_MALFORMED,
                              "this request takes no body: send it without one");
}

// Returns NULL if the connection has become a stream, or the request must wait.
static const struct http_reply *run_handler(struct call *call)
{
    struct http *http = call->worker->http;
    void *state = call->state;
    struct http_plan plan = {0};
    if (call->handler->plan(state, &call->request, &plan) &&
        call->request.refusal == NULL &&
        !(admit(call, plan.pool) && receive_body(call, &plan))) {
        call->request.refusal = &call->refusal;
    }
    if (call->full_pool != NULL || call->awaits_body) {
        return NULL;
    }
    const struct http_reply *reply = call->handler->respond(state);
    call->connection->is_stranger = reply->is_stranger;
    if (reply->stream == NULL) {
        return reply;
    }
    call->body.framing.is_keep_alive = false;
    if (streams_add(http->streams, call->connection, reply->stream,
                    !call->body.framing.is_http_1_0, &call->refusal)) {
        return NULL;
    }
    reply->stream->destroy(reply->stream);
    call->request.refusal = &call->refusal;
    return call->handler->respond(state);
}

/* ---- the reply --------------------------------------------------------------------- */

static bool write_more(const struct call *call, uint64_t left_bytes)
{
    struct http_worker *worker = call->worker;
    struct cs_view part = {0};
    struct refusal ignored;
    for (; left_bytes > 0; left_bytes -= part.bytes) {
        if (!tls_check_client(call->connection->tls, &ignored) ||
            !call->handler->read_more(call->state, &part) || part.bytes == 0 ||
            part.bytes > left_bytes || !feed_write(&worker->feed, part)) {
            return false;
        }
    }
    return true;
}

static bool
send_reply(const struct call *call, const struct http_reply *reply, bool is_keep_alive)
{
    struct cs_buffer *out = &call->worker->out;
    // A large body is not copied behind the head.
    bool is_apart = reply->body.bytes > HTTP_KEPT_BYTES_MAX &&
                    reply->content_fields != NULL && !reply->is_stranger &&
                    !call->request.is_head;
    const struct render_options options = {.now_s = clock_wall_s(),
                                           .is_head = call->request.is_head || is_apart,
                                           .is_keep_alive = is_keep_alive};
    render_reply(out, reply, &options);
    size_t sent = call->client.sent_bytes;
    struct cs_view unsent = view_of(out->data + sent, out->bytes - sent);
    if (reply->is_stranger) {
        return feed_write_at_once(&call->worker->feed, unsent);
    }
    return feed_write(&call->worker->feed, unsent) &&
           (!is_apart || feed_write(&call->worker->feed, reply->body)) &&
           (call->request.is_head || write_more(call, reply->more_bytes));
}

// Ends civetweb's connection, since its buffer may hold the rest of this request.
static struct connection *release(const struct call *call)
{
    mg_disable_connection_keep_alive(call->conn);
    return feed_release(&call->worker->feed);
}

// Discards the small body of a refused request, so that the connection can be reused.
static bool keeps_connection(struct call *call, const struct http_reply *reply)
{
    struct http_worker *worker = call->worker;
    if (call->refusal.must_close || reply->must_close || reply->is_stranger) {
        return false;
    }
    if (call->body.is_pending) {
        (void)discard_body(call);
    }
    // If civetweb has seen a shorter head, the rest would precede another client's request.
    return !call->body.is_pending && call->body.framing.is_keep_alive &&
           is_head_exact(call) && !atomic_load(&worker->http->is_stopping);
}

static void reply_and_finish(struct call *call, const struct http_reply *reply)
{
    struct listener *listener = call->worker->http->listener;
    bool is_keep_alive = keeps_connection(call, reply);
    bool is_sent = send_reply(call, reply, is_keep_alive);
    // After a wait, civetweb still expects the body.
    bool expects_body =
        call->request.wait != NULL && call->body.framing.content_bytes > 0;
    call_fini(call);
    if (!is_sent || !is_keep_alive) {
        listener_drain(listener, release(call));
    } else if (expects_body) {
        connection_end_request(call->connection);
        listener_keep(listener, release(call));
    } else {
        feed_keep(&call->worker->feed);
    }
}

// The connection keeps what the next worker cannot get from the head.
static void suspend(struct call *call, struct http_wait *wait)
{
    struct http_worker *worker = call->worker;
    struct connection *connection = call->connection;
    CHECK(call->pool == &worker->http->long_polls);
    connection->wait = wait;
    connection->pool = call->pool;
    call->pool = NULL;
    if (call->request.wait == NULL && call->request.body.bytes > 0) {
        connection->body = worker->body;
        worker->body = (struct cs_buffer){0};
    }
    call_fini(call);
    waits_add(worker->http->waits, release(call));
}

// Keeps civetweb's connection if possible, because a new one costs two thread switches.
static void await_admission(struct call *call)
{
    bool can_go_on =
        call->body.framing.is_keep_alive && is_head_exact(call) && body_skip(&call->body);
    call_fini(call);
    pool_await(call->full_pool,
               can_go_on ? feed_postpone(&call->worker->feed) : release(call));
}

static void serve(struct http_worker *worker,
                  struct mg_connection *conn,
                  const struct mg_request_info *info)
{
    struct http *http = worker->http;
    struct call call;
    call_init(&call, worker, conn);
    (void)atomic_fetch_add(&http->serving_count, 1);
    worker->parser.base = worker->feed.buffer;
    if (!parse_head(&worker->parser, info, &call.request, &call.body.framing,
                    &call.refusal) ||
        !check_transport(&call)) {
        call.request.refusal = &call.refusal;
    }
    // Otherwise its length is unknown, or it was read before the wait.
    call.body.is_pending = !call.refusal.must_close && call.request.wait == NULL;
    call.request.has_whole_body = has_whole_body(&call);
    const struct http_reply *reply = run_handler(&call);
    if (call.full_pool != NULL) {
        await_admission(&call);
    } else if (call.awaits_body) {
        call_fini(&call);
        connection_await_body(call.connection, (size_t)call.body.framing.content_bytes);
        listener_keep(http->listener, release(&call));
    } else if (reply == NULL) {
        call_fini(&call);
        listener_drop(http->listener, release(&call));
    } else if (reply->wait != NULL) {
        suspend(&call, reply->wait);
    } else {
        reply_and_finish(&call, reply);
    }
    (void)atomic_fetch_sub(&http->serving_count, 1);
}

void worker_serve(struct http_worker *worker, struct mg_connection *conn)
{
    serve(worker, conn, mg_get_request_info(conn));
}

/* ---- requests that civetweb rejects or drops ----------------------------------------- */

// civetweb sets the target before it has found the end of it, and the version only afterwards.
static bool has_request_line(const struct mg_request_info *info)
{
    return info->http_version != NULL;
}

// Serves a request whose target civetweb does not understand.
static void serve_unrouted(struct http_worker *worker, struct mg_connection *conn)
{
    struct mg_request_info info = *mg_get_request_info(conn);
    info.local_uri_raw = NULL; // these two may belong to an earlier request
    info.query_string = NULL;
    serve(worker, conn, &info);
}

void worker_end_connection(struct http_worker *worker, struct mg_connection *conn)
{
    const struct mg_request_info *info = mg_get_request_info(conn);
    bool is_unrouted = has_request_line(info) && info->local_uri_raw == NULL;
    if (is_unrouted && worker->feed.serving != NULL) {
        serve_unrouted(worker, conn);
    }
    feed_restart(&worker->feed);
}

static bool has_unknown_method(const struct mg_request_info *info)
{
    if (!has_request_line(info)) {
        return false; // civetweb failed before it checked the method
    }
    for (size_t i = 0; i < sizeof known_methods / sizeof *known_methods; i++) {
        if (strcmp(info->request_method, known_methods[i]) == 0) {
            return false;
        }
    }
    return true;
}

void worker_serve_error(struct http_worker *worker,
                        struct mg_connection *conn,
                        int status)
{
    const struct mg_request_info *info = mg_get_request_info(conn);
    struct call call;
    if (worker->feed.serving == NULL) {
        return; // civetweb is stopping
    }
    call_init(&call, worker, conn);
    if (status == 400 && has_unknown_method(info)) {
        call.request.method = view_of_text(info->request_method);
        call.refusal.status = CS_METHOD; // the front knows which methods it allows
    } else if (status == 400 && has_request_line(info) &&
               parse_is_absolute(info->request_uri)) {
        // civetweb rejects those without a path, with an IPv6 address or with a colon in the path.
        serve_unrouted(worker, conn);
        return;
    } else if (status == 411) {
        (void)refuse(&call.refusal, CS_MALFORMED, "Content-Length is not a number");
    } else if (status == 505) {
        (void)refuse(&call.refusal, CS_MALFORMED,
                     "only HTTP/1.0 and HTTP/1.1 are supported");
    } else {
        (void)refuse(
            &call.refusal, CS_MALFORMED,
            "the request head is malformed, incomplete, too slow or larger than %d bytes "
            "(in a path, write spaces and bytes outside ASCII as %%XX)",
            HTTP_HEAD_BYTES_MAX);
    }
    call.request.refusal = &call.refusal;
    const struct http_reply *reply = run_handler(&call);
    CHECK(reply != NULL);
    (void)send_reply(&call, reply, false);
    call_fini(&call);
    listener_drain(worker->http->listener, release(&call));
}
