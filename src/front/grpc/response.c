#include "front/grpc/response.h"

#include "base/limits.h"
#include "front/etcd/failure.h"
#include "front/grpc/frames.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    FULL_BYTES = 64 * 1024,
    KEPT_BYTES_MAX = 4096, // a larger buffer is freed once it is sent
    STREAM_BYTES = 1536,   // its own state and the call's
    TEXT_BYTES = 512,
    DISCARDED_BYTES = 1 << 30, // of a refused request
};

static size_t count_unsent(const struct stream *stream)
{
    return stream->output.bytes - stream->sent_bytes;
}

bool response_is_full(const struct stream *stream)
{
    return count_unsent(stream) >= FULL_BYTES;
}

// Neither a stream nor a message in parts holds back other calls: a client may leave it unread.
static void count_output(struct stream *stream)
{
    const struct etcd_method *method = stream->fields.method;
    struct session *session = stream->session;
    struct hub *hub = session->hub;
    size_t change =
        count_unsent(stream) - stream->counted_unsent_bytes; // may wrap around
    bool has_shrunk = count_unsent(stream) < stream->counted_unsent_bytes;
    stream->counted_unsent_bytes = count_unsent(stream);
    hub->has_released = hub->has_released || has_shrunk;
    if (stream->is_lasting) {
        session->lasting_bytes += change;
        hub->lasting_bytes += change;
    } else if ((method == NULL || !method->gives_stream) && !stream->is_in_parts) {
        session->unsent_bytes += change;
    }
}

void response_count(struct stream *stream)
{
    struct session *session = stream->session;
    count_output(stream);
    state_count(session, &stream->counted_bytes,
                (state_is_open_ended(stream) ? 0 : STREAM_BYTES) +
                    stream->fields.token.bytes + stream->input.bytes +
                    stream->request_bytes + stream->output.bytes);
}

/* ---- from the call ---- */

static struct cs_buffer *extend(struct etcd_sink *sink)
{
    struct stream *stream = (struct stream *)sink;
    struct cs_buffer *output = &stream->output;
    if (stream->has_ended) {
        return NULL;
    }
    if (stream->sent_bytes > count_unsent(stream)) {
        output->bytes = count_unsent(stream);
        memmove(output->data, output->data + stream->sent_bytes, output->bytes);
        stream->sent_bytes = 0;
    }
    state_wake(stream);
    return output;
}

static void take_message(struct etcd_sink *sink, const ProtobufCMessage *message)
{
    struct stream *stream = (struct stream *)sink;
    if (stream->has_ended) {
        return;
    }
    struct cs_buffer *output = extend(sink);
    size_t start = output->bytes;
    (void)buffer_extend(output, PREFIX_BYTES);
    message_pack(output, message);
    frames_store(output->data + start, PREFIX_BYTES,
                 output->bytes - start - PREFIX_BYTES);
    response_count(stream);
}

static void announce(struct etcd_sink *sink, uint64_t bytes)
{
    struct stream *stream = (struct stream *)sink;
    if (stream->has_ended) {
        return;
    }
    stream->is_in_parts = true;
    stream->owed_bytes = PREFIX_BYTES + (size_t)bytes;
    frames_store(buffer_extend(extend(sink), PREFIX_BYTES), PREFIX_BYTES, bytes);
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
        stream->is_unserved = strcmp(text, FAILURE_STOPPED.text) == 0;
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
                                        .format = PARTS_PROTOBUF,
                                        .end = take_end};

