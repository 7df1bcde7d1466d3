/*
 * plain_request.c - serves HTTP/2 requests that are not gRPC, such as JSON and health checks. It
 * drives a front's handler through the same phases as the HTTP/1.1 server, so both behave alike.
 */
#include "etcd/grpc/plain_request.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "etcd/api/failure.h"
#include "etcd/grpc/node_quotas.h"
#include "etcd/grpc/response.h"
#include "etcd/grpc/stream_limits.h"
#include "net/http/connection.h"
#include "net/http/refusal.h"
#include "net/http/render.h"

#include <stdlib.h>

enum { SIZES_BYTES = 8 }; // before a kept field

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
    const struct http_session *front;
    void *state;                // the handler's; NULL once it has finished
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

static void take_field(struct plain_request *plain, struct http_field field)
{
    struct http_request *request = &plain->request;
    if (view_is_text(field.name, ":method")) {
        request->method = field.value;
        request->is_head = view_is_text(field.value, "HEAD");
    } else if (view_is_text(field.name, ":path")) {
        request->query = field.value;
        (void)text_take_part(&request->query, '?', &request->path);
    } else if (view_is_text(field.name, ":authority")) {
        request->host = field.value;
    } else if (view_is_text(field.name, "content-length")) {
        if (plain->has_length || !text_parse_u64(field.value, &plain->content_bytes)) {
            (void)refuse(&plain->refusal, CS_MALFORMED,
                         "Content-Length must be one number");
        }
        plain->has_length = true;
    } else if (view_is_text(field.name, "expect")) {
        plain->expects_continue = text_equals_any_case(field.value, "100-continue");
    } else {
        buffer_append(&plain->fields, &field, sizeof field);
    }
}

// Builds the request as HTTP/1.1 would have it, where :authority is the field Host.
static void take_fields(struct plain_request *plain)
{
    struct http_request *request = &plain->request;
    for (size_t at = 0; at < plain->kept.bytes;) {
        const uint8_t *sizes = plain->kept.data + at;
        struct cs_view name = view_of(sizes + SIZES_BYTES, load_u32(sizes));
        struct cs_view value = view_of(name.data + name.bytes, load_u32(sizes + 4));
        take_field(plain, (struct http_field){name, text_trim(value)});
        at += SIZES_BYTES + name.bytes + value.bytes;
    }
    if (request->host.data != nullptr) { // the last Host counts
        take_field(plain, (struct http_field){view_of_text("host"), request->host});
    }
    request->fields = (const void *)plain->fields.data;
    request->field_count = plain->fields.bytes / sizeof(struct http_field);
    if (plain->stream->fields.bytes > LIMIT_GRPC_HEADER_BYTES) {
        (void)refuse(&plain->refusal, CS_HEAD_TOO_LARGE,
                     "the header fields are larger than %d bytes",
                     LIMIT_GRPC_HEADER_BYTES);
    }
    request->refusal = plain->refusal.status != CS_OK ? &plain->refusal : nullptr;
}

static void wake_client(struct http_client *client)
{
    state_wake(((struct plain_request *)client)->stream);
}

// A reset or the end of the connection closes the request at once.
static enum http_presence check_client(struct http_client *client, bool is_long_poll)
{
    (void)is_long_poll;
    return ((struct plain_request *)client)->request.cancellation != nullptr
               ? HTTP_GONE
               : HTTP_PRESENT;
}

void plain_request_open(struct stream *stream, struct cs_buffer *kept)
{
    const struct grpc_session *session = stream->session;
    struct thread_state *thread = session->thread_state;
    struct plain_request *plain = alloc_bytes(sizeof *plain);
    *plain = (struct plain_request){
        .client = {.wake = wake_client, .check = check_client, .descriptor = -1},
        .stream = stream,
        .kept = *kept,
        .request = {.address = session->address,
                    .descriptor = session->descriptor,
                    .is_tls = session->is_tls,
                    .is_etcd_port = true,
                    .client_name = session->client_name,
                    .client = &plain->client,
                    .is_stopping = &thread->is_stopping}};
    *kept = (struct cs_buffer){};
    take_fields(plain);
    stream->plain = plain;
    stream->is_json = true;
    plain->front = http_sessions_choose(&thread->sessions, &plain->request);
    stream->request_bytes = sizeof *plain + plain->front->handler->exchange_bytes +
                            plain->kept.capacity_bytes + plain->fields.capacity_bytes;
    plain->state = plain->front->handler->begin(plain->front->state, &plain->request);
}

/* ---- turns at the engine ---- */

