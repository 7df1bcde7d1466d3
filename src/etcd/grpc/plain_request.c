/*
 * plain_request.c - serves HTTP/2 requests that are not gRPC, such as JSON and health checks. It
 * drives the gateway's handler through the same phases as the HTTP/1.1 server, so both behave
 * alike.
 */
#include "etcd/grpc/plain_request.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "etcd/api/failure.h"
#include "etcd/grpc/node_quotas.h"
#include "etcd/grpc/response.h"
#include "etcd/grpc/stream_limits.h"
#include "net/connection.h"
#include "net/refusal.h"
#include "net/render.h"

#include <stdlib.h>

enum {
    EXCHANGE_BYTES = 3072, // its own state and the handler's
    SIZES_BYTES = 8,       // before a kept field
};

enum phase { PLANNING, READING, ADMITTING, RESPONDING, SENDING_PARTS, STREAMING };

struct plain_request {
    struct http_client client; // must come first
    struct stream *stream;
    enum phase phase;
    uint64_t since_ms; // of the phase
    struct cs_buffer kept;
    struct cs_buffer fields; // struct http_field, which point into `kept`
    struct http_request request;
    bool has_length;
    uint64_t content_bytes;
    bool expects_continue; // and has not got it yet
    bool has_planned;
    struct http_plan plan;
    struct refusal refusal;
    void *state;                // the handler's; NULL once it has finished
    bool is_pooled;             // it counts in QUOTA_POOLED
    bool is_asking;             // it counts in QUOTA_ASKING
    uint64_t more_bytes;        // of the reply
    struct http_stream *source; // in STREAMING
    bool has_head;
};

/* ---- the head ---- */

// Copies a field, because nghttp2's bytes last only for its callback.
void plain_request_keep_field(struct cs_buffer *kept,
                              struct cs_view name,
                              struct cs_view value)
{
    uint8_t *sizes = buffer_extend(kept, SIZES_BYTES);
    store_u32(sizes, (uint32_t)name.bytes);
    store_u32(sizes + 4, (uint32_t)value.bytes);
    buffer_append(kept, name.data, name.bytes);
    buffer_append(kept, value.data, value.bytes);
}

static void take_field(struct plain_request *exchange, struct http_field field)
{
    struct http_request *request = &exchange->request;
    if (view_is_text(field.name, ":method")) {
        request->method = field.value;
        request->is_head = view_is_text(field.value, "HEAD");
    } else if (view_is_text(field.name, ":path")) {
        request->query = field.value;
        (void)text_take_part(&request->query, '?', &request->path);
    } else if (view_is_text(field.name, ":authority")) {
        request->host = field.value;
    } else if (view_is_text(field.name, "content-length")) {
        if (exchange->has_length ||
            !text_parse_u64(field.value, &exchange->content_bytes)) {
            (void)refuse(&exchange->refusal, CS_MALFORMED,
                         "Content-Length must be one number");
        }
        exchange->has_length = true;
    } else if (view_is_text(field.name, "expect")) {
        exchange->expects_continue = text_equals_any_case(field.value, "100-continue");
    } else {
        buffer_append(&exchange->fields, &field, sizeof field);
    }
}

// Builds the request as HTTP/1.1 would have it, where :authority is the field Host.
static void take_fields(struct plain_request *exchange)
{
    struct http_request *request = &exchange->request;
    for (size_t at = 0; at < exchange->kept.bytes;) {
        const uint8_t *sizes = exchange->kept.data + at;
        struct cs_view name = view_of(sizes + SIZES_BYTES, load_u32(sizes));
        struct cs_view value = view_of(name.data + name.bytes, load_u32(sizes + 4));
        take_field(exchange, (struct http_field){name, text_trim(value)});
        at += SIZES_BYTES + name.bytes + value.bytes;
    }
    if (request->host.data != NULL) { // the last Host counts
        take_field(exchange, (struct http_field){view_of_text("host"), request->host});
    }
    request->fields = (const void *)exchange->fields.data;
    request->field_count = exchange->fields.bytes / sizeof(struct http_field);
    if (exchange->stream->fields.bytes > LIMIT_GRPC_HEADER_BYTES) {
        (void)refuse(&exchange->refusal, CS_HEAD_TOO_LARGE,
                     "the header fields are larger than %d bytes",
                     LIMIT_GRPC_HEADER_BYTES);
    }
    request->refusal = exchange->refusal.status != CS_OK ? &exchange->refusal : NULL;
}

