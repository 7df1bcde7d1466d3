/*
 * gateway.c - the handler: checks a request's head and its caller, then runs the call on a
 * link of the session, or hands it to a stream.
 */
#include "etcd/gateway/gateway.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/text.h"
#include "etcd/api/failure.h"
#include "etcd/gateway/errors.h"
#include "etcd/gateway/json_call.h"
#include "etcd/gateway/paths.h"
#include "etcd/gateway/stream.h"
#include "net/http/host.h"
#include "protocol/wire/cluster.h"
#include "protocol/wire/password.h"
#include "protocol/wire/traffic.h"

#include <stdlib.h>

enum {
    BODY_BYTES_MAX = 2 * LIMIT_VALUE_BYTES, // base64 adds a third
    STREAM_BODY_BYTES_MAX = 64 * 1024,      // of a stream of requests, which keeps them
    STRANGER_BODY_BYTES_MAX = 4096,
    EXCHANGE_BYTES = 2048, // with its call
    CALL_MS = 15 * 1000,   // without progress; reached only if the engine is stuck
};

struct gateway {
    struct etcd *etcd;
    const struct settings *settings;
    atomic_uint
        unadmitted_count; // of exchanges that wait for the engine without admission
};

struct line {               // a link, and its state
    struct etcd_link *link; // NULL until the first call
    bool may_have_input;
};

struct session {
    struct gateway *gateway;
    int poll;
    void *event_data;
    // A link of their own keeps health checks from waiting behind large responses.
    struct line admitted;
    struct line unadmitted;
};

struct exchange { // one request
    struct session *session;
    const struct http_request *request;
    struct gateway_target target;
    struct etcd_caller caller;
    struct cs_buffer password; // holds its token, if that came as Basic credentials
    struct json_call json_call;
    struct line *line;    // of the JSON call
    uint64_t deadline_ms; // of the current wait; 0: none has begun
    bool is_running;      // the JSON call belongs to the current step
    bool is_unadmitted;   // it counts in gateway.unadmitted_count
    bool is_trusted;      // the node demands no credential, or has accepted this one
    bool is_identifying;  // its call only asks for the user, whose share it needs
    bool is_refused;
    struct refusal refusal;
    struct cs_buffer body;
    struct cs_buffer fields;
    struct http_reply reply;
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
    *gateway = nullptr;
}

/* ---- the session ------------------------------------------------------------------- */

static void *open_session(void *gateway, int poll, void *event_data)
{
    struct session *session = alloc_bytes(sizeof *session);
    *session =
        (struct session){.gateway = gateway, .poll = poll, .event_data = event_data};
    return session;
}

// Takes responses for a limited time, as turning them into JSON is slow. True: more may be left.
static bool receive_some(struct line *line, bool has_event)
{
    line->may_have_input = line->link != nullptr && (line->may_have_input || has_event);
    uint64_t until_us = line->may_have_input ? clock_now_us() + HTTP_TURN_US : 0;
    while (line->may_have_input) {
        line->may_have_input = etcd_link_receive(line->link);
        if (clock_now_us() >= until_us) {
            break;
        }
    }
    return line->may_have_input;
}

static bool advance_session(void *state, bool has_event)
{
    struct session *session = state;
    bool has_more = receive_some(&session->unadmitted, has_event);
    return receive_some(&session->admitted, has_event) || has_more;
}

static void close_session(void *state)
{
    struct session *session = state;
    etcd_link_close(&session->admitted.link);
    etcd_link_close(&session->unadmitted.link);
    free(session);
}

/* ---- a call on a link of the session ------------------------------------------------- */

static void close_call(struct exchange *exchange)
{
    if (exchange->line != nullptr) {
        exchange->line->may_have_input = true; // a cancellation may consume the edge
    }
    json_call_close(&exchange->json_call);
}

static bool open_call(struct exchange *exchange, struct line *line, uint64_t timeout_ms)
{
    const struct session *session = exchange->session;
    struct etcd_caller caller = exchange->caller;
    caller.timeout_ms = timeout_ms;
    if (etcd_is_ending(session->gateway->etcd)) {
        // Later, the outcome would be unknown.
        return refuse(&exchange->refusal, CS_STOPPING, "%s", FAILURE_STOPPED.text);
    }
    if (line->link == nullptr) {
        line->link =
            etcd_link_open(session->gateway->etcd, session->poll, session->event_data);
    }
    if (line->link == nullptr) {
        return refuse(&exchange->refusal, CS_OVERLOADED, "%s", FAILURE_OVERLOADED.text);
    }
    close_call(exchange);
    json_call_open(&exchange->json_call, session->gateway->etcd, line->link,
                   exchange->is_identifying ? &etcd_local_probe : exchange->target.method,
                   &caller);
    exchange->json_call.client = exchange->request->client;
    exchange->line = line;
    exchange->is_running = true;
    return true;
}