// Allows a stranger's connection one request at the engine, and all of them a few. One
// connection could otherwise ask as much as thousands over HTTP/1.1. False: the request waits.
static bool begin_asking(struct plain_request *plain)
{
    struct grpc_session *session = plain->stream->session;
    struct thread_state *thread = session->thread_state;
    if (session->is_trusted || plain->is_asking) {
        return true;
    }
    bool fits = thread->quotas->taken[QUOTA_ASKING] <= thread->asking_max;
    if (session->is_asking || !node_quotas_take(thread, QUOTA_ASKING, 1, fits)) {
        return stream_limits_wait(plain->stream);
    }
    plain->is_asking = session->is_asking = true;
    return true;
}

// Returns the request's place among the strangers, so that a waiting one can run.
static void end_turn(struct plain_request *plain)
{
    struct grpc_session *session = plain->stream->session;
    struct thread_state *thread = session->thread_state;
    node_quotas_release(thread, QUOTA_ASKING, plain->is_asking ? 1 : 0);
    session->is_asking = session->is_asking && !plain->is_asking;
    plain->is_asking = false;
}

/* ---- the request; each step returns whether the next one may follow at once ---- */

static bool enter(struct plain_request *plain, enum phase phase)
{
    plain->phase = phase;
    plain->since_ms = plain->stream->session->thread_state->now_ms;
    return true;
}

static uint64_t count_waited_ms(const struct plain_request *plain)
{
    return plain->stream->session->thread_state->now_ms - plain->since_ms;
}

// The error invites a retry if the client may have renewed its certificate.
static bool refuse_distrusted(struct plain_request *plain)
{
    return refuse(
        &plain->refusal,
        plain->stream->session->may_reconnect ? CS_TIMED_OUT : CS_UNAUTHORIZED,
        "the client certificate is no longer valid. Connect again with a new one");
}

// Lets the handler verify the caller, and choose the admission and the limit of the body.
static bool plan(struct plain_request *plain)
{
    struct grpc_session *session = plain->stream->session;
    if (!begin_asking(plain)) {
        return false;
    }
    if (!plain->has_planned) { // a step that is repeated must see the same request
        plain->has_planned = true;
        plain->request.is_stranger = !session->is_trusted;
        plain->request.has_whole_body = plain->stream->has_input_ended;
    }
    enum http_step step = plain->front->handler->plan(plain->state, &plain->plan);
    if (step == HTTP_STEP_LATER) {
        return false;
    }
    end_turn(plain);
    if (step == HTTP_STEP_DONE && !plain->plan.is_stranger) {
        stream_limits_trust(session);
    }
    return enter(plain, step == HTTP_STEP_DONE ? READING : RESPONDING);
}

static bool check_size(struct plain_request *plain)
{
    const struct stream *stream = plain->stream;
    uint64_t bytes = stream->input.bytes;
    if (bytes > plain->plan.body_bytes_max ||
        plain->content_bytes > plain->plan.body_bytes_max) {
        return refuse(&plain->refusal, CS_TOO_LARGE,
                      "the request is larger than the limit of %llu bytes",
                      (unsigned long long)plain->plan.body_bytes_max);
    }
    return !plain->has_length || bytes == plain->content_bytes ||
           (bytes < plain->content_bytes && !stream->has_input_ended) ||
           refuse(&plain->refusal, CS_MALFORMED,
                  "the size of the body differs from its Content-Length");
}

// Refuses a body that is too slow. A body may be waiting behind others, so it pauses only while its
// connection brings no data.
static bool check_time(struct plain_request *plain)
{
    const struct grpc_session *session = plain->stream->session;
    uint64_t waited_ms = count_waited_ms(plain);
    if (waited_ms >= LIMIT_GRPC_REQUEST_MS) {
        return refuse(&plain->refusal, CS_MALFORMED,
                      "the body did not arrive within %d ms", LIMIT_GRPC_REQUEST_MS);
    }
    return waited_ms < CONNECTION_READ_PAUSE_MS ||
           session->thread_state->now_ms - session->received_ms <
               CONNECTION_READ_PAUSE_MS ||
           refuse(&plain->refusal, CS_MALFORMED,
                  "the body is incomplete: nothing arrived for %d ms",
                  CONNECTION_READ_PAUSE_MS);
}

