/*
 * response.c - the sink of a gRPC call. It buffers the call's messages until flow control lets
 * nghttp2 take them, and counts those bytes for back-pressure and for the memory budget.
 */
#include "etcd/grpc/response.h"

#include "base/extremes.h"
#include "base/limits.h"
#include "etcd/api/failure.h"
#include "etcd/grpc/goaway.h"
#include "etcd/grpc/node_quotas.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    FULL_BYTES = 64 * 1024,
    KEPT_BYTES_MAX = 4096, // a larger buffer is freed once it is sent
    STREAM_BYTES = 1536,   // its own state, nghttp2's and the call's
    TEXT_BYTES = 512,
    FIELDS_MAX = 5,
    SMALL_READ_BYTES = 16 * 1024, // of a response that is never refused
    DISCARDED_BYTES = 1 << 30,    // of a refused request
};

static size_t count_unsent(const struct stream *stream)
{
    return stream->output.bytes - stream->sent_bytes;
}

bool response_is_full(const struct stream *stream)
{
    return count_unsent(stream) >= FULL_BYTES;
}

// Updates the sums of unsent bytes, by which new calls and events wait. Neither a stream nor a
// message in parts holds back other calls: a client may leave it unread.
static void count_output(struct stream *stream)
{
    const struct etcd_method *method = stream->fields.method;
    struct grpc_session *session = stream->session;
    struct thread_state *thread_state = session->thread_state;
    size_t change =
        count_unsent(stream) - stream->counted_unsent_bytes; // may wrap around
    bool has_shrunk = count_unsent(stream) < stream->counted_unsent_bytes;
    stream->counted_unsent_bytes = count_unsent(stream);
    thread_state->has_released = thread_state->has_released || has_shrunk;
    if (stream->is_lasting) {
        session->lasting_bytes += change;
        thread_state->lasting_bytes += change;
    } else if ((method == nullptr || !method->gives_stream) && !stream->is_in_parts) {
        session->unsent_bytes += change;
    }
}

void response_count(struct stream *stream)
{
    struct grpc_session *session = stream->session;
    bool is_kept = stream->is_in_parts && stream->output.bytes == 0;
    size_t output_bytes = is_kept ? stream->output.capacity_bytes : stream->output.bytes;
    count_output(stream);
    state_count(session, &stream->counted_bytes,
                (state_is_open_ended(stream) ? 0 : STREAM_BYTES) +
                    stream->fields.token.bytes + stream->input.bytes +
                    stream->request_bytes + output_bytes);
}

/* ---- from the call ---- */

// Returns the buffer to append to. It drops the sent bytes once they are the larger part, so that a
// stream that never drains does not grow, and little is moved.
static struct cs_buffer *extend(struct etcd_sink *sink)
{
    struct stream *stream = (struct stream *)sink;
    struct cs_buffer *output = &stream->output;
    if (stream->has_ended) {
        return nullptr;
    }
    if (stream->sent_bytes > count_unsent(stream)) {
        output->bytes = count_unsent(stream);
        memmove(output->data, output->data + stream->sent_bytes, output->bytes);
        stream->sent_bytes = 0;
    }
    stream->session->thread_state->part_count += stream->is_in_parts ? 1 : 0;
    state_wake(stream);
    return output;
}

// Writes gRPC's prefix of a message: 0 for "not compressed", and the length in big-endian.
static void store_prefix(uint8_t *to, uint64_t bytes)
{
    for (size_t i = 0; i < PREFIX_BYTES; i++) {
        to[i] = (uint8_t)(bytes >> 8 * (PREFIX_BYTES - 1 - i));
    }
}

// True if memory is short, and a large read would pile up behind unsent responses. A burst of reads
// passes LIMIT_GRPC_UNSENT_BYTES whole, because that is checked before a call.
static bool must_refuse(const struct stream *stream, const ProtobufCMessage *message)
{
    const struct thread_state *thread_state = stream->session->thread_state;
    return stream->sink.is_read && !stream->fields.method->gives_stream &&
           stream->session->unsent_bytes >= FULL_BYTES &&
           memory_room(MEMORY_TRANSFERS) < state_share_bytes() &&
           thread_state->memory_bytes + node_quotas_of_others(thread_state, SUM_MEMORY) >
               state_share_bytes() &&
           protobuf_c_message_get_packed_size(message) > SMALL_READ_BYTES;
}