// Counts a request that waits without admission. False: too many do so already.
static bool enter_unadmitted(struct exchange *exchange)
{
    struct gateway *gateway = exchange->session->gateway;
    exchange->is_unadmitted = true;
    return atomic_fetch_add(&gateway->unadmitted_count, 1) <
           gateway->settings->http_threads;
}

static void leave_unadmitted(struct exchange *exchange)
{
    http_end_login(exchange->request);
    if (exchange->is_unadmitted) {
        (void)atomic_fetch_sub(&exchange->session->gateway->unadmitted_count, 1);
        exchange->is_unadmitted = false;
    }
}

// Calls without admission stop waiting for the cluster once there are many.
static bool open_unadmitted_call(struct exchange *exchange)
{
    uint64_t timeout_ms = enter_unadmitted(exchange) ? 0 : 1;
    return open_call(exchange, &exchange->session->unadmitted, timeout_ms);
}

static bool has_ended(const struct json_call *json_call)
{
    return json_call->has_ended;
}

static bool has_output(const struct json_call *json_call)
{
    return json_call->has_ended || json_call->is_full;
}

// True once the engine has accepted or refused the credential.
static bool is_judged(const struct json_call *json_call)
{
    return json_call->has_ended || json_call->sink.refusal != nullptr ||
           etcd_call_is_trusted(json_call->call);
}

// True if the client has left, the server stops, or the engine has been silent for CALL_MS.
static bool must_give_up(struct exchange *exchange)
{
    struct json_call *json_call = &exchange->json_call;
    uint64_t now_ms = clock_now_ms();
    bool is_new = exchange->deadline_ms == 0;
    if (is_new || json_call->is_noticed) {
        exchange->deadline_ms = now_ms + CALL_MS;
        json_call->is_noticed = false;
    }
    // The engine has sent its last response before the server stops.
    if (now_ms >= exchange->deadline_ms || atomic_load(exchange->request->is_stopping)) {
        return !receive_some(exchange->line, true) && !json_call->is_noticed;
    }
    return !is_new && json_call->sink.has_left(&json_call->sink);
}

// Advances the call without blocking. False: `is_done` does not hold yet, so call it again.
static bool run_until(struct exchange *exchange,
                      bool (*is_done)(const struct json_call *))
{
    struct json_call *json_call = &exchange->json_call;
    while (!is_done(json_call) && json_call_step(json_call)) {
        json_call->is_noticed = true;
    }
    exchange->line->may_have_input = true; // sending may consume the edge
    if (!is_done(json_call) && must_give_up(exchange)) {
        json_call_fail(json_call, FAILURE_TIMED_OUT.code, FAILURE_TIMED_OUT.text);
    }
    json_call_count(json_call);
    if (!is_done(json_call)) {
        return false;
    }
    exchange->is_trusted = exchange->is_trusted || etcd_call_is_trusted(json_call->call);
    exchange->is_running = false;
    exchange->deadline_ms = 0;
    return true;
}

/* ---- etcd's --cors: the origins whose web pages may call the API from a browser ---- */

static bool is_listed(const struct settings *settings, struct cs_view origin)
{
    struct cs_view rest = view_of_text(settings->as_etcd.cors);
    struct cs_view listed = {};
    bool is_found = false;
    while (!is_found && origin.bytes > 0 && text_take_part(&rest, ',', &listed)) {
        is_found = view_compare(text_trim(listed), origin) == 0;
    }
    return is_found;
}

/* Without that flag, no page of another site may (net/http/host.h). */
static bool is_allowed_origin(const struct settings *settings,
                              const struct host_head *head)
{
    return is_listed(settings, view_of_text("*")) || is_listed(settings, head->origin);
}

/* Appends the header lines that tell a browser so, if any apply. */
static void put_cors_fields(const struct settings *settings,
                            const struct http_request *request,
                            struct cs_buffer *out)
{
    if (settings->as_etcd.cors[0] == '\0') {
        return;
    }
    const struct cs_view any = view_of_text("*");
    const struct cs_view origin =
        is_listed(settings, any) ? any : host_head_of(request).origin;
    if (is_listed(settings, origin)) {
        text_append(out, "Access-Control-Allow-Origin: ");
        buffer_append(out, origin.data, origin.bytes);
        text_append(out, "\r\nAccess-Control-Allow-Methods: GET, POST, OPTIONS\r\n"
                         "Access-Control-Allow-Headers: accept, authorization, "
                         "content-type\r\n");
    }
}

