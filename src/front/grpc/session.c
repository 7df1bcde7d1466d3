#include "front/grpc/session.h"

#include "base/limits.h"
#include "front/grpc/frames.h"
#include "front/grpc/reader.h"
#include "front/grpc/response.h"
#include "front/grpc/stream.h"

enum {
    CONTROL_BYTES_MAX = 128 * 1024,
    STRANGER_GRACE_MS = 2000, // from its GOAWAY until it is closed
};

void session_init(struct session *session)
{
    TAILQ_INIT(&session->streams);
    TAILQ_INIT(&session->sending);
    TAILQ_INIT(&session->blocked);
    session->output_window_bytes = STREAM_WINDOW_BYTES;
    session->initial_window_bytes = STREAM_WINDOW_BYTES;
    session->credit = CREDIT_MAX;
    session->streams_max = LIMIT_GRPC_CALLS;
    session->opened_ms = session->hub->now_ms;
    session->active_ms = session->hub->now_ms;
    reader_init(session);
    session_count(session, 0);
}

void session_fini(struct session *session)
{
    struct stream *stream = NULL;
    struct stream *next = NULL;
    TAILQ_FOREACH_SAFE(stream, &session->streams, siblings, next)
    {
        stream_destroy(stream);
    }
    reader_fini(session);
    buffer_fini(&session->control);
    state_count(session, &session->counted_bytes, 0);
    state_set_standing(session, 0);
    state_mark_clean(session);
}

bool session_wants_input(const struct session *session)
{
    return session->control.bytes < CONTROL_BYTES_MAX;
}

void session_receive(struct session *session, struct cs_view bytes)
{
    reader_take(session, bytes);
    state_mark_dirty(session);
}

void session_send(struct session *session, struct cs_buffer *out, size_t bytes)
{
    if (session->is_withheld && !session->is_broken) {
        return;
    }
    buffer_append(out, session->control.data, session->control.bytes);
    buffer_fini(&session->control);
    while (out->bytes < bytes && !session->is_broken) {
        struct stream *stream =
            session->output_window_bytes > 0 && !TAILQ_EMPTY(&session->blocked)
                ? TAILQ_FIRST(&session->blocked)
                : TAILQ_FIRST(&session->sending);
        if (stream == NULL) {
            return;
        }
        if (response_write(stream, out)) {
            stream_destroy(stream);
        }
    }
}

void session_count(struct session *session, size_t unsent_bytes)
{
    size_t stranger_bytes = session->is_trusted ? 0 : SESSION_BYTES;
    state_count_standing(session);
    state_count(session, &session->counted_bytes,
                stranger_bytes + session->control.capacity_bytes + unsent_bytes);
}

bool session_is_over(const struct session *session)
{
    return session->is_draining && TAILQ_EMPTY(&session->streams) &&
           session->control.bytes == 0;
}

void session_tick(struct session *session)
{
    uint64_t age_ms = session->hub->now_ms - session->opened_ms;
    struct stream *stream = NULL;
    state_earn(session, CREDIT_PER_TICK);
    TAILQ_FOREACH(stream, &session->streams, siblings)
    {
        stream_tick(stream);
    }
    session->has_sent_data = false;
    if (!session->is_trusted && age_ms >= LIMIT_GRPC_STRANGER_MS) {
        session_drain(session, "no call has had a valid credential for 30 s");
        session->is_broken =
            session->is_broken || age_ms >= LIMIT_GRPC_STRANGER_MS + STRANGER_GRACE_MS;
        state_mark_dirty(session);
    }
}

void session_drain(struct session *session, const char *reason)
{
    frames_drain(session, reason);
}

void session_distrust(struct session *session, const char *reason)
{
    struct stream *stream = NULL;
    if (session->is_distrusted) {
        return;
    }
    session->is_distrusted = true;
    frames_log(session, NGHTTP2_NO_ERROR, reason);
    session_drain(session, reason);
    TAILQ_FOREACH(stream, &session->streams, siblings)
    {
        if (stream->is_json) {
            state_wake(stream);
        } else if (!stream_is_undecided(stream)) {
            (void)response_fail(stream, ETCD_UNAUTHENTICATED, "%s", reason);
        }
    }
}

void session_stop(struct session *session)
{
    struct stream *stream = NULL;
    atomic_store(&session->hub->is_stopping, true);
    session_drain(session, REASON_STOPPING);
    TAILQ_FOREACH(stream, &session->streams, siblings)
    {
        if (stream->is_json) {
            state_wake(stream);
            continue;
        }
        (void)response_fail(stream, ETCD_UNAVAILABLE, "etcdserver: %s",
                            stream_is_undecided(stream) ? "request timed out"
                                                        : "server stopped");
    }
}
