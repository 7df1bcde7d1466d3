#include "front/grpc/reader.h"

#include "base/check.h"
#include "base/recycler.h"
#include "front/grpc/exchange.h"
#include "front/grpc/frames.h"
#include "front/grpc/response.h"
#include "front/grpc/stream.h"

enum {
    // The windows of the streams bound the input, so this one only has to be large.
    CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024,
    BLOCK_BYTES_MAX =
        256 * 1024, // of encoded fields; a smaller excess fails only its call
    PRIORITY_BYTES = 5,
    SETTING_BYTES = 6,
    PING_BYTES = 8,
};

static struct cs_view after(struct cs_view view, size_t bytes)
{
    return view_of(view.data + bytes, view.bytes - bytes);
}

/* ---- the decoder of header fields ---- */

static void *allocate(size_t bytes, void *context)
{
    (void)context;
    return recycler_alloc(bytes);
}

static void release(void *memory, void *context)
{
    (void)context;
    recycler_free(memory);
}

static void *allocate_zeroed(size_t count, size_t bytes, void *context)
{
    (void)context;
    return alloc_zeroed(count, bytes);
}

static void *resize(void *memory, size_t bytes, void *context)
{
    (void)context;
    return alloc_resize(memory, bytes);
}

void reader_init(struct session *session)
{
    static nghttp2_mem memory = {NULL, allocate, release, allocate_zeroed, resize};
    CHECK(nghttp2_hd_inflate_new2(&session->reader.inflater, &memory) == 0);
    frames_queue_settings(session);
    frames_queue_number(session, NGHTTP2_WINDOW_UPDATE, 0,
                        CONNECTION_WINDOW_BYTES - STREAM_WINDOW_BYTES);
}

void reader_fini(struct session *session)
{
    nghttp2_hd_inflate_del(session->reader.inflater);
    buffer_fini(&session->reader.partial);
    buffer_fini(&session->reader.kept);
}

static void
take_field(struct reader *reader, struct fields *fields, const nghttp2_nv *field)
{
    struct cs_view name = view_of(field->name, field->namelen);
    struct cs_view value = view_of(field->value, field->valuelen);
    fields_add(fields, name, value);
    if (fields->method == NULL && fields->bytes <= LIMIT_GRPC_HEADER_BYTES) {
        exchange_keep_field(&reader->kept, name, value);
    }
}

// Without `fields`, it only keeps the header table in step with the client's.
static bool inflate(struct session *session, struct frame frame, struct fields *fields)
{
    nghttp2_hd_inflater *inflater = session->reader.inflater;
    bool is_last = (frame.flags & NGHTTP2_FLAG_END_HEADERS) != 0;
    int flags = 0;
    do {
        nghttp2_nv field;
        flags = 0;
        ssize_t used = nghttp2_hd_inflate_hd2(
            inflater, &field, &flags, frame.payload.data, frame.payload.bytes, is_last);
        if (used < 0) {
            return frames_fail(session, NGHTTP2_COMPRESSION_ERROR,
                               "a header field is malformed, or larger than 64 KiB");
        }
        frame.payload = after(frame.payload, (size_t)used);
        if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0 && fields != NULL) {
            take_field(&session->reader, fields, &field);
        }
    } while ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0);
    if (is_last) {
        (void)nghttp2_hd_inflate_end_headers(inflater);
    }
    return true;
}

/* ---- the frames of a stream ---- */

static void
take_fragment(struct session *session, struct frame frame, struct stream *stream)
{
    struct reader *reader = &session->reader;
    bool is_first = stream != NULL && !stream->has_fields; // trailers are ignored
    reader->block_bytes += frame.payload.bytes;
    if (reader->block_bytes > BLOCK_BYTES_MAX) {
        (void)frames_fail(session, NGHTTP2_ENHANCE_YOUR_CALM,
                          "the header fields of a request are larger than 256 KiB");
        return;
    }
    if (!inflate(session, frame, is_first ? &stream->fields : NULL) ||
        (frame.flags & NGHTTP2_FLAG_END_HEADERS) == 0) {
        return;
    }
    reader->block_id = 0;
    if (is_first) {
        stream_begin(stream);
        buffer_fini(&reader->kept);
    }
    if (stream != NULL) {
        state_wake(stream);
    }
}

// Removes the padding, and `skipped_bytes` before the content.
static bool strip(struct session *session, struct frame *frame, size_t skipped_bytes)
{
    size_t padding_bytes = 0;
    if ((frame->flags & NGHTTP2_FLAG_PADDED) != 0) {
        padding_bytes = frame->payload.bytes > 0 ? frame->payload.data[0] : 0;
        skipped_bytes++;
    }
    if (skipped_bytes + padding_bytes > frame->payload.bytes) {
        return frames_fail(session, NGHTTP2_PROTOCOL_ERROR,
                           "a frame is shorter than its padding and priority");
    }
    frame->payload = after(frame->payload, skipped_bytes);
    frame->payload.bytes -= padding_bytes;
    return true;
}