/* ---- the head ---------------------------------------------------------------------- */

// Finds the target, and refuses DNS rebinding and cross-site calls that --cors does not allow.
static bool check_head(struct exchange *exchange)
{
    const struct settings *settings = exchange->session->gateway->settings;
    const struct http_request *request = exchange->request;
    const struct host_head head = host_head_of(request);
    struct refusal *refusal = &exchange->refusal;
    if (request->refusal == nullptr && is_allowed_origin(settings, &head)) {
        return paths_find_target(request, &exchange->target, refusal);
    }
    return request->refusal == nullptr && host_check(&head, settings, refusal) &&
           paths_find_target(request, &exchange->target, refusal) &&
           (exchange->target.page == PAGE_PROBE ||
            host_check_unmarked(&head, settings, refusal)) &&
           (!view_is_text(request->method, "POST") || host_check_origin(&head, refusal));
}

// True if verify() can be spared: the connection is known, and the engine checks the call at once.
static bool is_ordinary(const struct exchange *exchange)
{
    const struct http_request *request = exchange->request;
    return !request->is_stranger && !request->is_crowded && request->has_whole_body &&
           !exchange->target.method->gives_stream && !exchange->target.method->is_lasting;
}

// Checks the credential first, so that a stranger is not admitted, and gets no memory for a body.
static enum http_step verify(struct exchange *exchange)
{
    if (!exchange->is_running && open_unadmitted_call(exchange)) {
        etcd_call_authenticate(exchange->json_call.call);
    }
    if (exchange->is_running && !run_until(exchange, is_judged)) {
        return HTTP_STEP_LATER;
    }
    leave_unadmitted(exchange);
    json_call_maybe_refuse_watch(&exchange->json_call);
    exchange->is_refused = !exchange->is_trusted;
    return exchange->is_refused ? HTTP_STEP_FAILED : HTTP_STEP_DONE;
}

// True while a call waits here for the node to load its data: the engine cannot hold it yet.
// Patroni leaves a node only after a timeout, so its short calls wait at a cut-off node too (N5).
static bool awaits_engine(struct exchange *exchange)
{
    const struct etcd *etcd = exchange->session->gateway->etcd;
    bool must_wait = etcd_is_loading(etcd) ||
                     (etcd_is_cut_off(etcd) && !exchange->target.method->is_lasting &&
                      json_call_is_from_patroni(exchange->request));
    if (must_wait && !exchange->is_unadmitted && enter_unadmitted(exchange)) {
        exchange->deadline_ms = clock_now_ms() + ETCD_TIMEOUT_MS;
    }
    if (must_wait && clock_now_ms() < exchange->deadline_ms &&
        !atomic_load(exchange->request->is_stopping)) {
        return true;
    }
    exchange->deadline_ms = 0;
    leave_unadmitted(exchange);
    return false;
}

static void *begin(void *state, const struct http_request *request)
{
    struct session *session = state;
    struct exchange *exchange = alloc_bytes(sizeof *exchange);
    *exchange = (struct exchange){
        .session = session,
        .request = request,
        .caller = json_call_caller_of(request),
        .is_trusted = settings_security(session->gateway->settings) != SETTINGS_SECURE};
    exchange->is_refused = !check_head(exchange);
    if (exchange->target.page == PAGE_METRICS) {
        // A scraper may send its token as the password of Basic credentials. The name is ignored.
        const struct basic_credentials basic =
            password_read_basic(exchange->caller.token, &exchange->password);
        exchange->caller.token = basic.is_valid ? basic.password : exchange->caller.token;
    }
    return exchange;
}

static bool is_identified(const struct json_call *json_call)
{
    uint64_t user = 0;
    return json_call->has_ended || etcd_call_identify(json_call->call, &user);
}

// The server admits a stream by its user, and so any request while it is crowded. A call of the
// session asks for that. If it fails, the request is anonymous, and meets the error itself. False:
// later.
static bool identify(struct exchange *exchange, uint64_t *out_user)
{
    if (!exchange->is_identifying &&
        exchange->caller.token.bytes + exchange->caller.client_name.bytes > 0) {
        exchange->is_identifying = true;
        (void)open_call(exchange, &exchange->session->admitted, 0);
    }
    if (exchange->is_running && run_until(exchange, is_identified)) {
        (void)etcd_call_identify(exchange->json_call.call, out_user);
    }
    return !exchange->is_running;
}

