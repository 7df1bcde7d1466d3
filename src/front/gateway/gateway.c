/*
 * gateway.c - the handler: checks a request's head and its caller, then runs the call on the
 * worker's link, or hands it to a stream.
 */
#include "front/gateway/gateway.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/text.h"
#include "front/etcd/failure.h"
#include "front/gateway/errors.h"
#include "front/gateway/paths.h"
#include "front/gateway/relay.h"
#include "front/gateway/stream.h"
#include "net/host.h"
#include "proto/json.h"

#include <poll.h>
#include <stdlib.h>

enum {
    BODY_BYTES_MAX = 2 * LIMIT_VALUE_BYTES, // base64 adds a third
    STREAM_BODY_BYTES_MAX = 64 * 1024,      // of a stream of requests, which keeps them
    STRANGER_BODY_BYTES_MAX = 4096,
    CALL_MS = 15 * 1000, // without progress; reached only if the engine is stuck
    LOADING_MS = 20,     // how often a worker checks whether the node has loaded its data
    SLICE_MS = 250, // how often a worker checks whether the server or its client has gone
};

struct gateway {
    struct etcd *etcd;
    const struct settings *settings;
    atomic_uint unpooled_count; // of workers that wait for the engine outside a pool
};

struct exchange { // one request
    const struct http_request *request;
    struct target target;
    struct etcd_caller caller;
    struct relay relay;
    bool (*has_left)(struct relay *relay); // the client; NULL: the call does not ask
    bool is_abandoned;                     // by the client
    bool is_unpooled;
    bool is_trusted; // the node demands no credential, or has accepted this one
    bool is_refused;
    struct refusal refusal;
    struct cs_buffer body;
    struct cs_buffer fields;
    struct http_reply reply;
};

struct worker {
    struct gateway *gateway;
    struct etcd_link *link; // NULL until the first call
    struct exchange exchange;
};

struct gateway *gateway_new(struct etcd *etcd, const struct settings *settings)
{
    struct gateway *gateway = alloc_bytes(sizeof *gateway);
    *gateway = (struct gateway){.etcd = etcd, .settings = settings};
    return gateway;
}

void gateway_destroy(struct gateway **gateway)
{
    free(*gateway);
    *gateway = NULL;
}

static void *open_worker(void *gateway)
{
    struct worker *worker = alloc_zeroed(1, sizeof *worker);
    worker->gateway = gateway;
    return worker;
}

static void close_worker(void *state)
{
    struct worker *worker = state;
    if (worker->link != NULL) {
        etcd_link_close(&worker->link);
    }
    free(worker);
}

/* ---- a call on the worker's link ----------------------------------------------------- */

static bool refuse_link(struct exchange *exchange)
{
    return refuse(&exchange->refusal, CS_OVERLOADED, "%s", FAILURE_OVERLOADED.text);
}

static bool open_call(struct worker *worker, uint64_t timeout_ms)
{
    struct exchange *exchange = &worker->exchange;
    struct etcd_caller caller = exchange->caller;
    caller.timeout_ms = timeout_ms;
    if (etcd_is_ending(worker->gateway->etcd)) { // later, the outcome would be unknown
        return refuse(&exchange->refusal, CS_STOPPING, "%s", FAILURE_STOPPED.text);
    }
    if (worker->link == NULL) {
        worker->link = etcd_link_open(worker->gateway->etcd, NULL);
    }
    if (worker->link == NULL) {
        return refuse_link(exchange);
    }
    relay_close(&exchange->relay);
    relay_open(&exchange->relay, worker->link, exchange->target.method, &caller);
    exchange->relay.client = exchange->request->client;
    return true;
}

// Calls in no pool stop waiting for the cluster before they occupy all workers.
static bool open_unpooled_call(struct worker *worker)
{
    struct gateway *gateway = worker->gateway;
    uint32_t count = atomic_fetch_add(&gateway->unpooled_count, 1);
    worker->exchange.is_unpooled = true;
    return open_call(worker, count < gateway->settings->http_threads ? 0 : 1);
}

