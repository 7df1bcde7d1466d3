/*
 * stream.c - one gRPC call: splits its input into messages for etcd/api, and enforces its deadlines
 * and back-pressure. A lasting call, such as a watch, has its own link to the engine.
 */
#include "etcd/grpc/stream.h"

#include "base/block_cache.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/limits/starvation.h"
#include "etcd/api/failure.h"
#include "etcd/grpc/goaway.h"
#include "etcd/grpc/node_quotas.h"
#include "etcd/grpc/plain_request.h"
#include "etcd/grpc/response.h"
#include "etcd/grpc/session.h"
#include "etcd/grpc/stream_limits.h"
#include "net/http/connection.h"

enum {
    RESPONSES_MAX = 256, // of a lasting call's link, in one turn
    SESSION_SHARES = 8,  // of the limit of unsent events
    // Even if nobody waits for memory, a buffer of this size is not kept unread for longer.
    LARGE_OUTPUT_BYTES = 2 * 1024 * 1024,
    LARGE_UNREAD_MS = 30 * 1000,
};

struct stream *stream_new(struct grpc_session *session, int32_t id)
{
    struct stream *stream = block_cache_alloc(sizeof *stream);
    *stream = (struct stream){.sink = response_sink,
                              .session = session,
                              .id = id,
                              .awaited_ms = session->thread_state->now_ms};
    TAILQ_INSERT_TAIL(&session->streams, stream, siblings);
    session->thread_state->stream_count++;
    response_count(stream);
    return stream;
}

/* ---- the call ---- */

// Makes the connection trusted once the engine has accepted this call's credential. True: it is.
static bool update_trust(const struct stream *stream)
{
    struct grpc_session *session = stream->session;
    if (!session->is_trusted && stream->call != nullptr &&
        etcd_call_is_trusted(stream->call)) {
        stream_limits_trust(session);
    }
    return session->is_trusted;
}

// Has the credential verified; false until it is accepted. A stranger gets neither a link nor the
// memory for a large request.
static bool await_trust(struct stream *stream)
{
    if (!update_trust(stream) && !stream->is_authenticating) {
        stream->is_authenticating = true;
        etcd_call_authenticate(stream->call);
    }
    return !stream->has_ended && (update_trust(stream) || stream_limits_wait(stream));
}

static void open_call(struct stream *stream)
{
    const struct grpc_session *session = stream->session;
    const struct etcd_caller caller = {
        .token = view_of_buffer(&stream->fields.token),
        .client_name = session->client_name,
        .address = session->address,
        .authority = view_of(session->authority, session->authority_bytes),
        .descriptor = session->descriptor,
        .is_tls = session->is_tls,
        .timeout_ms = stream->fields.timeout_ms,
        .needs_leader = stream->fields.needs_leader};
    stream->call = etcd_call_open(stream->link != nullptr ? stream->link
                                                          : session->thread_state->link,
                                  stream->fields.method, &caller, &stream->sink);
}

static void wake(void *stream)
{
    state_wake(stream);
}

static void open_link(struct stream *stream)
{
    struct thread_state *thread_state = stream->session->thread_state;
    mux_stream_open(&stream->mux_stream, &thread_state->mux, wake, stream);
    stream->link = etcd_link_open_stream(thread_state->etcd, &stream->mux_stream);
}

// Only the engine can verify a token, so the call waits for its user. False: later, or never.
static bool take_share(struct stream *stream)
{
    struct refusal refusal = {};
    uint64_t user = 0;
    if (!etcd_call_identify(stream->call, &user) || stream->has_ended) {
        return stream->link == nullptr &&
               stream_limits_wait(stream); // its own link wakes it
    }
    return stream_limits_open_end(stream, user, LIMIT_GRPC_STREAM_BYTES, &refusal) ||
           response_fail(stream, ETCD_RESOURCE_EXHAUSTED, "consens: %s", refusal.detail);
}