bool response_fail(struct stream *stream, enum etcd_code code, const char *format, ...)
{
    char text[TEXT_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (stream->sink.may_have_written && code != ETCD_DEADLINE_EXCEEDED) {
        take_end(&stream->sink, FAILURE_TIMED_OUT.code, FAILURE_TIMED_OUT.text);
    } else {
        take_end(&stream->sink, code, text);
    }
    return false;
}

void response_reset(struct stream *stream, nghttp2_error_code code)
{
    stream->reset_code = (uint8_t)code;
    stream->has_ended = true;
    stream->sent_bytes = 0;
    stream->owed_bytes = 0;
    buffer_fini(&stream->output);
    response_count(stream);
    state_wake(stream);
}

/* ---- to the client ---- */

// Returns where the frame begins. Its fields follow.
static size_t begin_block(struct stream *stream, struct cs_buffer *out, uint8_t flags)
{
    size_t start = out->bytes;
    frames_put(out, (struct frame){.type = NGHTTP2_HEADERS,
                                   .flags = flags | NGHTTP2_FLAG_END_HEADERS,
                                   .id = stream->id});
    if (stream->session->owes_table_size) {
        stream->session->owes_table_size = false;
        *buffer_extend(out, 1) = 0x20; // size 0
    }
    state_earn(stream->session, CREDIT_PER_RESPONSE_FRAME);
    return start;
}

static void end_block(struct cs_buffer *out, size_t start)
{
    frames_store(out->data + start, 3, out->bytes - start - FRAME_HEAD_BYTES);
}

// The fields of nearly all responses are encoded by hand, with the static table of RFC 7541.
static void put_header(const struct stream *stream, struct cs_buffer *out)
{
    const struct fields *fields = &stream->fields;
    if (stream->is_json) {
        buffer_append(out, stream->message.data, stream->message.bytes);
        return;
    }
    // Beyond the limit, its method and type may have been ignored.
    if ((fields->is_post && fields->is_grpc) || fields->bytes > LIMIT_GRPC_HEADER_BYTES) {
        *buffer_extend(out, 1) = 0x88; // :status 200
    } else {
        frames_put_field(out, view_of_text(":status"),
                         view_of_text(fields->is_post ? "415" : "405"));
    }
    text_append(out, "\x0f\x10\x10"
                     "application/grpc"); // content-type
}

static void put_trailers(const struct stream *stream, struct cs_buffer *out)
{
    static const char OK[] = "\0\x0bgrpc-status\1"
                             "0";
    if (stream->code == ETCD_OK) {
        buffer_append(out, OK, sizeof OK - 1);
        return;
    }
    char code[16];
    (void)snprintf(code, sizeof code, "%d", (int)stream->code);
    frames_put_field(out, view_of_text("grpc-status"), view_of_text(code));
    if (stream->message.bytes > 0) {
        frames_put_field(out, view_of_text("grpc-message"),
                         view_of_buffer(&stream->message));
    }
}

// The bytes for DATA frames: its output, or else the padding of a message that has failed.
static size_t count_ready(const struct stream *stream)
{
    size_t bytes = count_unsent(stream);
    return bytes == 0 && stream->has_ended ? stream->owed_bytes : bytes;
}

static void drop_output(struct stream *stream, size_t bytes)
{
    bool was_full = response_is_full(stream);
    stream->sent_bytes += bytes;
    if (count_unsent(stream) == 0) {
        stream->sent_bytes = 0;
        stream->output.bytes = 0;
        bool has_next_part = stream->is_in_parts && !stream->has_ended;
        if (!has_next_part &&
            (stream->output.capacity_bytes > KEPT_BYTES_MAX || stream->is_lasting)) {
            buffer_fini(&stream->output);
        }
    }
    if (stream->awaits_output || (was_full && !response_is_full(stream))) {
        state_wake(stream);
    }
    response_count(stream);
}

static int64_t min_of(int64_t left, int64_t right)
{
    return left < right ? left : right;
}

// One frame, if the windows allow it.
static void put_data(struct stream *stream, struct cs_buffer *out)
{
    static const uint8_t ZEROS[FRAME_PAYLOAD_BYTES_MAX];
    struct session *session = stream->session;
    int64_t bytes =
        min_of(min_of((int64_t)count_ready(stream), FRAME_PAYLOAD_BYTES_MAX),
               min_of(state_output_window(stream), session->output_window_bytes));
    if (bytes <= 0) {
        return;
    }
    bool is_padding = count_unsent(stream) == 0;
    const uint8_t *data = is_padding ? ZEROS : stream->output.data + stream->sent_bytes;
    frames_put(out,
               (struct frame){NGHTTP2_DATA, 0, stream->id, view_of(data, (size_t)bytes)});
    stream->output_window_change -= bytes;
    stream->owed_bytes -= stream->is_in_parts ? (size_t)bytes : 0;
    stream->unread_ticks = 0;
    session->output_window_bytes -= bytes;
    session->has_sent_data = true;
    state_earn(session, CREDIT_PER_RESPONSE_FRAME);
    drop_output(stream, is_padding ? 0 : (size_t)bytes);
}

static void put_number(const struct stream *stream,
                       struct cs_buffer *out,
                       uint8_t type,
                       uint32_t number)
{
    uint8_t payload[4];
    frames_store(payload, sizeof payload, number);
    frames_put(out,
               (struct frame){type, 0, stream->id, view_of(payload, sizeof payload)});
}

static void put_end(struct stream *stream, struct cs_buffer *out)
{
    if (stream->reset_code != 0) {
        put_number(stream, out, NGHTTP2_RST_STREAM, stream->reset_code);
        return;
    }
    if (stream->is_json && stream->has_response) {
        frames_put(out, (struct frame){.type = NGHTTP2_DATA,
                                       .flags = NGHTTP2_FLAG_END_STREAM,
                                       .id = stream->id});
    } else {
        size_t start = begin_block(stream, out, NGHTTP2_FLAG_END_STREAM);
        if (!stream->has_response) {
            put_header(stream, out);
        }
        if (!stream->is_json) {
            put_trailers(stream, out);
        }
        end_block(out, start);
    }
    // The rest of the request is not needed. curl 7.88 would lose the reply to a reset, so a client
    // of JSON may send that rest instead.
    if (!stream->has_input_ended && stream->is_json) {
        put_number(stream, out, NGHTTP2_WINDOW_UPDATE, DISCARDED_BYTES);
    } else if (!stream->has_input_ended) {
        put_number(stream, out, NGHTTP2_RST_STREAM, NGHTTP2_NO_ERROR);
    }
}

bool response_write(struct stream *stream, struct cs_buffer *out)
{
    struct session *session = stream->session;
    if (!stream->has_response && count_ready(stream) > 0) {
        size_t start = begin_block(stream, out, 0);
        put_header(stream, out);
        end_block(out, start);
        stream->has_response = true;
        if (stream->is_json) {
            buffer_fini(&stream->message);
        }
    }
    put_data(stream, out);
    if (count_ready(stream) == 0 && stream->has_ended) {
        put_end(stream, out);
        return true;
    }
    if (count_ready(stream) == 0 || state_output_window(stream) <= 0) {
        state_line_up(stream, NULL);
    } else {
        state_line_up(stream, session->output_window_bytes > 0 ? &session->sending
                                                               : &session->blocked);
    }
    return false;
}

void response_resume(struct stream *stream)
{
    if (stream->line == NULL && stream->has_response && count_ready(stream) > 0) {
        state_line_up(stream, &stream->session->sending);
    }
}

void response_submit(struct stream *stream)
{
    struct session *session = stream->session;
    const struct etcd_method *method = stream->fields.method;
    if (count_ready(stream) == 0 && !stream->has_ended) {
        return;
    }
    // Clients repeat a refused stream by themselves, even a write. GOAWAY leads them elsewhere.
    if (stream->is_unserved && !stream->has_response && count_ready(stream) == 0 &&
        method != NULL && !method->takes_stream) {
        stream->reset_code = NGHTTP2_REFUSED_STREAM;
        frames_drain(session, REASON_STOPPING);
    }
    // Trailers need no window.
    if (stream->line == NULL || count_ready(stream) == 0) {
        state_line_up(stream, &session->sending);
    }
    state_mark_dirty(session);
}