static struct stream *open_stream(struct session *session, uint32_t id)
{
    session->reader.opened_id = id;
    // The client repeats a call behind GOAWAY elsewhere, so it must not run here.
    if (session->is_draining) {
        return NULL;
    }
    if (session->index.count >= session->streams_max) {
        frames_queue_number(session, NGHTTP2_RST_STREAM, id, NGHTTP2_REFUSED_STREAM);
        return NULL;
    }
    session->served_id = id;
    return stream_new(session, id);
}

static void take_headers(struct session *session, struct frame frame)
{
    bool has_priority = (frame.flags & NGHTTP2_FLAG_PRIORITY) != 0;
    if (!strip(session, &frame, has_priority ? PRIORITY_BYTES : 0)) {
        return;
    }
    struct stream *stream = frame.id > session->reader.opened_id
                                ? open_stream(session, frame.id)
                                : index_find(&session->index, frame.id);
    if (stream != NULL && (frame.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
        stream->has_input_ended = true;
    }
    session->reader.block_id = frame.id;
    session->reader.block_bytes = 0;
    take_fragment(session, frame, stream);
}

static void take_data(struct session *session, struct frame frame)
{
    struct reader *reader = &session->reader;
    struct stream *stream = index_find(&session->index, frame.id);
    size_t bytes = frame.payload.bytes; // windows count the padding
    reader->data_bytes += (uint32_t)bytes;
    if (reader->data_bytes >= CONNECTION_WINDOW_BYTES / 2) {
        frames_queue_number(session, NGHTTP2_WINDOW_UPDATE, 0, reader->data_bytes);
        reader->data_bytes = 0;
    }
    if (!strip(session, &frame, 0) || stream == NULL || stream->has_input_ended) {
        return;
    }
    if (bytes > stream->input_window_bytes) {
        frames_queue_number(session, NGHTTP2_RST_STREAM, frame.id,
                            NGHTTP2_FLOW_CONTROL_ERROR);
        stream_destroy(stream);
        return;
    }
    stream->input_window_bytes -= bytes;
    stream->has_input_ended = (frame.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    stream_receive(stream, frame.payload);
    state_wake(stream);
}

static void widen(int64_t *window_bytes, struct cs_view payload)
{
    *window_bytes += frames_load(payload.data, 4) & INT32_MAX;
    *window_bytes = *window_bytes < INT32_MAX ? *window_bytes : INT32_MAX;
}

static void take_window(struct session *session, struct frame frame)
{
    struct stream *stream = index_find(&session->index, frame.id);
    if (frame.id == 0) {
        widen(&session->output_window_bytes, frame.payload);
    } else if (stream != NULL) {
        widen(&stream->output_window_change, frame.payload);
        response_resume(stream);
    }
}

static void take_reset(struct session *session, struct frame frame)
{
    struct stream *stream = index_find(&session->index, frame.id);
    if (stream != NULL) {
        stream_destroy(stream);
    }
}

/* ---- the frames of the connection ---- */

static void take_settings(struct session *session, struct frame frame)
{
    for (size_t at = 0; at < frame.payload.bytes; at += SETTING_BYTES) {
        uint32_t name = frames_load(frame.payload.data + at, 2);
        uint32_t value = frames_load(frame.payload.data + at + 2, 4);
        if (name == NGHTTP2_SETTINGS_HEADER_TABLE_SIZE) {
            session->owes_table_size = true;
        } else if (name == NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE) {
            session->initial_window_bytes = value < INT32_MAX ? value : INT32_MAX;
            session->reader.has_new_window = true;
        }
    }
    frames_queue(session,
                 (struct frame){.type = NGHTTP2_SETTINGS, .flags = NGHTTP2_FLAG_ACK});
}

static bool has_valid_size(struct frame frame)
{
    switch (frame.type) {
    case NGHTTP2_RST_STREAM:
    case NGHTTP2_WINDOW_UPDATE:
        return frame.payload.bytes == 4;
    case NGHTTP2_SETTINGS:
        return frame.payload.bytes % SETTING_BYTES == 0;
    case NGHTTP2_PING:
        return frame.payload.bytes == PING_BYTES;
    default:
        return true;
    }
}

static bool has_valid_id(struct frame frame)
{
    switch (frame.type) {
    case NGHTTP2_HEADERS:
        return frame.id % 2 == 1;
    case NGHTTP2_DATA:
    case NGHTTP2_RST_STREAM:
    case NGHTTP2_CONTINUATION:
        return frame.id != 0;
    case NGHTTP2_SETTINGS:
    case NGHTTP2_PING:
        return frame.id == 0;
    default:
        return true;
    }
}

// A known client may begin and cancel calls at any rate, and may send a ping with each reset.
static int32_t cost_of(const struct session *session, struct frame frame)
{
    switch (frame.type) {
    case NGHTTP2_DATA:
        return frame.payload.bytes == 0 &&
               !(session->is_trusted && (frame.flags & NGHTTP2_FLAG_END_STREAM) != 0);
    case NGHTTP2_HEADERS:
    case NGHTTP2_WINDOW_UPDATE:
        return session->is_trusted ? 0 : 1;
    case NGHTTP2_RST_STREAM:
        return session->is_trusted ? -1 : 1;
    default:
        return 1;
    }
}

static bool check(struct session *session, struct frame frame)
{
    uint32_t continued_id = frame.type == NGHTTP2_CONTINUATION ? frame.id : 0;
    state_earn(session, -cost_of(session, frame));
    if (session->credit < 0) {
        return frames_fail(session, NGHTTP2_ENHANCE_YOUR_CALM,
                           session->is_trusted
                               ? "too many pings, settings or empty frames"
                               : "too many frames without an accepted credential");
    }
    if (!has_valid_size(frame)) {
        return frames_fail(session, NGHTTP2_FRAME_SIZE_ERROR,
                           "a frame has the wrong size for its type");
    }
    if (!has_valid_id(frame)) {
        return frames_fail(session, NGHTTP2_PROTOCOL_ERROR,
                           "a frame has an invalid stream id for its type");
    }
    if (continued_id != session->reader.block_id) {
        return frames_fail(session, NGHTTP2_PROTOCOL_ERROR,
                           "CONTINUATION is missing or out of place");
    }
    return frame.type != NGHTTP2_PUSH_PROMISE ||
           frames_fail(session, NGHTTP2_PROTOCOL_ERROR, "a client sent PUSH_PROMISE");
}

static void take_frame(struct session *session, struct frame frame)
{
    bool is_ack = (frame.flags & NGHTTP2_FLAG_ACK) != 0;
    if (frame.type == NGHTTP2_HEADERS) {
        take_headers(session, frame);
    } else if (frame.type == NGHTTP2_DATA) {
        take_data(session, frame);
    } else if (frame.type == NGHTTP2_CONTINUATION) {
        take_fragment(session, frame, index_find(&session->index, frame.id));
    } else if (frame.type == NGHTTP2_WINDOW_UPDATE) {
        take_window(session, frame);
    } else if (frame.type == NGHTTP2_RST_STREAM) {
        take_reset(session, frame);
    } else if (frame.type == NGHTTP2_SETTINGS && !is_ack) {
        take_settings(session, frame);
    } else if (frame.type == NGHTTP2_PING && !is_ack) {
        frame.flags = NGHTTP2_FLAG_ACK;
        frames_queue(session, frame);
    }
}

/* ---- bytes ---- */

// The size of the preface or frame with which the bytes begin, or of its head if that is cut off.
static size_t measure(const struct reader *reader, struct cs_view bytes)
{
    if (!reader->has_preface) {
        return NGHTTP2_CLIENT_MAGIC_LEN;
    }
    return FRAME_HEAD_BYTES +
           (bytes.bytes < FRAME_HEAD_BYTES ? 0 : frames_load(bytes.data, 3));
}

static void take_whole(struct session *session, struct cs_view bytes)
{
    if (!session->reader.has_preface) {
        session->reader.has_preface =
            view_is_text(bytes, NGHTTP2_CLIENT_MAGIC) ||
            frames_fail(session, NGHTTP2_PROTOCOL_ERROR, "the preface is malformed");
        return;
    }
    const struct frame frame = {.type = bytes.data[3],
                                .flags = bytes.data[4],
                                .id = frames_load(bytes.data + 5, 4) & INT32_MAX,
                                .payload = after(bytes, FRAME_HEAD_BYTES)};
    if (check(session, frame)) {
        take_frame(session, frame);
    }
}

// Takes at most one frame, and returns the number of bytes that it has used.
static size_t take_some(struct session *session, struct cs_view bytes)
{
    struct reader *reader = &session->reader;
    struct cs_buffer *partial = &reader->partial;
    size_t needed = measure(reader, partial->bytes > 0 ? view_of_buffer(partial) : bytes);
    if (needed > FRAME_HEAD_BYTES + FRAME_PAYLOAD_BYTES_MAX) {
        (void)frames_fail(session, NGHTTP2_FRAME_SIZE_ERROR,
                          "a frame is larger than 16384 bytes");
        return bytes.bytes;
    }
    if (partial->bytes == 0 && needed <= bytes.bytes) {
        take_whole(session, view_of(bytes.data, needed));
        return needed;
    }
    needed -= partial->bytes;
    size_t used = needed < bytes.bytes ? needed : bytes.bytes;
    buffer_append(partial, bytes.data, used);
    if (partial->bytes == measure(reader, view_of_buffer(partial))) {
        take_whole(session, view_of_buffer(partial));
        buffer_fini(partial);
    }
    return used;
}

void reader_take(struct session *session, struct cs_view bytes)
{
    struct stream *stream = NULL;
    while (bytes.bytes > 0 && !session->is_broken) {
        bytes = after(bytes, take_some(session, bytes));
    }
    if (session->reader.has_new_window) { // once, however many SETTINGS have come
        session->reader.has_new_window = false;
        TAILQ_FOREACH(stream, &session->streams, siblings)
        {
            response_resume(stream);
        }
    }
}
