#include "handshake/frames.h"

enum {
    FLAG_MORE = 1,
    FLAG_LONG = 2,
    FLAG_COMMAND = 4,
    LONG_MARK = 0xff, // of version 1
    LONG_SIZE_BYTES = 8,
    REVISION_AT = 10,
    OLD_GREETING_BYTES = 12,
    GREETING_BYTES = 64,
    HEARTBEAT_NAME_BYTES = 4,
};

static void feed_greeting(struct frames *frames, uint8_t byte)
{
    if (frames->at++ == REVISION_AT) {
        frames->version = byte < 2 ? byte + 1 : 3;
    }
    if (frames->at == (frames->version < 3 ? OLD_GREETING_BYTES : GREETING_BYTES)) {
        frames->stage = FRAMES_HEADER;
        frames->at = 0;
    }
}

/* True: the header is complete. */
static bool feed_first_version(struct frames *frames, uint8_t byte)
{
    uint32_t at = frames->at++;
    if (at == 0) {
        frames->is_long = byte == LONG_MARK;
        frames->size = frames->is_long ? 0 : byte;
        return false;
    }
    if (frames->is_long && at <= LONG_SIZE_BYTES) {
        frames->size = frames->size << 8 | byte;
        return false;
    }
    frames->flags = byte & FLAG_MORE;
    if (frames->version == 0 && frames->is_long && frames->flags != 0) {
        frames->stage = FRAMES_GREETING;
        return false;
    }
    frames->version = 1;
    frames->size -= frames->size > 0; // the flags were counted
    return true;
}

static bool feed_later_version(struct frames *frames, uint8_t byte)
{
    uint32_t at = frames->at++;
    if (at == 0) {
        frames->flags = byte;
        frames->size = 0;
        return false;
    }
    frames->size = frames->size << 8 | byte;
    return (frames->flags & FLAG_LONG) == 0 || at == LONG_SIZE_BYTES;
}

/* True: a frame begins. The first byte of a short command counts as part of its header. */
static bool feed(struct frames *frames, uint8_t byte, struct zmtp_frame *out_frame)
{
    if (frames->stage == FRAMES_GREETING) {
        feed_greeting(frames, byte);
        return false;
    }
    bool is_name = frames->stage == FRAMES_NAME;
    if (!is_name && !(frames->version < 2 ? feed_first_version(frames, byte)
                                          : feed_later_version(frames, byte))) {
        return false;
    }
    if (!is_name && (frames->flags & FLAG_COMMAND) != 0 && frames->size > 0 &&
        frames->size <= UINT8_MAX) {
        frames->stage = FRAMES_NAME;
        return false;
    }
    *out_frame =
        (struct zmtp_frame){.bytes = frames->size,
                            .has_more = (frames->flags & FLAG_MORE) != 0,
                            .is_heartbeat = is_name && byte == HEARTBEAT_NAME_BYTES};
    frames->stage = FRAMES_HEADER;
    frames->at = 0;
    frames->left_bytes = frames->size - is_name;
    return true;
}

static void skip_body(struct frames *frames, struct cs_view *rest)
{
    size_t bytes = frames->left_bytes < rest->bytes ? frames->left_bytes : rest->bytes;
    frames->left_bytes -= bytes;
    *rest = view_of(rest->data + bytes, rest->bytes - bytes);
}

// The bytes are in a buffer of libzmq, and TSan cannot see how that passes between threads.
__attribute__((no_sanitize("thread"))) bool
frames_next(struct frames *frames, struct cs_view *rest, struct zmtp_frame *out_frame)
{
    skip_body(frames, rest);
    while (rest->bytes > 0) {
        uint8_t byte = rest->data[0];
        *rest = view_of(rest->data + 1, rest->bytes - 1);
        if (feed(frames, byte, out_frame)) {
            skip_body(frames, rest);
            return true;
        }
    }
    return false;
}
