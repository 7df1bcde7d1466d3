#include "net/handshake/curve_greeting.h"

enum {
    SIGNATURE = 0xff,
    MECHANISM_AT = 12,
    GREETING_BYTES = 64,
    FLAG_LONG = 2,
    SHORT_HEADER_BYTES = 2,
    LONG_HEADER_BYTES = 9,
};

static const char MECHANISM[] = "CURVE"; // with the first byte of its padding

static void advance(struct curve_greeting *greeting)
{
    greeting->stage++;
    greeting->at = 0;
    greeting->body_bytes = 0;
}

static void feed_greeting(struct curve_greeting *greeting, uint8_t byte)
{
    uint32_t at = greeting->at++;
    if (at == 0) {
        greeting->is_foreign = byte != SIGNATURE;
    } else if (at >= MECHANISM_AT && at < MECHANISM_AT + sizeof MECHANISM) {
        greeting->is_plain |= byte != (uint8_t)MECHANISM[at - MECHANISM_AT];
    }
    if (greeting->at == GREETING_BYTES) {
        advance(greeting);
    }
}

static void feed_frame(struct curve_greeting *greeting, uint8_t byte)
{
    uint32_t at = greeting->at++;
    if (at == 0) {
        greeting->header_bytes =
            byte & FLAG_LONG ? LONG_HEADER_BYTES : SHORT_HEADER_BYTES;
    } else if (at < greeting->header_bytes) {
        greeting->body_bytes = greeting->body_bytes << 8 | byte;
    }
    if (greeting->body_bytes > CURVE_GREETING_FRAME_BYTES_MAX) {
        greeting->stage = CURVE_GREETING_OVERSIZE;
    } else if (greeting->at == greeting->header_bytes + greeting->body_bytes) {
        advance(greeting);
    }
}

// The bytes are in a buffer of libzmq, and TSan cannot see how that passes between threads.
__attribute__((no_sanitize("thread"))) void
curve_greeting_feed(struct curve_greeting *greeting, struct cs_view bytes)
{
    for (size_t i = 0; i < bytes.bytes && greeting->stage < CURVE_GREETING_EXCEEDED;
         i++) {
        if (greeting->stage == CURVE_GREETING_ZMTP) {
            feed_greeting(greeting, bytes.data[i]);
        } else if (greeting->stage == CURVE_GREETING_COMPLETE) {
            greeting->stage = CURVE_GREETING_EXCEEDED;
        } else {
            feed_frame(greeting, bytes.data[i]);
        }
    }
}
