#include "front/grpc/response.h"

#include "base/limits.h"
#include "front/etcd/failure.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    FULL_BYTES = 64 * 1024,
    KEPT_BYTES_MAX = 4096, // a larger buffer is freed once it is sent
    STREAM_BYTES = 1536,   // its own state, nghttp2's and the call's
    TEXT_BYTES = 512,
    FIELDS_MAX = 4,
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
static void count_output(struct stream *stream, const struct etcd_method *method)
{
    struct session *session = stream->session;
    struct hub *hub = session->hub;
    size_t change =
        count_unsent(stream) - stream->counted_unsent_bytes; // may wrap around
    bool has_shrunk = count_unsent(stream) < stream->counted_unsent_bytes;
    stream->counted_unsent_bytes = count_unsent(stream);
    hub->has_released = hub->has_released || has_shrunk;
    if (method->is_lasting) {
        session->lasting_bytes += change;
        hub->lasting_bytes += change;
    } else if (!method->gives_stream && !stream->is_in_parts) {
        session->unsent_bytes += change;
    }
}

void response_count(struct stream *stream)
{
    struct session *session = stream->session;
    if (stream->fields.method != NULL) {
        count_output(stream, stream->fields.method);
    }
    state_count(session, &stream->counted_bytes,
                (stream->is_open_ended ? 0 : STREAM_BYTES) + stream->fields.token.bytes +
                    stream->input.bytes + stream->request_bytes + stream->output.bytes);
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

// The flag is the highest byte, 0.
static void store_prefix(uint8_t *to, uint64_t bytes)
{
    for (size_t i = 0; i < PREFIX_BYTES; i++) {
        to[i] = (uint8_t)(bytes >> 8 * (PREFIX_BYTES - 1 - i));
    }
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
    store_prefix(output->data + start, output->bytes - start - PREFIX_BYTES);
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

/* ---- to nghttp2 ---- */

// The name must be a literal. nghttp2 copies the value.
static nghttp2_nv field_of(const char *name, struct cs_view value)
{
    return (nghttp2_nv){.name = message_bytes(view_of_text(name)).data,
                        .namelen = strlen(name),
                        .value = message_bytes(value).data,
                        .valuelen = value.bytes,
                        .flags = NGHTTP2_NV_FLAG_NO_COPY_NAME};
}

static size_t put_header(const struct stream *stream, nghttp2_nv *out)
{
    const char *status = !stream->fields.is_post   ? "405"
                         : !stream->fields.is_grpc ? "415"
                                                   : "200";
    if (stream->fields.bytes > LIMIT_GRPC_HEADER_BYTES) {
        status = "200"; // its method and type may have been ignored
    }
    out[0] = field_of(":status", view_of_text(status));
    out[1] = field_of("content-type", view_of_text("application/grpc"));
    return 2;
}

static size_t put_trailers(const struct stream *stream, nghttp2_nv *out)
{
    static const char *const CODES[ETCD_UNAUTHENTICATED + 1] = {
        "0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
        "9", "10", "11", "12", "13", "14", "15", "16"};
    out[0] = field_of("grpc-status", view_of_text(CODES[stream->code]));
    out[1] = field_of("grpc-message", view_of_buffer(&stream->message));
    return stream->message.bytes > 0 ? 2 : 1;
}

static size_t take_output(struct stream *stream, uint8_t *out, size_t capacity_bytes)
{
    size_t bytes =
        count_unsent(stream) < capacity_bytes ? count_unsent(stream) : capacity_bytes;
    bool was_full = response_is_full(stream);
    if (bytes == 0) {
        return 0;
    }
    memcpy(out, stream->output.data + stream->sent_bytes, bytes);
    stream->sent_bytes += bytes;
    if (count_unsent(stream) == 0) {
        stream->sent_bytes = 0;
        stream->output.bytes = 0;
        bool has_next_part = stream->is_in_parts && !stream->has_ended;
        if (!has_next_part &&
            (stream->output.capacity_bytes > KEPT_BYTES_MAX || stream->link != NULL)) {
            buffer_fini(&stream->output);
        }
    }
    if (was_full && !response_is_full(stream)) {
        state_wake(stream);
    }
    response_count(stream);
    return bytes;
}

// NOLINTNEXTLINE(readability-function-size): the parameters are nghttp2's
static ssize_t read_data(nghttp2_session *http2,
                         int32_t id,
                         uint8_t *out,
                         size_t capacity_bytes,
                         uint32_t *flags,
                         nghttp2_data_source *source,
                         void *context)
{
    (void)context;
    struct stream *stream = source->ptr;
    size_t bytes = take_output(stream, out, capacity_bytes);
    if (stream->is_in_parts) {
        if (bytes == 0 && stream->has_ended) {
            bytes =
                stream->owed_bytes < capacity_bytes ? stream->owed_bytes : capacity_bytes;
            memset(out, 0, bytes);
        }
        stream->owed_bytes -= bytes;
    }
    if (count_unsent(stream) > 0 || stream->owed_bytes > 0 || !stream->has_ended) {
        return bytes > 0 ? (ssize_t)bytes : NGHTTP2_ERR_DEFERRED;
    }
    nghttp2_nv fields[FIELDS_MAX];
    size_t count = put_trailers(stream, fields);
    *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    return nghttp2_submit_trailer(http2, id, fields, count) == 0
               ? (ssize_t)bytes
               : NGHTTP2_ERR_CALLBACK_FAILURE;
}

// gRPC clients repeat a refused stream by themselves, even a write. GOAWAY leads them elsewhere.
static bool maybe_refuse(struct stream *stream)
{
    const struct etcd_method *method = stream->fields.method;
    if (!stream->is_unserved || count_unsent(stream) > 0 || method == NULL ||
        method->takes_stream) {
        return false;
    }
    state_drain(stream->session);
    stream->has_response = true;
    (void)nghttp2_submit_rst_stream(stream->session->http2, NGHTTP2_FLAG_NONE, stream->id,
                                    NGHTTP2_REFUSED_STREAM);
    return true;
}

void response_submit(struct stream *stream)
{
    struct session *session = stream->session;
    if (count_unsent(stream) == 0 && !stream->has_ended) {
        return;
    }
    state_mark_dirty(session);
    if (stream->has_response) {
        (void)nghttp2_session_resume_data(session->http2,
                                          stream->id); // if it was deferred
        return;
    }
    if (maybe_refuse(stream)) {
        return;
    }
    const nghttp2_data_provider data = {.source.ptr = stream, .read_callback = read_data};
    bool has_data = count_unsent(stream) > 0;
    nghttp2_nv fields[FIELDS_MAX];
    size_t count = put_header(stream, fields);
    count += has_data ? 0 : put_trailers(stream, fields + count);
    stream->has_response = true;
    if (nghttp2_submit_response(session->http2, stream->id, fields, count,
                                has_data ? &data : NULL) != 0) {
        session->is_broken = true;
    }
}
