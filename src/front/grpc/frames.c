#include "front/grpc/frames.h"

#include "base/log.h"

#include <ctype.h>

enum { LOG_PERIOD_MS = 10 * 1000, LOG_PERIOD_LINES = 16 };

void frames_put(struct cs_buffer *out, struct frame frame)
{
    uint8_t *head = buffer_extend(out, FRAME_HEAD_BYTES);
    frames_store(head, 3, frame.payload.bytes);
    head[3] = frame.type;
    head[4] = frame.flags;
    frames_store(head + 5, 4, frame.id);
    buffer_append(out, frame.payload.data, frame.payload.bytes);
}

// RFC 7541, 5.1 and 5.2, without Huffman's code.
static void put_string(struct cs_buffer *block, struct cs_view text)
{
    size_t rest = text.bytes;
    if (rest >= 0x7f) {
        *buffer_extend(block, 1) = 0x7f;
        for (rest -= 0x7f; rest >= 0x80; rest >>= 7) {
            *buffer_extend(block, 1) = (uint8_t)(rest | 0x80);
        }
    }
    *buffer_extend(block, 1) = (uint8_t)rest;
    buffer_append(block, text.data, text.bytes);
}

void frames_put_field(struct cs_buffer *block, struct cs_view name, struct cs_view value)
{
    *buffer_extend(block, 1) = 0; // not indexed, and with a literal name
    put_string(block, name);
    for (size_t i = block->bytes - name.bytes; i < block->bytes; i++) {
        block->data[i] = (uint8_t)tolower(block->data[i]);
    }
    put_string(block, value);
}

void frames_queue(struct session *session, struct frame frame)
{
    frames_put(&session->control, frame);
    state_mark_dirty(session);
}

void frames_queue_number(struct session *session,
                         uint8_t type,
                         uint32_t id,
                         uint32_t number)
{
    uint8_t payload[4];
    frames_store(payload, sizeof payload, number);
    frames_queue(session, (struct frame){type, 0, id, view_of(payload, sizeof payload)});
}

void frames_queue_settings(struct session *session)
{
    uint8_t payload[12];
    frames_store(payload, 2, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
    frames_store(payload + 2, 4, session->streams_max);
    frames_store(payload + 6, 2, NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE);
    frames_store(payload + 8, 4, LIMIT_GRPC_HEADER_BYTES);
    frames_queue(session, (struct frame){.type = NGHTTP2_SETTINGS,
                                         .payload = view_of(payload, sizeof payload)});
}

static void queue_goaway(struct session *session, uint32_t code, const char *reason)
{
    struct cs_buffer payload = {0};
    frames_store(buffer_extend(&payload, 4), 4, session->served_id);
    frames_store(buffer_extend(&payload, 4), 4, code);
    text_append(&payload, reason);
    frames_queue(session, (struct frame){.type = NGHTTP2_GOAWAY,
                                         .payload = view_of_buffer(&payload)});
    buffer_fini(&payload);
    session->is_draining = true;
}

void frames_drain(struct session *session, const char *reason)
{
    if (!session->is_draining) {
        queue_goaway(session, NGHTTP2_NO_ERROR, reason);
    }
}

bool frames_fail(struct session *session, nghttp2_error_code code, const char *reason)
{
    if (!session->is_broken) {
        session->is_broken = true;
        frames_log(session, code, reason);
        queue_goaway(session, code, reason);
    }
    return false;
}

void frames_log(struct session *session, nghttp2_error_code code, const char *reason)
{
    struct hub *hub = session->hub;
    if (hub->now_ms >= hub->log_period_end_ms) {
        hub->log_period_end_ms = hub->now_ms + LOG_PERIOD_MS;
        hub->logged_count = 0;
    }
    if (hub->logged_count == LOG_PERIOD_LINES) {
        hub->unlogged_count++;
        return;
    }
    log_line(LOG_LEVEL_WARN,
             "event=grpc_goaway address=%s code=%s reason=\"%s\" skipped=%u",
             session->address, nghttp2_http2_strerror(code), reason, hub->unlogged_count);
    hub->logged_count++;
    hub->unlogged_count = 0;
}
