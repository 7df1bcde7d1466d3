/*
 * curve_greeting.h - follows the first bytes that a CURVE client sends (ZeroMQ RFCs 23 and 26). It
 * reads only the mechanism and the sizes of frames; libzmq judges their contents.
 *
 *   bytes   content
 *   64      greeting: 0xff at offset 0, and the mechanism's name at offset 12
 *   frame   HELLO
 *   frame   INITIATE
 *
 * A frame is a byte of flags, a size of one byte (eight, big-endian, if bit 1 of the flags is set)
 * and that many bytes. A client sends nothing more until it has received READY.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HANDSHAKE_CURVE_GREETING_H
#define CONSENS_NET_HANDSHAKE_CURVE_GREETING_H

#include "base/bytes.h"

enum {
    CURVE_GREETING_FRAME_BYTES_MAX = 2048
}; // an INITIATE has about 300 without custom metadata

enum curve_greeting_stage {
    CURVE_GREETING_ZMTP,
    CURVE_GREETING_HELLO,
    CURVE_GREETING_INITIATE,
    CURVE_GREETING_COMPLETE,
    // These two are final.
    CURVE_GREETING_EXCEEDED, // bytes follow INITIATE
    CURVE_GREETING_OVERSIZE, // a frame announces more than CURVE_GREETING_FRAME_BYTES_MAX
};

struct curve_greeting { // starts zeroed
    enum curve_greeting_stage stage;
    bool is_foreign; // the greeting is not ZeroMQ's
    bool is_plain;   // it names another mechanism than CURVE
    uint32_t at;     // bytes seen of this stage
    uint32_t header_bytes;
    uint32_t body_bytes;
};

void curve_greeting_feed(struct curve_greeting *greeting, struct cs_view bytes);

#endif