// Opens the call. A stranger gets no link of its own, so a probe on the shared one first verifies
// its credential. False: the call cannot take requests yet, or has ended.
static bool start_call(struct stream *stream)
{
    const struct etcd_method *method = stream->fields.method;
    if (stream->call == nullptr && method->is_lasting && !update_trust(stream)) {
        stream->is_probe = true;
        open_call(stream);
    }
    if (stream->is_probe) {
        if (stream->sink.refusal != nullptr && !update_trust(stream)) {
            return true; // the probe refuses each watch, within the limits of strangers
        }
        if (!await_trust(stream)) {
            return false;
        }
        stream->is_probe = false;
        etcd_call_close(&stream->call);
    }
    if (stream->call == nullptr && method->is_lasting) {
        open_link(stream);
    }
    if (stream->call == nullptr) {
        open_call(stream);
    }
    bool needs_share = (method->is_lasting || method->takes_stream) &&
                       !state_is_open_ended(stream) && update_trust(stream);
    return !stream->has_ended && (!needs_share || take_share(stream));
}

// A call without a status was cancelled by its client, or has lost its connection.
static void count_end(struct stream *stream)
{
    if (stream->began_us != 0) {
        etcd_count_end(stream->session->thread_state->etcd, stream->fields.method,
                       stream->call, stream->has_ended ? stream->code : ETCD_CANCELED,
                       clock_now_us() - stream->began_us);
        stream->began_us = 0;
    }
}

static void close_call(struct stream *stream)
{
    count_end(stream);
    (void)update_trust(stream);
    if (stream->plain != nullptr) {
        plain_request_close(stream);
    }
    etcd_call_close(&stream->call);
    if (stream->link != nullptr) {
        etcd_link_close(&stream->link);
        mux_stream_close(&stream->mux_stream);
    }
    stream_limits_release(stream);
    buffer_fini(&stream->input);
    stream->is_input_closed = true;
    stream->request_bytes = 0;
}

void stream_destroy(struct stream *stream)
{
    struct grpc_session *session = stream->session;
    close_call(stream);
    state_queue(stream, nullptr);
    stream->sent_bytes = 0;
    buffer_fini(&stream->output);
    response_count(stream);
    state_count(session, &stream->counted_bytes, 0);
    stream_limits_close_end(stream);
    TAILQ_REMOVE(&session->streams, stream, siblings);
    session->thread_state->stream_count--;
    session->active_ms = session->thread_state->now_ms;
    fields_fini(&stream->fields);
    buffer_fini(&stream->message);
    block_cache_free(stream);
}

/* ---- input ---- */

void stream_begin(struct stream *stream)
{
    const struct header_fields *fields = &stream->fields;
    struct grpc_session *session = stream->session;
    stream->has_fields = true;
    stream->is_lasting = fields->method != nullptr && fields->method->is_lasting;
    if (fields->method != nullptr) {
        stream->began_us = clock_now_us();
        etcd_count_start(session->thread_state->etcd, fields->method);
    }
    if (fields->method == nullptr && !fields->is_like_grpc) {
        // Health checks must get their answer, and JSON waits in the gateway.
        state_greet(session);
        plain_request_open(stream, &session->kept);
    } else if (fields->bytes > LIMIT_GRPC_HEADER_BYTES) {
        (void)response_fail(stream, ETCD_RESOURCE_EXHAUSTED,
                            "the request's metadata is larger than %d bytes",
                            LIMIT_GRPC_HEADER_BYTES);
    } else if (!fields->is_post || !fields->is_grpc) {
        (void)response_fail(
            stream, ETCD_INVALID_ARGUMENT,
            "a gRPC call must be a POST of application/grpc; JSON is at /v3/");
    } else if (fields->method == nullptr) {
        (void)response_fail(stream, ETCD_UNIMPLEMENTED, "unknown method %s",
                            fields->unknown_path);
    } else if (fields->has_bad_timeout) {
        (void)response_fail(stream, ETCD_INTERNAL, "grpc-timeout is malformed");
    } else if (fields->timeout_ms > 0) {
        stream->deadline_ms = session->thread_state->now_ms + fields->timeout_ms;
    }
    response_count(stream);
}