static void take_message(struct etcd_sink *sink, const ProtobufCMessage *message)
{
    struct stream *stream = (struct stream *)sink;
    if (must_refuse(stream, message)) {
        (void)limit_count_refusal(RESOURCE_TRANSFERS);
        sink->end(sink, FAILURE_OVERLOADED.code, FAILURE_OVERLOADED.text);
    }
    if (stream->has_ended) {
        return;
    }
    struct cs_buffer *output = extend(sink);
    size_t start = output->bytes;
    (void)buffer_extend(output, PREFIX_BYTES);
    message_pack(output, message);
    buffer_append(output, sink->tail.data, sink->tail.bytes);
    store_prefix(output->data + start, output->bytes - start - PREFIX_BYTES);
    response_count(stream);
}

// Begins a message whose bytes follow in parts, with the prefix that has their total length.
static void announce(struct etcd_sink *sink, uint64_t bytes)
{
    struct stream *stream = (struct stream *)sink;
    if (stream->has_ended) {
        return;
    }
    stream->is_in_parts = true;
    stream->owed_bytes = PREFIX_BYTES + (size_t)bytes;
    store_prefix(buffer_extend(extend(sink), PREFIX_BYTES), bytes);
}

static bool is_full(struct etcd_sink *sink)
{
    const struct stream *stream = (struct stream *)sink;
    return response_is_full(stream) || stream->has_ended;
}

/*
 * Go's client reports a message that is cut short as "unexpected EOF", whatever the status says,
 * and does not repeat the call. So an unknown field of zeros fills it up, and the error follows.
 */
static void begin_padding(struct stream *stream)
{
    enum { UNKNOWN_TAG = 15 << 3 | 2, HEAD_BYTES = 6 };
    size_t bytes = stream->owed_bytes - count_unsent(stream);
    if (bytes >= HEAD_BYTES) {
        uint8_t *head = buffer_extend(&stream->output, HEAD_BYTES);
        head[0] = UNKNOWN_TAG;
        for (size_t i = 1; i < HEAD_BYTES; i++) {
            head[i] = (uint8_t)(((bytes - HEAD_BYTES) >> 7 * (i - 1) & 0x7f) |
                                (i + 1 < HEAD_BYTES ? 0x80 : 0));
        }
    }
}

static void take_end(struct etcd_sink *sink, enum etcd_code code, const char *text)
{
    struct stream *stream = (struct stream *)sink;
    if (!stream->has_ended) {
        stream->has_ended = true;
        stream->code = code;
        stream->session->has_refused |= code == ETCD_UNAVAILABLE;
        stream->is_unserved = strcmp(text, FAILURE_STOPPED.text) == 0;
        stream->is_cut_off = strcmp(text, FAILURE_NO_CONNECTION.text) == 0 ||
                             strcmp(text, FAILURE_CUT_OFF.text) == 0;
        fields_append_message(&stream->message, text);
        if (stream->owed_bytes > count_unsent(stream)) {
            begin_padding(stream);
        }
        state_wake(stream);
    }
}

const struct etcd_sink response_sink = {.send = take_message,
                                        .announce = announce,
                                        .extend = extend,
                                        .is_full = is_full,
                                        .format = CHUNKED_PACK_PROTOBUF,
                                        .end = take_end};

