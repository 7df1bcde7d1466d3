#include "net/handshake/frames.h"

enum {
    FLAG_LONG = 2,
    FLAG_COMMAND = 4,
    LONG_SIZE_BYTES = 8,
    SIGNATURE = 0xff,
    SIGNATURE_END_AT = 9,
    VERSION_AT = 10,
    VERSION_MIN = 3,
    GREETING_BYTES = 64,
    HEARTBEAT_NAME_BYTES = 4,
};

static void feed_greeting(struct frames *frames, uint8_t byte)
{
    uint32_t at = frames->at++;
    if ((at == 0 && byte != SIGNATURE) || (at == SIGNATURE_END_AT && (byte & 1) == 0) ||
        (at == VERSION_AT && byte < VERSION_MIN)) {
        frames->stage = FRAMES_FOREIGN;
    } else if (frames->at == GREETING_BYTES) {
        frames->stage = FRAMES_HEADER;
        frames->at = 0;
    }
}

/* True: the header is complete. */
static bool feed_header(struct frames *frames, uint8_t byte)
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
    if (frames->stage == FRAMES_FOREIGN) {
        return false;
    }
    if (frames->stage == FRAMES_GREETING) {
        feed_greeting(frames, byte);
        return false;
    }
    bool is_name = frames->stage == FRAMES_NAME;
    if (!is_name && !feed_header(frames, byte)) {
        return false;
    }
    if (!is_name && (frames->flags & FLAG_COMMAND) != 0 && frames->size > 0 &&
        frames->size <= UINT8_MAX) {
        frames->stage = FRAMES_NAME;
        return false;
    }
    *out_frame =
        (struct zmtp_frame){.bytes = frames->size,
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
