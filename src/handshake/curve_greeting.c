#include "handshake/curve_greeting.h"

enum {
    SIGNATURE = 0xff,
    MECHANISM_AT = 12,
    GREETING_BYTES = 64,
    FLAG_LONG = 2,
    SHORT_HEADER_BYTES = 2,
    LONG_HEADER_BYTES = 9,
};

static const char MECHANISM[] = "CURVE"; // with the first byte of its padding

static void advance(struct curve_greeting *opening)
{
    opening->stage++;
    opening->at = 0;
    opening->body_bytes = 0;
}

static void feed_greeting(struct curve_greeting *opening, uint8_t byte)
{
    uint32_t at = opening->at++;
    if (at == 0) {
        opening->is_foreign = byte != SIGNATURE;
    } else if (at >= MECHANISM_AT && at < MECHANISM_AT + sizeof MECHANISM) {
        opening->is_plain |= byte != (uint8_t)MECHANISM[at - MECHANISM_AT];
    }
    if (opening->at == GREETING_BYTES) {
        advance(opening);
    }
}

static void feed_frame(struct curve_greeting *opening, uint8_t byte)
{
    uint32_t at = opening->at++;
    if (at == 0) {
        opening->header_bytes = byte & FLAG_LONG ? LONG_HEADER_BYTES : SHORT_HEADER_BYTES;
    } else if (at < opening->header_bytes) {
        opening->body_bytes = opening->body_bytes << 8 | byte;
    }
    if (opening->body_bytes > CURVE_GREETING_FRAME_BYTES_MAX) {
        opening->stage = CURVE_GREETING_OVERSIZE;
    } else if (opening->at == opening->header_bytes + opening->body_bytes) {
        advance(opening);
    }
}

// The bytes are in a buffer of libzmq, and TSan cannot see how that passes between threads.
__attribute__((no_sanitize("thread"))) void
curve_greeting_feed(struct curve_greeting *opening, struct cs_view bytes)
{
    for (size_t i = 0; i < bytes.bytes && opening->stage < CURVE_GREETING_EXCEEDED; i++) {
        if (opening->stage == CURVE_GREETING_ZMTP) {
            feed_greeting(opening, bytes.data[i]);
        } else if (opening->stage == CURVE_GREETING_COMPLETE) {
            opening->stage = CURVE_GREETING_EXCEEDED;
        } else {
            feed_frame(opening, bytes.data[i]);
        }
    }
}