static enum http_step plan(void *state, struct http_plan *out)
{
    struct exchange *exchange = state;
    const struct etcd_method *method = exchange->target.method;
    if (exchange->is_refused) {
        return HTTP_STEP_FAILED;
    }
    if (exchange->target.page == PAGE_NONE && !exchange->is_running &&
        awaits_engine(exchange)) {
        return HTTP_STEP_LATER;
    }
    out->body_name = "request"; // Patroni sends one even with GET /version
    if (exchange->target.page != PAGE_NONE ||
        (!exchange->is_trusted && method->is_public)) {
        out->is_stranger = true;
        out->body_bytes_max = STRANGER_BODY_BYTES_MAX;
        return HTTP_STEP_DONE;
    }
    out->wait = HTTP_WAITS_BRIEFLY;
    out->body_bytes_max = method->takes_stream ? STREAM_BODY_BYTES_MAX : BODY_BYTES_MAX;
    const enum http_step step =
        exchange->is_trusted || is_ordinary(exchange) ? HTTP_STEP_DONE : verify(exchange);
    if (step != HTTP_STEP_DONE || !exchange->request->is_crowded) {
        return step;
    }
    if (!identify(exchange, &out->user)) {
        return HTTP_STEP_LATER;
    }
    exchange->is_identifying = false;
    return HTTP_STEP_DONE;
}

/* ---- the reply --------------------------------------------------------------------- */

static void put_output(struct exchange *exchange)
{
    exchange->reply = json_call_head(&exchange->json_call);
    exchange->reply.body = view_of_buffer(&exchange->json_call.output);
    exchange->reply.must_close = exchange->json_call.must_close;
    exchange->reply.is_read = exchange->json_call.sink.is_read;
    if (exchange->json_call.announced_bytes > 0) {
        exchange->reply.more_bytes =
            exchange->json_call.announced_bytes - exchange->reply.body.bytes;
    }
}

// Checking a password is slow, so logins have a limit of their own, shared fairly by user name.
static bool begin_login(struct exchange *exchange)
{
    struct json_call *json_call = &exchange->json_call;
    if (!open_call(exchange, &exchange->session->unadmitted, 0)) {
        return false;
    }
    json_call_read_body(json_call, exchange->request->body);
    const Pb__AuthenticateRequest *login = (const void *)json_call->request;
    if (login != nullptr &&
        !http_begin_login(exchange->request, view_of_text(login->name))) {
        (void)limit_count_refusal(RESOURCE_HTTP_LOGINS);
        json_call_fail(json_call, FAILURE_OVERLOADED.code, FAILURE_OVERLOADED.text);
    }
    return true;
}

static bool begin_call(struct exchange *exchange)
{
    if (exchange->target.method->request == &pb__authenticate_request__descriptor) {
        return begin_login(exchange);
    }
    bool is_unadmitted = !exchange->is_trusted && exchange->target.method->is_public;
    if (!(is_unadmitted ? open_unadmitted_call(exchange)
                        : open_call(exchange, &exchange->session->admitted, 0))) {
        return false;
    }
    json_call_read_body(&exchange->json_call, exchange->request->body);
    return true;
}

static enum http_step serve_call(struct exchange *exchange)
{
    if (!exchange->is_running && !begin_call(exchange)) {
        return HTTP_STEP_FAILED;
    }
    if (!run_until(exchange, has_output)) {
        return HTTP_STEP_LATER;
    }
    put_output(exchange);
    return HTTP_STEP_DONE;
}

// A health check that has got no result reports the node as unready.
static void put_probe(struct exchange *exchange)
{
    const struct health_probe *probe = &exchange->target.probe;
    const struct json_call *json_call = &exchange->json_call;
    bool has_result = json_call->has_ended && json_call->code == ETCD_OK;
    uint32_t problems =
        has_result ? json_call->output.data[0] : PROBLEM_UNREADABLE | PROBLEM_UNREADY;
    exchange->reply = probes_reply(probe, problems, &exchange->body);
    if (probe->is_json) {
        etcd_count_health(exchange->session->gateway->etcd,
                          exchange->reply.status == 200);
    }
}