void stream_receive(struct stream *stream, struct cs_view data)
{
    if (!stream->is_input_closed) {
        buffer_append(&stream->input, data.data, data.bytes);
        response_count(stream);
    }
}

// The size of the next message with its prefix, or of the prefix while that is incomplete. False:
// the prefix is refused, before the message takes memory.
static bool measure(struct stream *stream, struct cs_view input, size_t *out_bytes)
{
    *out_bytes = PREFIX_BYTES;
    if (input.bytes < PREFIX_BYTES) {
        return true;
    }
    const uint8_t *prefix = input.data;
    uint32_t bytes = state_load_number(prefix + 1);
    if (prefix[0] != 0) {
        return response_fail(
            stream, ETCD_UNIMPLEMENTED,
            "compressed messages are not supported: turn off the client's compression");
    }
    if (bytes > LIMIT_GRPC_MESSAGE_BYTES) {
        return response_fail(stream, ETCD_RESOURCE_EXHAUSTED,
                             "grpc: received message larger than max (%u vs. %d)", bytes,
                             LIMIT_GRPC_MESSAGE_BYTES);
    }
    *out_bytes += bytes;
    return true;
}

// A message beyond the initial window needs a known caller and memory. False: it waits or failed.
static bool reserve_memory(struct stream *stream, size_t bytes)
{
    if (bytes <= STREAM_WINDOW_BYTES || stream->reserved_bytes > 0) {
        return true;
    }
    if (stream->fields.method->is_public && !update_trust(stream)) {
        return response_fail(stream, ETCD_INVALID_ARGUMENT,
                             "etcdserver: request is too large");
    }
    if (!await_trust(stream)) {
        return false;
    }
    enum granting grant = stream_limits_reserve(stream, bytes);
    if (grant == GRANT_REFUSED) {
        return response_fail(stream, FAILURE_OVERLOADED.code, "%s",
                             FAILURE_OVERLOADED.text);
    }
    return grant == GRANT_GIVEN;
}

// The next message is incomplete: opens the window for it and starts its timeout, or ends the
// input.
static void await_input(struct stream *stream, size_t buffered_bytes, size_t bytes)
{
    bool is_owed = buffered_bytes > 0 || !stream->fields.method->takes_stream;
    if (stream->has_input_ended && is_owed) {
        (void)response_fail(stream, ETCD_INTERNAL,
                            "the request ends before its message is complete");
    } else if (stream->has_input_ended) {
        stream->is_input_closed = true;
        etcd_call_end_input(stream->call);
    } else if (reserve_memory(stream, bytes)) {
        stream_limits_window(stream, buffered_bytes, bytes);
        if (!is_owed || stream->awaited_ms == 0) {
            stream->awaited_ms = is_owed ? stream->session->thread_state->now_ms : 0;
        }
    }
}

// Back-pressure: a request waits while its call is busy, or the client does not read.
static bool may_deliver(struct stream *stream)
{
    const struct etcd_method *method = stream->fields.method;
    bool is_held = method->takes_stream
                       ? etcd_call_is_busy(stream->call)
                       : stream->session->unsent_bytes > LIMIT_GRPC_UNSENT_BYTES;
    stream->awaited_ms = 0;
    // A busy call with a mux stream is woken by its responses.
    return !response_is_full(stream) &&
           (!is_held || (stream->link == nullptr && stream_limits_wait(stream)));
}