static void leave_unpooled(struct worker *worker)
{
    if (worker->exchange.is_unpooled) {
        (void)atomic_fetch_sub(&worker->gateway->unpooled_count, 1);
        worker->exchange.is_unpooled = false;
    }
}

static bool has_ended(const struct relay *relay)
{
    return relay->has_ended;
}

static bool has_output(const struct relay *relay)
{
    return relay->has_ended || relay->is_full;
}

static bool is_judged(const struct relay *relay)
{
    return relay->has_ended || etcd_call_is_trusted(relay->call);
}

static bool has_left_before_reply(struct relay *relay)
{
    return relay->sink.has_left(&relay->sink);
}

// A closed socket has answered the head with a reset. A probe would become a part of the body.
static bool has_left_during_reply(struct relay *relay)
{
    struct pollfd reset = {.fd = http_client_watch(relay->client, false)};
    return poll(&reset, 1, 0) > 0;
}

static void run_until(struct exchange *exchange, bool (*is_done)(const struct relay *))
{
    struct relay *relay = &exchange->relay;
    struct pollfd polled = {.fd = etcd_link_descriptor(relay->link), .events = POLLIN};
    uint64_t deadline_ms = 0;
    uint64_t checked_ms = clock_now_ms();
    while (!is_done(relay)) {
        uint64_t now_ms = clock_now_ms();
        if (exchange->has_left != NULL && now_ms - checked_ms >= SLICE_MS) {
            checked_ms = now_ms;
            exchange->is_abandoned = exchange->has_left(relay);
        }
        // Read first: the engine has sent its last response before this is set.
        bool is_stopping = atomic_load(exchange->request->is_stopping);
        if (!exchange->is_abandoned && relay_advance(relay)) {
            deadline_ms = 0;
            continue;
        }
        deadline_ms = deadline_ms != 0 ? deadline_ms : now_ms + CALL_MS;
        if (now_ms >= deadline_ms || is_stopping || exchange->is_abandoned) {
            relay_fail(relay, FAILURE_TIMED_OUT.code, FAILURE_TIMED_OUT.text);
        } else {
            (void)poll(&polled, 1, SLICE_MS);
        }
    }
    relay_count(relay);
    exchange->is_trusted = exchange->is_trusted || etcd_call_is_trusted(relay->call);
}

/* ---- the head ---------------------------------------------------------------------- */

// etcd's gateway passes on Authorization, and any field behind the prefix Grpc-Metadata-.
static struct etcd_caller caller_of(const struct http_request *request)
{
    struct etcd_caller caller = {.client_name = request->client_name,
                                 .address = request->address,
                                 .is_tls = request->is_tls};
    for (size_t i = 0; i < request->field_count; i++) {
        struct cs_view name = request->fields[i].name;
        struct cs_view value = request->fields[i].value;
        if (text_equals_any_case(name, "Authorization") ||
            text_equals_any_case(name, "Grpc-Metadata-Authorization") ||
            text_equals_any_case(name, "Grpc-Metadata-Token")) {
            caller.token = value;
        } else if (text_equals_any_case(name, "Grpc-Metadata-Hasleader")) {
            caller.needs_leader = view_is_text(value, "true");
        }
    }
    return caller;
}

static bool check_head(struct worker *worker)
{
    struct exchange *exchange = &worker->exchange;
    const struct http_request *request = exchange->request;
    const struct host_head head = host_head_of(request);
    struct refusal *refusal = &exchange->refusal;
    return request->refusal == NULL &&
           host_check(&head, worker->gateway->settings->http_names, refusal) &&
           paths_find_target(request, &exchange->target, refusal) &&
           (exchange->target.page != NULL || host_check_origin(&head, refusal));
}

// True if the call goes straight to the engine, and follows one of a known caller.
static bool is_ordinary(const struct exchange *exchange)
{
    const struct http_request *request = exchange->request;
    return !request->is_stranger && request->has_whole_body &&
           !exchange->target.method->gives_stream && !exchange->target.method->is_lasting;
}