// Opens the window for a large body only once its memory is reserved.
static bool read_body(struct plain_request *plain)
{
    struct stream *stream = plain->stream;
    if (!check_size(plain)) {
        return false;
    }
    if (stream->has_input_ended) {
        plain->request.body = view_of_buffer(&stream->input);
        return enter(plain, ADMITTING);
    }
    // Without a length, one byte beyond the limit shows that the body is too large.
    size_t bytes = (size_t)(plain->has_length ? plain->content_bytes
                            : stream->input.bytes < STREAM_WINDOW_BYTES
                                ? stream->input.bytes + 1
                                : plain->plan.body_bytes_max + 1);
    enum granting grant = bytes > STREAM_WINDOW_BYTES && stream->reserved_bytes == 0
                              ? stream_limits_reserve(stream, bytes)
                              : GRANT_GIVEN;
    if (grant == GRANT_REFUSED) {
        return refuse(&plain->refusal, CS_OVERLOADED, "%s", FAILURE_OVERLOADED.text);
    }
    if (grant == GRANT_LATER) { // the client is not to blame for this time
        (void)enter(plain, READING);
        return false;
    }
    stream_limits_window(stream, stream->input.bytes, bytes);
    if (check_time(plain) && plain->expects_continue) {
        plain->expects_continue = false;
        response_continue(stream);
    }
    return false;
}

// It first waits for a client that is behind in reading. A long poll takes a share, as a watch
// does.
static bool admit(struct plain_request *plain)
{
    struct stream *stream = plain->stream;
    if (stream->session->unsent_bytes > LIMIT_GRPC_UNSENT_BYTES) {
        return stream_limits_wait(stream);
    }
    const bool is_admitted =
        plain->plan.wait == HTTP_WAITS_NEVER
            ? begin_asking(plain)
            : plain->plan.wait == HTTP_WAITS_BRIEFLY ||
                  stream_limits_open_end(stream, plain->plan.user, stream->request_bytes,
                                         &plain->refusal);
    return is_admitted && enter(plain, RESPONDING);
}

// The steps before the request runs. A refusal skips the remaining ones.
static bool prepare(struct plain_request *plain)
{
    const struct grpc_session *session = plain->stream->session;
    bool goes_on = false;
    if (session->is_distrusted) {
        (void)refuse_distrusted(plain);
    } else if (atomic_load(&session->thread_state->is_stopping)) {
        (void)refuse(&plain->refusal, CS_STOPPING, "%s", FAILURE_STOPPED.text);
    } else if (plain->phase == PLANNING) {
        goes_on = plan(plain);
    } else {
        goes_on = plain->phase == READING ? read_body(plain) : admit(plain);
    }
    if (plain->refusal.status == CS_OK) {
        return goes_on;
    }
    plain->request.refusal = &plain->refusal;
    return enter(plain, RESPONDING);
}

/* ---- the reply ---- */

// Renders the head as HTTP/1.1, which response.c translates, so both versions have the same fields.
static void put_reply(struct plain_request *plain, const struct http_reply *reply)
{
    struct stream *stream = plain->stream;
    const struct render_options options = {.now_s = clock_wall_s(), .is_head = true};
    render_reply(&stream->message, reply, &options);
    plain->has_head = true;
    stream->sink.is_read = reply->is_read;
    if (!plain->request.is_head) {
        buffer_append(&stream->output, reply->body.data, reply->body.bytes);
        plain->more_bytes = reply->more_bytes;
    }
}

// Frees all that the request holds. A reply that streams for hours does so early; twice is safe.
static void finish(struct plain_request *plain)
{
    struct stream *stream = plain->stream;
    if (plain->state != nullptr) {
        plain->front->handler->finish(plain->state);
        plain->state = nullptr;
    }
    end_turn(plain);
    stream_limits_release(stream);
    buffer_fini(&plain->kept);
    buffer_fini(&plain->fields);
    buffer_fini(&stream->input);
    stream->is_input_closed = true;
    stream->request_bytes = 0;
}

static void wake_stream(void *stream)
{
    state_wake(stream);
}

// Begins a reply that streams, such as a watch. Beyond its caller's share, it becomes a refusal.
static bool open_source(struct plain_request *plain, struct http_stream *source)
{
    struct stream *stream = plain->stream;
    stream->is_lasting = true;
    stream_limits_close_end(stream); // of a long poll
    if (!stream_limits_open_end(stream, source->user,
                                sizeof *plain + sizeof *stream + source->bytes,
                                &plain->refusal)) {
        source->destroy(source);
        plain->request.refusal = &plain->refusal;
        return true;
    }
    finish(plain);
    plain->source = source;
    mux_stream_open(&source->mux_stream, &stream->session->thread_state->mux, wake_stream,
                    stream);
    return enter(plain, STREAMING);
}

