#include "front/grpc/session.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/recycler.h"
#include "front/grpc/response.h"
#include "front/grpc/stream.h"

enum {
    // The windows of the streams bound the input, so this one only has to be large.
    CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024,
    QUEUED_FRAME_BYTES = 256,
    QUEUED_FRAMES_MAX = 4 * LIMIT_GRPC_CALLS,
    // A frame without data costs one credit, and a connection without credit is closed. That stops
    // floods of pings, settings and resets. Responses earn credit, since clients react to them.
    CREDIT_MAX = 4 * LIMIT_GRPC_CALLS,
    CREDIT_PER_TICK = 500,
    CREDIT_PER_RESPONSE_FRAME = 4,
    STRANGER_GRACE_MS = 2000, // from its GOAWAY until it is closed
};

static void earn(struct session *session, int32_t credit)
{
    int32_t max =
        CREDIT_MAX + CREDIT_PER_RESPONSE_FRAME * (int32_t)session->open_ended_count;
    session->credit = session->credit < max - credit ? session->credit + credit : max;
}

/* ---- nghttp2's callbacks ---- */

static int
on_begin_frame(nghttp2_session *http2, const nghttp2_frame_hd *header, void *context)
{
    (void)http2;
    struct session *session = context;
    session->credit -= header->type == NGHTTP2_DATA && header->length > 0 ? 0 : 1;
    return 0;
}

static int
on_begin_headers(nghttp2_session *http2, const nghttp2_frame *frame, void *context)
{
    struct session *session = context;
    // GOAWAY may still be queued. The client will repeat this call, so it must not run here.
    if (session->is_draining) {
        return 0;
    }
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        int32_t id = frame->hd.stream_id;
        CHECK(nghttp2_session_set_stream_user_data(http2, id, stream_new(session, id)) ==
              0);
    }
    return 0;
}

// NOLINTNEXTLINE(readability-function-size): the parameters are nghttp2's
static int on_header(nghttp2_session *http2,
                     const nghttp2_frame *frame,
                     const uint8_t *name,
                     size_t name_bytes,
                     const uint8_t *value,
                     size_t value_bytes,
                     uint8_t flags,
                     void *context)
{
    (void)flags;
    (void)context;
    struct stream *stream =
        nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id);
    if (stream != NULL && !stream->has_fields) {
        fields_add(&stream->fields, view_of(name, name_bytes),
                   view_of(value, value_bytes));
    }
    return 0;
}

static int on_data(nghttp2_session *http2,
                   uint8_t flags,
                   int32_t id,
                   const uint8_t *data,
                   size_t bytes,
                   void *context)
{
    (void)flags;
    (void)context;
    struct stream *stream = nghttp2_session_get_stream_user_data(http2, id);
    if (stream != NULL) {
        stream_receive(stream, view_of(data, bytes));
    }
    return nghttp2_session_consume_connection(http2, bytes) == 0
               ? 0
               : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int on_frame(nghttp2_session *http2, const nghttp2_frame *frame, void *context)
{
    (void)context;
    struct stream *stream =
        nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id);
    if (stream == NULL ||
        (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)) {
        return 0;
    }
    if (!stream->has_fields) {
        stream_begin(stream);
    }
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
        stream->has_input_ended = true;
    }
    state_wake(stream);
    return 0;
}

static int
on_frame_sent(nghttp2_session *http2, const nghttp2_frame *frame, void *context)
{
    int32_t id = frame->hd.stream_id;
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) {
        return 0;
    }
    earn(context, CREDIT_PER_RESPONSE_FRAME);
    struct stream *stream = nghttp2_session_get_stream_user_data(http2, id);
    ((struct session *)context)->has_sent_data |= frame->hd.type == NGHTTP2_DATA;
    if (stream != NULL) {
        stream->unread_ticks = 0;
        if (stream->awaits_output) {
            state_wake(stream);
        }
    }
    // After the trailers, the client need not send the rest of its request.
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
        nghttp2_session_get_stream_remote_close(http2, id) == 0) {
        (void)nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
    }
    return 0;
}

static int
on_stream_closed(nghttp2_session *http2, int32_t id, uint32_t error, void *context)
{
    (void)error;
    (void)context;
    struct stream *stream = nghttp2_session_get_stream_user_data(http2, id);
    if (stream != NULL) {
        stream_destroy(stream);
    }
    return 0;
}

/* ---- nghttp2's memory ---- */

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

/* ---- the session ---- */

static void open_http2(struct session *session)
{
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    nghttp2_mem memory = {NULL, allocate, release, allocate_zeroed, resize};
    CHECK(nghttp2_session_callbacks_new(&callbacks) == 0 &&
          nghttp2_option_new(&option) == 0);
    nghttp2_session_callbacks_set_on_begin_frame_callback(callbacks, on_begin_frame);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);
    // Its checks would reject etcdctl 3.4, which sends a URL as `:authority`.
    nghttp2_option_set_no_http_messaging(option, 1);
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_option_set_no_closed_streams(option, 1);
    // The credit replaces its limit of 33 resets a second, which busy clients exceed.
    nghttp2_option_set_stream_reset_rate_limit(option, UINT32_MAX, UINT32_MAX);
    CHECK(nghttp2_session_server_new3(&session->http2, callbacks, session, option,
                                      &memory) == 0);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
}