static void wake_client(struct http_client *client)
{
    state_wake(((struct plain_request *)client)->stream);
}

// A reset or the end of the connection closes the request at once.
static enum http_presence check_client(struct http_client *client, bool is_long_poll)
{
    (void)client;
    (void)is_long_poll;
    return HTTP_PRESENT;
}

void plain_request_open(struct stream *stream, struct cs_buffer *kept)
{
    const struct grpc_session *session = stream->session;
    struct thread_state *hub = session->hub;
    struct plain_request *exchange = alloc_bytes(sizeof *exchange);
    *exchange = (struct plain_request){
        .client = {.wake = wake_client, .check = check_client, .descriptor = -1},
        .stream = stream,
        .kept = *kept,
        .request = {.address = session->address,
                    .descriptor = session->descriptor,
                    .is_tls = session->is_tls,
                    .client_name = session->client_name,
                    .client = &exchange->client,
                    .is_stopping = &hub->is_stopping}};
    *kept = (struct cs_buffer){0};
    take_fields(exchange);
    stream->exchange = exchange;
    stream->is_json = true;
    stream->request_bytes =
        EXCHANGE_BYTES + exchange->kept.capacity_bytes + exchange->fields.capacity_bytes;
    exchange->state = hub->handler->begin(hub->gateway, &exchange->request);
}

/* ---- turns at the engine ---- */

// Allows a stranger's connection one request at the engine, and all of them half a pool. One
// connection could otherwise ask as much as thousands over HTTP/1.1. False: the request waits.
static bool begin_asking(struct plain_request *exchange)
{
    struct grpc_session *session = exchange->stream->session;
    struct thread_state *hub = session->hub;
    if (session->is_trusted || exchange->is_asking) {
        return true;
    }
    bool fits = hub->totals->taken[QUOTA_ASKING] <= hub->pooled_max / 2;
    if (session->is_asking || !node_quotas_take(hub, QUOTA_ASKING, 1, fits)) {
        return stream_limits_wait(exchange->stream);
    }
    exchange->is_asking = session->is_asking = true;
    return true;
}

// Returns the request's place in the pool or among the strangers, so that a waiting one can run.
static void end_turn(struct plain_request *exchange)
{
    struct grpc_session *session = exchange->stream->session;
    struct thread_state *hub = session->hub;
    node_quotas_release(hub, QUOTA_ASKING, exchange->is_asking ? 1 : 0);
    node_quotas_release(hub, QUOTA_POOLED, exchange->is_pooled ? 1 : 0);
    session->is_asking = session->is_asking && !exchange->is_asking;
    exchange->is_asking = exchange->is_pooled = false;
}

/* ---- the request; each step returns whether the next one may follow at once ---- */

static bool enter(struct plain_request *exchange, enum phase phase)
{
    exchange->phase = phase;
    exchange->since_ms = exchange->stream->session->hub->now_ms;
    return true;
}

static uint64_t count_waited_ms(const struct plain_request *exchange)
{
    return exchange->stream->session->hub->now_ms - exchange->since_ms;
}

// The error invites a retry if the client may have renewed its certificate.
static bool refuse_distrusted(struct plain_request *exchange)
{
    return refuse(
        &exchange->refusal,
        exchange->stream->session->may_reconnect ? CS_TIMED_OUT : CS_UNAUTHORIZED,
        "the client certificate is no longer valid. Connect again with a new one");
}