// Precedes admission and the body. If it fails, the relay or the refusal has the error.
static bool verify(struct worker *worker)
{
    struct exchange *exchange = &worker->exchange;
    if (open_unpooled_call(worker)) {
        etcd_call_authenticate(exchange->relay.call);
        run_until(exchange, is_judged);
    }
    leave_unpooled(worker);
    return exchange->is_trusted;
}

// The engine cannot hold a call before it runs. This wait is in no pool either.
static void await_engine(struct worker *worker)
{
    struct gateway *gateway = worker->gateway;
    if (!etcd_is_loading(gateway->etcd)) {
        return;
    }
    uint64_t deadline_ms = clock_now_ms() + ETCD_TIMEOUT_MS;
    uint32_t count = atomic_fetch_add(&gateway->unpooled_count, 1);
    while (count < gateway->settings->http_threads && etcd_is_loading(gateway->etcd) &&
           clock_now_ms() < deadline_ms &&
           !atomic_load(worker->exchange.request->is_stopping)) {
        (void)poll(NULL, 0, LOADING_MS);
    }
    (void)atomic_fetch_sub(&gateway->unpooled_count, 1);
}

static bool plan(void *state, const struct http_request *request, struct http_plan *out)
{
    struct worker *worker = state;
    struct exchange *exchange = &worker->exchange;
    *exchange = (struct exchange){
        .request = request,
        .caller = caller_of(request),
        .is_trusted = settings_security(worker->gateway->settings) != SETTINGS_SECURE};
    if (!check_head(worker)) {
        exchange->is_refused = true;
        return false;
    }
    const struct etcd_method *method = exchange->target.method;
    if (exchange->target.page == NULL) {
        await_engine(worker);
    }
    out->body_name = "request"; // Patroni sends one even with GET /version
    if (exchange->target.page != NULL || (!exchange->is_trusted && method->is_public)) {
        out->is_stranger = true;
        out->body_bytes_max = STRANGER_BODY_BYTES_MAX;
        return true;
    }
    out->pool = HTTP_POOL_REGULAR;
    out->body_bytes_max = method->takes_stream ? STREAM_BODY_BYTES_MAX : BODY_BYTES_MAX;
    exchange->is_refused =
        !exchange->is_trusted && !is_ordinary(exchange) && !verify(worker);
    return !exchange->is_refused;
}

/* ---- the reply --------------------------------------------------------------------- */

static void put_output(struct exchange *exchange)
{
    exchange->reply = relay_head(&exchange->relay);
    exchange->reply.body = view_of_buffer(&exchange->relay.output);
    if (exchange->relay.announced_bytes > 0) {
        exchange->reply.more_bytes =
            exchange->relay.announced_bytes - exchange->reply.body.bytes;
    }
}

// A link keeps the engine's last response until it is read again, and the client may be slow.
static void release_response(struct worker *worker)
{
    if (worker->exchange.relay.has_ended) {
        (void)etcd_link_receive(worker->link);
    }
}

static bool serve_call(struct worker *worker)
{
    struct exchange *exchange = &worker->exchange;
    bool is_unpooled = !exchange->is_trusted && exchange->target.method->is_public;
    if (!(is_unpooled ? open_unpooled_call(worker) : open_call(worker, 0))) {
        return false;
    }
    relay_read_body(&exchange->relay, exchange->request->body);
    exchange->has_left = has_left_before_reply;
    run_until(exchange, has_output);
    release_response(worker);
    put_output(exchange);
    return true;
}

static void serve_stream(struct worker *worker)
{
    struct exchange *exchange = &worker->exchange;
    exchange->reply.stream = stream_open(worker->gateway->etcd, exchange->target.method,
                                         &exchange->caller, exchange->request);
}