void session_init(struct session *session)
{
    static const nghttp2_settings_entry SETTINGS[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, LIMIT_GRPC_CALLS},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, LIMIT_GRPC_HEADER_BYTES}};
    TAILQ_INIT(&session->streams);
    session->credit = CREDIT_MAX;
    session->streams_max = LIMIT_GRPC_CALLS;
    session->opened_ms = session->hub->now_ms;
    session->active_ms = session->hub->now_ms;
    open_http2(session);
    CHECK(nghttp2_submit_settings(session->http2, NGHTTP2_FLAG_NONE, SETTINGS,
                                  sizeof SETTINGS / sizeof SETTINGS[0]) == 0);
    CHECK(nghttp2_session_set_local_window_size(session->http2, NGHTTP2_FLAG_NONE, 0,
                                                CONNECTION_WINDOW_BYTES) == 0);
    session_count(session, 0);
    state_mark_dirty(session);
}

void session_fini(struct session *session)
{
    struct stream *stream = NULL;
    struct stream *next = NULL;
    nghttp2_session_del(session->http2); // calls no callback
    TAILQ_FOREACH_SAFE(stream, &session->streams, siblings, next)
    {
        stream_destroy(stream);
    }
    state_count(session, &session->counted_bytes, 0);
    state_set_standing(session, 0);
    state_mark_clean(session);
}

bool session_wants_input(const struct session *session)
{
    return nghttp2_session_get_outbound_queue_size(session->http2) < QUEUED_FRAMES_MAX;
}

void session_receive(struct session *session, struct cs_view bytes)
{
    if (session->is_broken || bytes.bytes == 0) {
        return;
    }
    ssize_t used = nghttp2_session_mem_recv(session->http2, bytes.data, bytes.bytes);
    bool is_flood = session->credit < 0 || used == NGHTTP2_ERR_FLOODED;
    if (used < 0 || is_flood) {
        session->is_broken = true;
        (void)nghttp2_session_terminate_session(session->http2,
                                                is_flood ? NGHTTP2_ENHANCE_YOUR_CALM
                                                         : NGHTTP2_PROTOCOL_ERROR);
    }
    state_mark_dirty(session);
}

void session_send(struct session *session, struct cs_buffer *out, size_t bytes)
{
    while (out->bytes < bytes) {
        const uint8_t *frame = NULL;
        ssize_t got = nghttp2_session_mem_send(session->http2, &frame);
        if (got <= 0) {
            session->is_broken = session->is_broken || got < 0;
            return;
        }
        buffer_append(out, frame, (size_t)got);
    }
}

void session_count(struct session *session, size_t unsent_bytes)
{
    size_t frames = nghttp2_session_get_outbound_queue_size(session->http2);
    size_t stranger_bytes = session->is_trusted ? 0 : SESSION_BYTES;
    state_count_standing(session);
    state_count(session, &session->counted_bytes,
                stranger_bytes + frames * QUEUED_FRAME_BYTES + unsent_bytes);
}

bool session_is_over(const struct session *session)
{
    return nghttp2_session_want_read(session->http2) == 0 &&
           nghttp2_session_want_write(session->http2) == 0;
}

void session_tick(struct session *session)
{
    uint64_t age_ms = session->hub->now_ms - session->opened_ms;
    struct stream *stream = NULL;
    earn(session, CREDIT_PER_TICK);
    TAILQ_FOREACH(stream, &session->streams, siblings)
    {
        stream_tick(stream);
    }
    session->has_sent_data = false;
    if (!session->is_trusted && age_ms >= LIMIT_GRPC_STRANGER_MS) {
        session_drain(session);
        session->is_broken =
            session->is_broken || age_ms >= LIMIT_GRPC_STRANGER_MS + STRANGER_GRACE_MS;
        state_mark_dirty(session);
    }
}

void session_drain(struct session *session)
{
    state_drain(session);
}

void session_distrust(struct session *session, const char *reason)
{
    struct stream *stream = NULL;
    if (session->is_distrusted) {
        return;
    }
    session->is_distrusted = true;
    session_drain(session);
    TAILQ_FOREACH(stream, &session->streams, siblings)
    {
        if (!stream_is_undecided(stream)) {
            (void)response_fail(stream, ETCD_UNAUTHENTICATED, "%s", reason);
        }
    }
}

void session_stop(struct session *session)
{
    struct stream *stream = NULL;
    session_drain(session);
    TAILQ_FOREACH(stream, &session->streams, siblings)
    {
        (void)response_fail(stream, ETCD_UNAVAILABLE, "etcdserver: %s",
                            stream_is_undecided(stream) ? "request timed out"
                                                        : "server stopped");
    }
}