// Decodes one message for the call. A plain put borrows the input, which saves a copy of its value.
static void deliver(struct stream *stream, struct cs_view bytes)
{
    const struct etcd_method *method = stream->fields.method;
    struct arena arena = {};
    struct error error = {};
    Pb__PutRequest put;
    ProtobufCMessage *request =
        method->borrows_put && message_borrow_put(bytes, &put)
            ? &put.base
            : message_unpack(method->request, bytes, &arena, &error);
    etcd_count_received(stream->session->thread_state->etcd, bytes.bytes);
    if (method->takes_stream || method->is_lasting) { // others keep it until they respond
        stream_limits_release(stream);
    }
    if (request == nullptr) {
        (void)response_fail(stream, ETCD_INTERNAL,
                            "grpc: error unmarshalling request: %s", error.text);
        arena_fini(&arena);
        return;
    }
    stream->is_input_closed = !method->takes_stream;
    stream->request_bytes = method->takes_stream ? 0 : arena.bytes;
    etcd_call_receive(stream->call, request, bytes.bytes, &arena);
}

static void take_messages(struct stream *stream)
{
    struct cs_view rest = view_of_buffer(&stream->input);
    size_t bytes = 0;
    while (!stream->has_ended && !stream->is_input_closed &&
           measure(stream, rest, &bytes)) {
        if (rest.bytes < bytes) {
            await_input(stream, rest.bytes, bytes);
            break;
        }
        if (!may_deliver(stream)) {
            break;
        }
        deliver(stream, view_of(rest.data + PREFIX_BYTES, bytes - PREFIX_BYTES));
        rest = view_of(rest.data + bytes, rest.bytes - bytes);
    }
    if (rest.bytes == 0 || stream->is_input_closed) {
        buffer_fini(&stream->input);
    } else if (rest.bytes < stream->input.bytes) {
        memmove(stream->input.data, rest.data, rest.bytes);
        stream->input.bytes = rest.bytes;
    }
    if (stream->input.bytes > 0 && stream->reserved_bytes > stream->input.bytes) {
        // Growing step by step would copy the message again.
        (void)buffer_reserve(&stream->input,
                             stream->reserved_bytes - stream->input.bytes);
    }
}

/* ---- turns ---- */

// Reads a lasting call's responses only as fast as its client reads, which holds the engine back.
static void read_link(struct stream *stream)
{
    const struct thread_state *thread_state = stream->session->thread_state;
    uint64_t bytes_max = thread_state->lasting_bytes_max;
    uint32_t count = 0;
    stream->awaits_output = false;
    while (count < RESPONSES_MAX && !stream->has_ended && !response_is_full(stream)) {
        // The unread streams of one client leave most of the limit to the others.
        if (stream->counted_unsent_bytes > 0 &&
            (stream->session->lasting_bytes >= bytes_max / SESSION_SHARES ||
             thread_state->lasting_bytes +
                     node_quotas_of_others(thread_state, SUM_LASTING) >=
                 bytes_max)) {
            stream->awaits_output = true;
            break;
        }
        if (!etcd_link_receive(stream->link)) {
            break;
        }
        count = clock_now_ms() < thread_state->slice_end_ms ? count + 1 : RESPONSES_MAX;
    }
    // More may follow, or a response may have ended a pause of the input, or named the user.
    if (count == RESPONSES_MAX ||
        (count > 0 && (stream->input.bytes > 0 || !state_is_open_ended(stream)))) {
        state_wake(stream);
    }
}

void stream_advance(struct stream *stream)
{
    if (!stream->has_fields || stream->session->is_broken ||
        stream->session->is_withheld) {
        return;
    }
    if (stream->plain != nullptr) {
        plain_request_advance(stream);
    } else if (!stream->has_ended && start_call(stream)) {
        take_messages(stream);
        etcd_call_resume(stream->call);
        (void)update_trust(stream);
    }
    if (stream->link != nullptr) {
        read_link(stream);
    }
    if (stream->is_in_parts || (stream->is_input_closed && stream->output.bytes > 0)) {
        stream_limits_release(stream);
    }
    if (stream->has_ended) {
        close_call(stream);
        state_queue(stream, nullptr);
    }
    response_count(stream);
    response_submit(stream);
}