// A login that waits for its password check has its own limit, and gives up its place.
static bool respond(struct plain_request *plain)
{
    struct stream *stream = plain->stream;
    if (stream->session->is_distrusted && plain->plan.wait == HTTP_WAITS_LONG &&
        plain->refusal.status == CS_OK) {
        (void)refuse_distrusted(plain);
        plain->request.cancellation = &plain->refusal;
    }
    const struct http_reply *reply = plain->front->handler->respond(plain->state);
    if (reply == nullptr) {
        if (plain->client.login.amount > 0) {
            end_turn(plain);
        }
        return false;
    }
    if (!reply->is_stranger) {
        stream_limits_trust(stream->session);
    }
    if (reply->stream != nullptr) {
        return open_source(plain, reply->stream);
    }
    put_reply(plain, reply);
    end_turn(plain); // a slow reader holds back no other request
    stream->is_in_parts = plain->more_bytes > 0;
    stream->owed_bytes =
        stream->is_in_parts ? stream->output.bytes + plain->more_bytes : 0;
    stream->has_ended = !stream->is_in_parts;
    return enter(plain, SENDING_PARTS);
}

// The status is already sent, so only a reset can tell the client of a failure.
static bool send_part(struct plain_request *plain)
{
    struct stream *stream = plain->stream;
    const struct grpc_session *session = stream->session;
    struct cs_view part = {};
    if (response_is_full(stream) && !session->is_distrusted) {
        return false;
    }
    enum http_step step = session->is_distrusted
                              ? HTTP_STEP_FAILED
                              : plain->front->handler->read_more(plain->state, &part);
    if (step == HTTP_STEP_LATER) {
        return false;
    }
    if (step == HTTP_STEP_FAILED || part.bytes == 0 || part.bytes > plain->more_bytes) {
        response_reset(stream, NGHTTP2_INTERNAL_ERROR);
        return false;
    }
    buffer_append(stream->sink.extend(&stream->sink), part.data, part.bytes);
    plain->more_bytes -= part.bytes;
    stream->has_ended = plain->more_bytes == 0;
    return true;
}

// Takes the next part of a streamed reply once the last one is sent. Some clients parse each piece
// of the body by itself, so a frame never has two parts.
static bool read_source(struct plain_request *plain)
{
    struct stream *stream = plain->stream;
    struct http_stream *source = plain->source;
    if (stream->session->is_distrusted && plain->refusal.status == CS_OK) {
        (void)refuse_distrusted(plain);
        source->refuse(source, &plain->refusal);
    }
    if (!plain->has_head) {
        const struct http_reply *reply = source->begin(source, count_waited_ms(plain));
        if (reply != nullptr) {
            put_reply(plain, reply);
            stream->has_ended = reply->stream == nullptr;
        }
        return reply != nullptr;
    }
    enum http_flow flow =
        stream->output.bytes > 0 ? HTTP_FLOW_IDLE : source->read(source, &stream->output);
    if (stream->output.bytes > 0) {
        (void)enter(plain, STREAMING);
    } else if (source->heartbeat != nullptr &&
               count_waited_ms(plain) >= HTTP_HEARTBEAT_MS) {
        text_append(&stream->output, source->heartbeat);
        (void)enter(plain, STREAMING);
    }
    stream->has_ended =
        flow == HTTP_FLOW_END || atomic_load(&stream->session->thread_state->is_stopping);
    stream->awaits_output = stream->output.bytes > 0;
    if (flow == HTTP_FLOW_MORE && !stream->awaits_output) {
        state_wake(stream);
    }
    return false;
}

void plain_request_advance(struct stream *stream)
{
    struct plain_request *plain = stream->plain;
    bool goes_on = true;
    while (goes_on && !stream->has_ended) {
        goes_on = plain->phase < RESPONDING       ? prepare(plain)
                  : plain->phase == RESPONDING    ? respond(plain)
                  : plain->phase == SENDING_PARTS ? send_part(plain)
                                                  : read_source(plain);
    }
}

// An established stream is woken by its events, so idle watches need not be polled.
bool plain_request_needs_ticks(const struct stream *stream)
{
    const struct plain_request *plain = stream->plain;
    const struct http_stream *source = plain->source;
    return source == nullptr || !plain->has_head || !source->mux_stream.has_sent ||
           (source->idle_ms > 0 && count_waited_ms(plain) >= source->idle_ms) ||
           (source->heartbeat != nullptr && count_waited_ms(plain) >= HTTP_HEARTBEAT_MS);
}

void plain_request_close(struct stream *stream)
{
    struct plain_request *plain = stream->plain;
    finish(plain);
    if (plain->source != nullptr) {
        plain->source->destroy(plain->source);
    }
    stream->plain = nullptr;
    free(plain);
}
