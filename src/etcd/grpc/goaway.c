/* goaway.c - ends connections with GOAWAY, always with a reason that an operator can read. */
#include "etcd/grpc/goaway.h"

#include "base/log.h"

#include <stdio.h>

enum { LOG_PERIOD_MS = 10 * 1000, LOG_PERIOD_LINES = 16, REASON_BYTES = 128 };

/*
 * The first GOAWAY fixes the last stream that is served. Clients repeat later ones elsewhere, so a
 * second GOAWAY must not raise it.
 */
static void begin_draining(struct grpc_session *session)
{
    if (!session->is_draining) {
        session->is_draining = true;
        session->served_id = nghttp2_session_get_last_proc_stream_id(session->http2);
    }
}

static void submit(struct grpc_session *session, uint32_t code, const char *reason)
{
    begin_draining(session);
    (void)nghttp2_submit_goaway(session->http2, NGHTTP2_FLAG_NONE, session->served_id,
                                code, (const uint8_t *)reason, strlen(reason));
    state_mark_dirty(session);
}

/* Ends the connection gracefully: running calls go on. */
void goaway_drain(struct grpc_session *session, const char *reason)
{
    if (!session->is_draining) {
        submit(session, NGHTTP2_NO_ERROR, reason);
    }
}

/*
 * A client repeats all calls behind the one that GOAWAY names, so only the newest can be disowned.
 * The methods with one request and a stream of responses only read. A client's ids are odd.
 */
void goaway_disown_reads(struct grpc_session *session, const char *reason)
{
    const struct stream *stream = nullptr;
    begin_draining(session);
    TAILQ_FOREACH_REVERSE(stream, &session->streams, stream_queue, siblings)
    {
        const struct etcd_method *method = stream->fields.method;
        if (stream->id == session->served_id && !stream->has_response &&
            method != nullptr && method->gives_stream && !method->takes_stream) {
            session->served_id = stream->id > 1 ? stream->id - 2 : 0;
        }
    }
    submit(session, NGHTTP2_NO_ERROR, reason);
}

void goaway_fail(struct grpc_session *session, uint32_t code, const char *reason)
{
    if (!session->is_broken) {
        session->is_broken = true;
        goaway_log(session, code, reason);
        submit(session, code, reason);
    }
}

static const char *explain(uint32_t code)
{
    switch (code) {
    case NGHTTP2_FRAME_SIZE_ERROR:
        return "a frame has the wrong size for its type";
    case NGHTTP2_COMPRESSION_ERROR:
        return "a header field is malformed, or larger than 64 KiB";
    case NGHTTP2_FLOW_CONTROL_ERROR:
        return "a flow-control window is exceeded, or too large";
    default:
        return "a frame violates HTTP/2";
    }
}

/*
 * Sees each GOAWAY that is sent, so that those of nghttp2 itself are logged and get a reason too.
 */
void goaway_notice(struct grpc_session *session, const nghttp2_goaway *frame)
{
    char reason[REASON_BYTES];
    if (frame->opaque_data_len == 0) {
        session->owed_reason = explain(frame->error_code);
        (void)snprintf(reason, sizeof reason, "%s", session->owed_reason);
    } else {
        (void)snprintf(reason, sizeof reason, "%.*s", (int)frame->opaque_data_len,
                       (const char *)frame->opaque_data);
    }
    if (frame->error_code != NGHTTP2_NO_ERROR && !session->is_broken) {
        session->is_broken = true;
        goaway_log(session, frame->error_code, reason);
    }
}

/* nghttp2 has already packed its own GOAWAY, at `start`, so the missing reason is patched in. */
void goaway_complete(struct grpc_session *session, struct cs_buffer *out, size_t start)
{
    if (session->owed_reason != nullptr) {
        text_append(out, session->owed_reason);
        // The lowest byte of the length is enough.
        out->data[start + 2] = (uint8_t)(out->bytes - start - FRAME_HEAD_BYTES);
        session->owed_reason = nullptr;
    }
}

/* The rate is limited for all threads together, so that clients cannot flood the log. */
void goaway_log(struct grpc_session *session, uint32_t code, const char *reason)
{
    struct node_quotas *quotas = session->thread_state->quotas;
    if (session->thread_state->now_ms >= quotas->log_period_end_ms) {
        quotas->log_period_end_ms = session->thread_state->now_ms + LOG_PERIOD_MS;
        quotas->goaway_count = 0;
    }
    if (quotas->goaway_count++ >= LOG_PERIOD_LINES) {
        quotas->unlogged_count++;
        return;
    }
    log_line(LOG_LEVEL_WARN,
             "event=grpc_goaway address=%s code=%s reason=\"%s\" skipped=%u",
             session->address, nghttp2_http2_strerror(code), reason,
             atomic_exchange(&quotas->unlogged_count, 0));
}
