/*
 * frames.h - writes the frames of HTTP/2 (RFC 9113). Each begins with this head, in big-endian:
 *
 *     length of the payload (3 bytes) | type (1) | flags (1) | stream id (4)
 *
 * Fields are written as literals, so the client's header table is never used.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_FRONT_GRPC_FRAMES_H
#define CONSENS_FRONT_GRPC_FRAMES_H

#include "front/grpc/state.h"

enum { FRAME_HEAD_BYTES = 9, FRAME_PAYLOAD_BYTES_MAX = 16384 };

struct frame {
    uint8_t type; // nghttp2_frame_type
    uint8_t flags;
    uint32_t id;
    struct cs_view payload;
};

static inline uint32_t frames_load(const uint8_t *from, size_t bytes)
{
    uint32_t number = 0;
    for (size_t i = 0; i < bytes; i++) {
        number = number << 8 | from[i];
    }
    return number;
}

static inline void frames_store(uint8_t *to, size_t bytes, uint64_t number)
{
    for (size_t i = 0; i < bytes; i++) {
        to[i] = (uint8_t)(number >> 8 * (bytes - 1 - i));
    }
}

void frames_put(struct cs_buffer *out, struct frame frame);
/* Appends a field to a header block. The name is put in lower case. */
void frames_put_field(struct cs_buffer *block, struct cs_view name, struct cs_view value);

/* ---- control frames, which go before all responses ---- */

void frames_queue(struct session *session, struct frame frame);
/* RST_STREAM or WINDOW_UPDATE. */
void frames_queue_number(struct session *session,
                         uint8_t type,
                         uint32_t id,
                         uint32_t number);
/* Announces the limits of streams and of header fields. */
void frames_queue_settings(struct session *session);
/* Sends GOAWAY, once: running calls go on, and the client repeats later ones elsewhere. */
void frames_drain(struct session *session, const char *reason);
/* Logs the reason, sends it with GOAWAY, and breaks the session. Always returns false. */
bool frames_fail(struct session *session, nghttp2_error_code code, const char *reason);
/* Logs a GOAWAY for an error, unless there have been too many. */
void frames_log(struct session *session, nghttp2_error_code code, const char *reason);

#endif