// A call that may have written reports a timeout, as other errors deny the write. Returns false.
bool response_fail(struct stream *stream, enum etcd_code code, const char *format, ...)
{
    char text[TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const struct failure failure =
        failure_to_report(&stream->sink, (struct failure){code, text});
    take_end(&stream->sink, failure.code, failure.text);
    return false;
}

void response_reset(struct stream *stream, nghttp2_error_code code)
{
    (void)nghttp2_submit_rst_stream(stream->session->http2, NGHTTP2_FLAG_NONE, stream->id,
                                    code);
    state_mark_dirty(stream->session);
    stream->is_complete = true;
    stream->has_ended = true;
    stream->sent_bytes = 0;
    stream->owed_bytes = 0;
    buffer_fini(&stream->output);
    response_count(stream);
    state_wake(stream);
}

// Frees the unsent output, and sends an error instead. Clients discard a message that is cut short.
// JSON has no trailers for the error.
void response_replace(struct stream *stream, enum etcd_code code, const char *text)
{
    if (stream->is_json) {
        response_reset(stream, NGHTTP2_INTERNAL_ERROR);
        return;
    }
    stream->has_ended = false; // an earlier status would hide the loss
    stream->sent_bytes = 0;
    stream->owed_bytes = 0;
    buffer_fini(&stream->message);
    buffer_fini(&stream->output);
    (void)response_fail(stream, code, "%s", text);
    response_count(stream);
}

// Frees memory by failing unsent reads, the newest first. Unlike writes, they are safe to repeat.
bool response_shed_reads(struct grpc_session *session, uint64_t bytes)
{
    const size_t before_bytes = session->memory_bytes;
    struct stream *stream = TAILQ_LAST(&session->streams, stream_queue);
    for (; stream != nullptr && before_bytes - session->memory_bytes < bytes;
         stream = TAILQ_PREV(stream, stream_queue, siblings)) {
        if (stream->sink.is_read && count_unsent(stream) > 0) {
            (void)limit_count_refusal(RESOURCE_TRANSFERS);
            response_replace(stream, FAILURE_OVERLOADED.code, FAILURE_OVERLOADED.text);
        }
    }
    return session->memory_bytes < before_bytes;
}

/* ---- to nghttp2 ---- */

// nghttp2 copies the field, and puts its name in lower case.
static nghttp2_nv field_of(struct cs_view name, struct cs_view value)
{
    return (nghttp2_nv){.name = message_bytes(name).data,
                        .namelen = name.bytes,
                        .value = message_bytes(value).data,
                        .valuelen = value.bytes};
}

// A field of two static strings, which nghttp2 need not copy.
static nghttp2_nv constant_of(const char *name, const char *value)
{
    nghttp2_nv field = field_of(view_of_text(name), view_of_text(value));
    field.flags = NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;
    return field;
}

static size_t put_header(const struct stream *stream, nghttp2_nv *out)
{
    const struct header_fields *fields = &stream->fields;
    // Beyond the limit, its method and type may have been ignored.
    bool is_grpc =
        (fields->is_post && fields->is_grpc) || fields->bytes > LIMIT_GRPC_HEADER_BYTES;
    out[0] = constant_of(":status", is_grpc ? "200" : fields->is_post ? "415" : "405");
    out[1] = constant_of("content-type", "application/grpc");
    // gRPC demands it with the refusal of a compressed message.
    out[2] = constant_of("grpc-accept-encoding", "identity");
    return stream->code == ETCD_UNIMPLEMENTED ? 3 : 2;
}

static size_t put_trailers(const struct stream *stream, nghttp2_nv *out)
{
    static const char *const CODES[ETCD_UNAUTHENTICATED + 1] = {
        "0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
        "9", "10", "11", "12", "13", "14", "15", "16"};
    out[0] = constant_of("grpc-status", CODES[stream->code]);
    out[1] = field_of(view_of_text("grpc-message"), view_of_buffer(&stream->message));
    return stream->message.bytes > 0 ? 2 : 1;
}

static void submit_trailers(struct stream *stream)
{
    struct grpc_session *session = stream->session;
    nghttp2_nv fields[FIELDS_MAX];
    size_t count = put_trailers(stream, fields);
    stream->is_complete = true;
    if (nghttp2_submit_trailer(session->http2, stream->id, fields, count) != 0) {
        goaway_fail(session, NGHTTP2_INTERNAL_ERROR, "trailers cannot be sent");
    }
}

// The bytes for DATA frames: its output, or else the padding of a message that has failed.
static size_t count_ready(const struct stream *stream)
{
    size_t bytes = count_unsent(stream);
    return bytes == 0 && stream->has_ended ? stream->owed_bytes : bytes;
}

// Releases the bytes that nghttp2 has taken, and wakes a call that has waited for room.
static void drop_output(struct stream *stream, size_t bytes)
{
    bool was_full = response_is_full(stream);
    stream->sent_bytes += bytes;
    if (count_unsent(stream) == 0) {
        stream->sent_bytes = 0;
        stream->output.bytes = 0;
        bool is_kept = stream->is_in_parts && !stream->has_ended && memory_is_ample();
        if (!is_kept &&
            (stream->output.capacity_bytes > KEPT_BYTES_MAX || stream->is_lasting)) {
            buffer_fini(&stream->output);
        }
    }
    if (stream->awaits_output || (was_full && !response_is_full(stream))) {
        state_wake(stream);
    }
    response_count(stream);
}

// nghttp2 calls this to fill a DATA frame. The trailers of gRPC follow the last one.
// NOLINTNEXTLINE(readability-function-size): the parameters are nghttp2's
static ssize_t read_data(nghttp2_session *http2,
                         int32_t id,
                         uint8_t *out,
                         size_t capacity_bytes,
                         uint32_t *flags,
                         nghttp2_data_source *source,
                         void *context)
{
    (void)http2;
    (void)id;
    struct grpc_session *session = context;
    struct stream *stream = source->ptr;
    size_t bytes = smaller(count_ready(stream), capacity_bytes);
    if (stream->is_complete || (bytes == 0 && !stream->has_ended)) {
        return NGHTTP2_ERR_DEFERRED;
    }
    if (count_unsent(stream) == 0) {
        memset(out, 0, bytes);
    } else {
        memcpy(out, stream->output.data + stream->sent_bytes, bytes);
        drop_output(stream, bytes);
    }
    stream->owed_bytes -= stream->is_in_parts ? bytes : 0;
    stream->unread_ticks = 0;
    session->has_sent_data = true;
    if (!stream->is_json) { // the gateway counts its own
        etcd_count_sent(session->thread_state->etcd, bytes);
    }
    if (stream->has_ended && count_ready(stream) == 0) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        stream->is_complete = true;
        if (!stream->is_json) {
            *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
            submit_trailers(stream);
        }
    }
    return (ssize_t)bytes;
}