static enum http_step serve_page(struct exchange *exchange)
{
    const struct gateway_target *target = &exchange->target;
    if (target->method != nullptr && !exchange->is_running) {
        if (open_unadmitted_call(exchange)) {
            json_call_read_body(&exchange->json_call, view_of(nullptr, 0));
        } else if (target->page != PAGE_PROBE) {
            return HTTP_STEP_FAILED;
        }
    }
    if (exchange->is_running && !run_until(exchange, has_ended)) {
        return HTTP_STEP_LATER;
    }
    if (target->page == PAGE_PROBE) {
        put_probe(exchange);
    } else if (target->page == PAGE_METRICS) {
        exchange->reply = json_call_metrics_reply(&exchange->json_call);
    } else {
        exchange->reply = (struct http_reply){.status = 200,
                                              .content_fields = GATEWAY_JSON_FIELDS,
                                              .body = view_of_text(PATHS_VERSION)};
    }
    return HTTP_STEP_DONE;
}

// Ends the wait for the engine to name the user, against whose limits a stream counts.
static enum http_step serve(struct exchange *exchange)
{
    const struct etcd_method *method = exchange->target.method;
    if (exchange->target.page != PAGE_NONE) {
        return serve_page(exchange);
    }
    if ((exchange->is_running && !exchange->is_identifying) ||
        !stream_is_needed(method, exchange->request->body)) {
        return serve_call(exchange);
    }
    uint64_t user = 0;
    if (!identify(exchange, &user)) {
        return HTTP_STEP_LATER;
    }
    exchange->reply.stream = stream_open(exchange->session->gateway->etcd, method,
                                         &exchange->caller, exchange->request);
    exchange->reply.stream->user = user;
    put_cors_fields(exchange->session->gateway->settings, exchange->request,
                    stream_fields(exchange->reply.stream));
    return HTTP_STEP_DONE;
}

static void put_refusal(struct exchange *exchange, const struct refusal *refusal)
{
    const struct etcd_method *method = exchange->target.method;
    if (method != nullptr && method->json_path != nullptr &&
        exchange->json_call.began_us == 0) {
        traffic_count_failure(TRAFFIC_UNREAD, refusal->status);
    }
    exchange->fields.bytes = 0;
    if (refusal->allow != nullptr) {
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

static void add_cors(struct exchange *exchange)
{
    struct cs_buffer fields = {};
    put_cors_fields(exchange->session->gateway->settings, exchange->request, &fields);
    if (fields.bytes > 0) {
        buffer_append(&fields, exchange->reply.fields.data, exchange->reply.fields.bytes);
        buffer_fini(&exchange->fields);
        exchange->fields = fields;
        exchange->reply.fields = view_of_buffer(&fields);
    }
}

static const struct http_reply *respond(void *state)
{
    struct exchange *exchange = state;
    enum http_step step = HTTP_STEP_DONE;
    if (exchange->request->refusal != nullptr) {
        put_refusal(exchange, exchange->request->refusal);
    } else if (exchange->is_refused && exchange->json_call.has_ended) {
        put_output(exchange);
    } else {
        step = exchange->is_refused ? HTTP_STEP_FAILED : serve(exchange);
    }
    if (step == HTTP_STEP_LATER) {
        return nullptr;
    }
    if (step == HTTP_STEP_FAILED) {
        put_refusal(exchange, &exchange->refusal);
    }
    leave_unadmitted(exchange);
    add_cors(exchange);
    exchange->reply.is_stranger = !exchange->is_trusted;
    // Its clients may lack the certificate that the API demands, so they keep no place.
    if (exchange->request->is_metrics_port) {
        exchange->reply.must_close = true;
        exchange->reply.is_stranger =
            exchange->reply.body.bytes <= HTTP_STRANGER_BODY_BYTES_MAX;
    }
    return &exchange->reply;
}

// After an error the connection closes, and the client sees that the body is too short.
static enum http_step read_more(void *state, struct cs_view *out_part)
{
    struct exchange *exchange = state;
    if (!exchange->is_running) {
        exchange->is_running = true;
        json_call_clear_output(&exchange->json_call);
    }
    if (!run_until(exchange, has_output)) {
        return HTTP_STEP_LATER;
    }
    *out_part = view_of_buffer(&exchange->json_call.output);
    return exchange->json_call.code == ETCD_OK ? HTTP_STEP_DONE : HTTP_STEP_FAILED;
}

static void finish(void *state)
{
    struct exchange *exchange = state;
    leave_unadmitted(exchange);
    close_call(exchange);
    buffer_fini(&exchange->password);
    buffer_fini(&exchange->body);
    buffer_fini(&exchange->fields);
    free(exchange);
}

const struct http_handler gateway_handler = {
    .exchange_bytes = EXCHANGE_BYTES,
    .open = open_session,
    .advance = advance_session,
    .close = close_session,
    .begin = begin,
    .plan = plan,
    .respond = respond,
    .read_more = read_more,
    .finish = finish,
};