// Lets the handler verify the caller, and choose the pool and the limit of the body.
static bool plan(struct plain_request *exchange)
{
    struct grpc_session *session = exchange->stream->session;
    if (!begin_asking(exchange)) {
        return false;
    }
    if (!exchange->has_planned) { // a step that is repeated must see the same request
        exchange->has_planned = true;
        exchange->request.is_stranger = !session->is_trusted;
        exchange->request.has_whole_body = exchange->stream->has_input_ended;
    }
    enum http_step step = session->hub->handler->plan(exchange->state, &exchange->plan);
    if (step == HTTP_STEP_LATER) {
        return false;
    }
    end_turn(exchange);
    if (step == HTTP_STEP_DONE && !exchange->plan.is_stranger) {
        stream_limits_trust(session);
    }
    return enter(exchange, step == HTTP_STEP_DONE ? READING : RESPONDING);
}

static bool check_size(struct plain_request *exchange)
{
    const struct stream *stream = exchange->stream;
    uint64_t bytes = stream->input.bytes;
    if (bytes > exchange->plan.body_bytes_max ||
        exchange->content_bytes > exchange->plan.body_bytes_max) {
        return refuse(&exchange->refusal, CS_TOO_LARGE,
                      "the request is larger than the limit of %llu bytes",
                      (unsigned long long)exchange->plan.body_bytes_max);
    }
    return !exchange->has_length || bytes == exchange->content_bytes ||
           (bytes < exchange->content_bytes && !stream->has_input_ended) ||
           refuse(&exchange->refusal, CS_MALFORMED,
                  "the size of the body differs from its Content-Length");
}

// Refuses a body that is too slow. A body may be waiting behind others, so it pauses only while its
// connection brings no data.
static bool check_time(struct plain_request *exchange)
{
    const struct grpc_session *session = exchange->stream->session;
    uint64_t waited_ms = count_waited_ms(exchange);
    if (waited_ms >= LIMIT_GRPC_REQUEST_MS) {
        return refuse(&exchange->refusal, CS_MALFORMED,
                      "the body did not arrive within %d ms", LIMIT_GRPC_REQUEST_MS);
    }
    return waited_ms < CONNECTION_READ_PAUSE_MS ||
           session->hub->now_ms - session->received_ms < CONNECTION_READ_PAUSE_MS ||
           refuse(&exchange->refusal, CS_MALFORMED,
                  "the body is incomplete: nothing arrived for %d ms",
                  CONNECTION_READ_PAUSE_MS);
}

// Opens the window for a large body only once its memory is reserved.
static bool read_body(struct plain_request *exchange)
{
    struct stream *stream = exchange->stream;
    if (!check_size(exchange)) {
        return false;
    }
    if (stream->has_input_ended) {
        exchange->request.body = view_of_buffer(&stream->input);
        return enter(exchange, ADMITTING);
    }
    // Without a length, one byte beyond the limit shows that the body is too large.
    size_t bytes = (size_t)(exchange->has_length ? exchange->content_bytes
                            : stream->input.bytes < STREAM_WINDOW_BYTES
                                ? stream->input.bytes + 1
                                : exchange->plan.body_bytes_max + 1);
    enum granting grant = bytes > STREAM_WINDOW_BYTES && stream->reserved_bytes == 0
                              ? stream_limits_reserve(stream, bytes)
                              : GRANT_GIVEN;
    if (grant == GRANT_REFUSED) {
        return refuse(&exchange->refusal, CS_OVERLOADED, "%s", FAILURE_OVERLOADED.text);
    }
    if (grant == GRANT_LATER) { // the client is not to blame for this time
        (void)enter(exchange, READING);
        return false;
    }
    stream_limits_window(stream, stream->input.bytes, bytes);
    if (check_time(exchange) && exchange->expects_continue) {
        exchange->expects_continue = false;
        response_continue(stream);
    }
    return false;
}

