/*
 * curve.h - key pairs for ZeroMQ's CURVE mechanism. libzmq does the arithmetic.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_CURVE_H
#define CONSENS_BASE_CURVE_H

#include <stdint.h>

enum {
    CURVE_KEY_BYTES = 32,
    CURVE_FRAME_BYTES = 33, // added to each frame; they count against ZMQ_MAXMSGSIZE
};

struct curve_pair {
    uint8_t public_key[CURVE_KEY_BYTES];
    uint8_t secret_key[CURVE_KEY_BYTES];
};

/* Any 32 bytes are a secret key. Takes about 0.1 ms. */
struct curve_pair curve_pair_of(const uint8_t secret_key[CURVE_KEY_BYTES]);

#endif