static bool is_serving(struct worker *worker)
{
    struct relay *relay = &worker->exchange.relay;
    if (!open_unpooled_call(worker)) {
        return false;
    }
    relay_read_body(relay, view_of(NULL, 0));
    run_until(&worker->exchange, has_ended);
    return view_is_text(view_of_buffer(&relay->output), "{\"status\":\"SERVING\"}");
}

static void serve_page(struct worker *worker)
{
    struct exchange *exchange = &worker->exchange;
    const struct page *page = exchange->target.page;
    bool is_ready = exchange->target.method == NULL || is_serving(worker);
    exchange->reply = (struct http_reply){
        .status = is_ready ? 200 : 503,
        .content_fields = page->content_fields,
        .body = view_of_text(is_ready ? page->body : page->body_if_unready)};
}

// A single renewal is an ordinary request, whose connection can be used again.
static bool needs_stream(const struct etcd_method *method, struct cs_view body)
{
    if (method->is_lasting || !method->takes_stream || body.bytes == 0) {
        return method->is_lasting;
    }
    size_t first_bytes = json_first_bytes(body);
    return json_has_message(view_of(body.data + first_bytes, body.bytes - first_bytes));
}

static bool serve(struct worker *worker)
{
    struct exchange *exchange = &worker->exchange;
    if (exchange->target.page != NULL) {
        serve_page(worker);
        return true;
    }
    if (needs_stream(exchange->target.method, exchange->request->body)) {
        serve_stream(worker);
        return true;
    }
    return serve_call(worker);
}

static void put_refusal(struct exchange *exchange, const struct refusal *refusal)
{
    if (refusal->allow != NULL) {
        text_append(&exchange->fields, "Allow: ");
        text_append(&exchange->fields, refusal->allow);
        text_append(&exchange->fields, "\r\n");
    }
    errors_put(&exchange->body, errors_code_of(refusal), refusal_detail(refusal));
    exchange->reply = (struct http_reply){.status = status_http(refusal->status),
                                          .content_fields = GATEWAY_JSON_FIELDS,
                                          .fields = view_of_buffer(&exchange->fields),
                                          .body = view_of_buffer(&exchange->body),
                                          .must_close = refusal->must_close};
}

static const struct http_reply *respond(void *state)
{
    struct worker *worker = state;
    struct exchange *exchange = &worker->exchange;
    if (exchange->request->refusal != NULL) {
        put_refusal(exchange, exchange->request->refusal);
    } else if (exchange->is_refused && exchange->relay.has_ended) {
        put_output(exchange);
    } else if (exchange->is_refused || !serve(worker)) {
        put_refusal(exchange, &exchange->refusal);
    }
    leave_unpooled(worker);
    exchange->reply.is_stranger = !exchange->is_trusted;
    return &exchange->reply;
}

// After an error the connection closes, and the client sees that the body is too short.
static bool read_more(void *state, struct cs_view *out_part)
{
    struct exchange *exchange = &((struct worker *)state)->exchange;
    exchange->relay.output.bytes = 0;
    exchange->relay.is_full = false;
    exchange->has_left = has_left_during_reply;
    run_until(exchange, has_output);
    release_response(state);
    *out_part = view_of_buffer(&exchange->relay.output);
    return exchange->relay.code == ETCD_OK;
}

static void finish(void *state)
{
    struct worker *worker = state;
    struct exchange *exchange = &worker->exchange;
    bool is_cut_off = exchange->is_abandoned ||
                      (exchange->relay.announced_bytes > 0 && !exchange->relay.has_ended);
    relay_close(&exchange->relay);
    // The pages that are on their way would stay in the link until the worker's next call.
    if (is_cut_off && worker->link != NULL) {
        etcd_link_close(&worker->link);
    }
    buffer_fini(&exchange->body);
    buffer_fini(&exchange->fields);
}

const struct http_handler gateway_handler = {
    .open = open_worker,
    .close = close_worker,
    .plan = plan,
    .respond = respond,
    .read_more = read_more,
    .finish = finish,
};