// Takes a place in the pool of all threads. It first waits for a client that is behind in reading.
static bool admit(struct plain_request *exchange)
{
    struct stream *stream = exchange->stream;
    struct thread_state *hub = stream->session->hub;
    if (stream->session->unsent_bytes > LIMIT_GRPC_UNSENT_BYTES) {
        (void)enter(exchange, ADMITTING);
        return stream_limits_wait(stream);
    }
    if (exchange->plan.pool == HTTP_POOL_NONE) {
        return begin_asking(exchange) && enter(exchange, RESPONDING);
    }
    if (node_quotas_take(hub, QUOTA_POOLED, 1,
                         hub->totals->taken[QUOTA_POOLED] < hub->pooled_max)) {
        exchange->is_pooled = true;
        return enter(exchange, RESPONDING);
    }
    if (count_waited_ms(exchange) < LIMIT_HTTP_QUEUE_MS) {
        return stream_limits_wait(stream);
    }
    (void)limit_count_refusal(RESOURCE_HTTP_REQUESTS);
    return refuse(&exchange->refusal, CS_OVERLOADED,
                  "this node is already serving as many requests as server/http/threads "
                  "allows: try again, use another node, or raise that setting");
}

// The steps before the request runs. A refusal skips the remaining ones.
static bool prepare(struct plain_request *exchange)
{
    const struct grpc_session *session = exchange->stream->session;
    bool goes_on = false;
    if (session->is_distrusted) {
        (void)refuse_distrusted(exchange);
    } else if (atomic_load(&session->hub->is_stopping)) {
        (void)refuse(&exchange->refusal, CS_STOPPING, "%s", FAILURE_STOPPED.text);
    } else if (exchange->phase == PLANNING) {
        goes_on = plan(exchange);
    } else {
        goes_on = exchange->phase == READING ? read_body(exchange) : admit(exchange);
    }
    if (exchange->refusal.status == CS_OK) {
        return goes_on;
    }
    exchange->request.refusal = &exchange->refusal;
    return enter(exchange, RESPONDING);
}

/* ---- the reply ---- */

// Renders the head as HTTP/1.1, which response.c translates, so both versions have the same fields.
static void put_reply(struct plain_request *exchange, const struct http_reply *reply)
{
    struct stream *stream = exchange->stream;
    const struct render_options options = {.now_s = clock_wall_s(), .is_head = true};
    render_reply(&stream->message, reply, &options);
    exchange->has_head = true;
    stream->sink.is_read = reply->is_read;
    if (!exchange->request.is_head) {
        buffer_append(&stream->output, reply->body.data, reply->body.bytes);
        exchange->more_bytes = reply->more_bytes;
    }
}

// Frees all that the request holds. A reply that streams for hours does so early; twice is safe.
static void finish(struct plain_request *exchange)
{
    struct stream *stream = exchange->stream;
    if (exchange->state != NULL) {
        stream->session->hub->handler->finish(exchange->state);
        exchange->state = NULL;
    }
    end_turn(exchange);
    stream_limits_release(stream);
    buffer_fini(&exchange->kept);
    buffer_fini(&exchange->fields);
    buffer_fini(&stream->input);
    stream->is_input_closed = true;
    stream->request_bytes = 0;
}

static void wake_stream(void *stream)
{
    state_wake(stream);
}

// Begins a reply that streams, such as a watch. Beyond its caller's share, it becomes a refusal.
static bool open_source(struct plain_request *exchange, struct http_stream *source)
{
    struct stream *stream = exchange->stream;
    stream->is_lasting = true;
    if (!stream_limits_open_end(stream, source->user,
                                sizeof *exchange + sizeof *stream + source->bytes,
                                &exchange->refusal)) {
        source->destroy(source);
        exchange->request.refusal = &exchange->refusal;
        return true;
    }
    finish(exchange);
    exchange->source = source;
    mux_stream_open(&source->lane, &stream->session->hub->trunk, wake_stream, stream);
    return enter(exchange, STREAMING);
}