static void submit_header(struct stream *stream, const nghttp2_nv *fields, size_t count)
{
    struct grpc_session *session = stream->session;
    const nghttp2_data_provider data = {.source.ptr = stream, .read_callback = read_data};
    stream->has_response = true;
    stream->is_complete = count_ready(stream) == 0;
    if (nghttp2_submit_response(session->http2, stream->id, fields, count,
                                stream->is_complete ? nullptr : &data) != 0) {
        goaway_fail(session, NGHTTP2_INTERNAL_ERROR, "a response cannot be sent");
    }
}

// Answers `Expect: 100-continue`, for which the client holds back its body.
void response_continue(struct stream *stream)
{
    const nghttp2_nv status = constant_of(":status", "100");
    (void)nghttp2_submit_headers(stream->session->http2, NGHTTP2_FLAG_NONE, stream->id,
                                 nullptr, &status, 1, nullptr);
    state_mark_dirty(stream->session);
}

// Translates the head of HTTP/1.1, so that both versions have the same fields.
static void begin_json(struct stream *stream)
{
    struct cs_view rest = view_of_buffer(&stream->message);
    struct cs_view line = {};
    struct cs_view part = {};
    struct cs_buffer fields = {};
    (void)text_take_part(&rest, '\n', &line);
    (void)text_take_part(&line, ' ', &part); // the version
    (void)text_take_part(&line, ' ', &part);
    nghttp2_nv field = field_of(view_of_text(":status"), part);
    buffer_append(&fields, &field, sizeof field);
    while (text_take_part(&rest, '\n', &line)) {
        line.bytes--; // CR
        if (text_take_part(&line, ':', &part) && !view_is_text(part, "Connection")) {
            field = field_of(part, text_trim(line));
            buffer_append(&fields, &field, sizeof field);
        }
    }
    submit_header(stream, (const void *)fields.data, fields.bytes / sizeof field);
    buffer_fini(&fields);
    buffer_fini(&stream->message);
}

// Sends the header. Without a message, it also carries the status (gRPC's Trailers-Only).
static void begin_grpc(struct stream *stream)
{
    const struct etcd_method *method = stream->fields.method;
    bool has_data = count_ready(stream) > 0;
    // Clients repeat a refused stream by themselves, even a write. GOAWAY leads them elsewhere.
    // Nothing else makes Go's client repeat a RangeStream, or jetcd a write or a login (N5).
    bool is_repeatable = !has_data && method != nullptr && !method->takes_stream;
    if (is_repeatable &&
        (stream->is_unserved ||
         (stream->is_cut_off && (stream->fields.is_java || method->gives_stream)))) {
        if (stream->is_unserved) {
            goaway_drain(stream->session, REASON_STOPPING);
        } else {
            goaway_disown_reads(stream->session, REASON_CUT_OFF);
        }
        response_reset(stream, NGHTTP2_REFUSED_STREAM);
        return;
    }
    nghttp2_nv fields[FIELDS_MAX];
    size_t count = put_header(stream, fields);
    count += has_data ? 0 : put_trailers(stream, fields + count);
    submit_header(stream, fields, count);
}

void response_submit(struct stream *stream)
{
    if (stream->is_complete || (count_ready(stream) == 0 && !stream->has_ended)) {
        return;
    }
    if (!stream->has_response) {
        (stream->is_json ? begin_json : begin_grpc)(stream);
    } else if (count_ready(stream) == 0 && !stream->is_json) {
        submit_trailers(stream); // read_data() would wait for a window
    } else {
        (void)nghttp2_session_resume_data(stream->session->http2, stream->id);
    }
    state_mark_dirty(stream->session);
}

// Ends the upload of a request that is already answered. curl 7.88 would lose the reply to a reset,
// so a client of JSON may first send the rest.
void response_discard_input(struct stream *stream)
{
    struct grpc_session *session = stream->session;
    if (stream->is_json) {
        stream->deadline_ms = session->thread_state->now_ms + LIMIT_GRPC_REQUEST_MS;
        (void)nghttp2_submit_window_update(session->http2, NGHTTP2_FLAG_NONE, stream->id,
                                           DISCARDED_BYTES);
    } else {
        (void)nghttp2_submit_rst_stream(session->http2, NGHTTP2_FLAG_NONE, stream->id,
                                        NGHTTP2_NO_ERROR);
    }
}