// True if the client has left output unread for too long. It counts ticks instead of time, so that
// a pause of this thread is not blamed on the client.
static bool is_stalled(struct stream *stream)
{
    const struct grpc_session *session = stream->session;
    bool is_read =
        session->has_sent_data || (session->has_drained && !stream->is_lasting);
    if (stream->counted_unsent_bytes == 0 ||
        (is_read && // it only waits behind other streams
         nghttp2_session_get_stream_remote_window_size(session->http2, stream->id) > 0)) {
        stream->unread_ticks = 0;
        return false;
    }
    const uint64_t unread_ms = (uint64_t)stream->unread_ticks++ * SESSION_TICK_MS;
    if (!stream->is_lasting) {
        return unread_ms >= CONNECTION_WRITE_PAUSE_MS;
    }
    if (stream->output.bytes >= LARGE_OUTPUT_BYTES && unread_ms >= LARGE_UNREAD_MS) {
        return true;
    }
    return session->thread_state->is_starved && unread_ms >= STARVATION_STALL_MS &&
           (stream->output.bytes >= STREAM_WINDOW_BYTES || stream->awaits_output);
}

// Frees an unread stream's output. Clients resume after UNAVAILABLE, and their other calls go on.
static void end_stalled(struct stream *stream)
{
    starvation_log_ended(stream->is_json ? "http" : "grpc");
    response_replace(stream, ETCD_UNAVAILABLE,
                     "consens: this stream was not read, and the node needs its "
                     "memory. Watch again from the last revision that you received");
}

// Enforces a stream's limits of time: on unread output, on input that the client owes, and on the
// whole call. Without them, a silent client could hold the stream's memory forever.
void stream_tick(struct stream *stream)
{
    struct grpc_session *session = stream->session;
    uint64_t now_ms = session->thread_state->now_ms;
    bool is_late = stream->awaited_ms != 0 && !stream->is_input_closed &&
                   now_ms - stream->awaited_ms >= LIMIT_GRPC_REQUEST_MS;
    // A call that still waits may have proven its credential, which lifts the limits of strangers.
    (void)update_trust(stream);
    // is_stalled() counts ticks, so at most one of these branches may call it.
    if (state_is_open_ended(stream) && stream->is_lasting && is_stalled(stream)) {
        end_stalled(stream);
    } else if (stream->is_json && !stream->is_lasting && is_stalled(stream)) {
        // A plain reply has no trailers that could carry an error.
        response_reset(stream, NGHTTP2_INTERNAL_ERROR);
    }
    if (is_late && !stream->has_fields) {
        // No other frame may come between those of a header.
        goaway_fail(session, NGHTTP2_PROTOCOL_ERROR,
                    "the header fields of a request have not arrived within 30 s");
    } else if (stream->is_json) {
        // A plain request checks its own timeouts when it is woken. The stream has a deadline only
        // after the reply, while the rest of the upload is discarded; a drain does not await that.
        if (stream->plain != nullptr && plain_request_needs_ticks(stream)) {
            state_wake(stream);
        } else if (stream->deadline_ms != 0 &&
                   (now_ms >= stream->deadline_ms || session->is_draining)) {
            response_reset(stream, NGHTTP2_NO_ERROR); // ends response_discard_input()
        }
    } else if (is_late) {
        (void)response_fail(stream, ETCD_DEADLINE_EXCEEDED,
                            "the request has not arrived within %d s",
                            LIMIT_GRPC_REQUEST_MS / 1000);
    } else if (stream->deadline_ms != 0 && now_ms >= stream->deadline_ms) {
        (void)response_fail(stream, ETCD_DEADLINE_EXCEEDED, "context deadline exceeded");
    } else if (stream->call != nullptr && !stream->has_ended) {
        // Calls have no timers, so one that waits for memory or polls the health goes on here.
        etcd_call_resume(stream->call);
    }
}

// True if the call may have sent a write to the engine, so that no error may deny it.
bool stream_is_undecided(const struct stream *stream)
{
    const struct etcd_method *method = stream->fields.method;
    return stream->call != nullptr && stream->is_input_closed && !method->is_lasting &&
           !method->takes_stream;
}