// A login that waits for its password check has its own limit, and gives up its place.
static bool respond(struct plain_request *exchange)
{
    struct stream *stream = exchange->stream;
    const struct http_reply *reply =
        stream->session->hub->handler->respond(exchange->state);
    if (reply == NULL) {
        if (exchange->client.login.amount > 0) {
            end_turn(exchange);
        }
        return false;
    }
    if (!reply->is_stranger) {
        stream_limits_trust(stream->session);
    }
    if (reply->stream != NULL) {
        return open_source(exchange, reply->stream);
    }
    put_reply(exchange, reply);
    end_turn(exchange); // a slow reader holds back no other request
    stream->is_in_parts = exchange->more_bytes > 0;
    stream->owed_bytes =
        stream->is_in_parts ? stream->output.bytes + exchange->more_bytes : 0;
    stream->has_ended = !stream->is_in_parts;
    return enter(exchange, SENDING_PARTS);
}

// The status is already sent, so only a reset can tell the client of a failure.
static bool send_part(struct plain_request *exchange)
{
    struct stream *stream = exchange->stream;
    const struct grpc_session *session = stream->session;
    struct cs_view part = {0};
    if (response_is_full(stream) && !session->is_distrusted) {
        return false;
    }
    enum http_step step = session->is_distrusted
                              ? HTTP_STEP_FAILED
                              : session->hub->handler->read_more(exchange->state, &part);
    if (step == HTTP_STEP_LATER) {
        return false;
    }
    if (step == HTTP_STEP_FAILED || part.bytes == 0 ||
        part.bytes > exchange->more_bytes) {
        response_reset(stream, NGHTTP2_INTERNAL_ERROR);
        return false;
    }
    buffer_append(stream->sink.extend(&stream->sink), part.data, part.bytes);
    exchange->more_bytes -= part.bytes;
    stream->has_ended = exchange->more_bytes == 0;
    return true;
}

// Takes the next part of a streamed reply once the last one is sent. Some clients parse each piece
// of the body by itself, so a frame never has two parts.
static bool read_source(struct plain_request *exchange)
{
    struct stream *stream = exchange->stream;
    struct http_stream *source = exchange->source;
    if (stream->session->is_distrusted && exchange->refusal.status == CS_OK) {
        (void)refuse_distrusted(exchange);
        source->refuse(source, &exchange->refusal);
    }
    if (!exchange->has_head) {
        const struct http_reply *reply = source->begin(source, count_waited_ms(exchange));
        if (reply != NULL) {
            put_reply(exchange, reply);
            stream->has_ended = reply->stream == NULL;
        }
        return reply != NULL;
    }
    enum http_flow flow =
        stream->output.bytes > 0 ? HTTP_FLOW_IDLE : source->read(source, &stream->output);
    stream->has_ended =
        flow == HTTP_FLOW_END || atomic_load(&stream->session->hub->is_stopping);
    stream->awaits_output = stream->output.bytes > 0;
    if (flow == HTTP_FLOW_MORE && !stream->awaits_output) {
        state_wake(stream);
    }
    return false;
}

void plain_request_advance(struct stream *stream)
{
    struct plain_request *exchange = stream->exchange;
    bool goes_on = true;
    while (goes_on && !stream->has_ended) {
        goes_on = exchange->phase < RESPONDING       ? prepare(exchange)
                  : exchange->phase == RESPONDING    ? respond(exchange)
                  : exchange->phase == SENDING_PARTS ? send_part(exchange)
                                                     : read_source(exchange);
    }
}

// An established stream is woken by its events, so idle watches need not be polled.
bool plain_request_needs_ticks(const struct stream *stream)
{
    const struct plain_request *exchange = stream->exchange;
    return exchange->source == NULL || !exchange->has_head ||
           !exchange->source->lane.has_sent;
}

void plain_request_close(struct stream *stream)
{
    struct plain_request *exchange = stream->exchange;
    finish(exchange);
    if (exchange->source != NULL) {
        exchange->source->destroy(exchange->source);
    }
    stream->exchange = NULL;
    free(exchange);
}
