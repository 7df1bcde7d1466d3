/*
 * opening.h - follows the first bytes that a CURVE client sends (ZeroMQ RFCs 23 and 26). It reads
 * only the mechanism and the sizes of frames; libzmq judges their contents.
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
#ifndef CONSENS_HANDSHAKE_OPENING_H
#define CONSENS_HANDSHAKE_OPENING_H

#include "base/bytes.h"

enum {
    OPENING_FRAME_BYTES_MAX = 2048
}; // an INITIATE has about 300 without custom metadata

enum opening_stage {
    OPENING_GREETING,
    OPENING_HELLO,
    OPENING_INITIATE,
    OPENING_COMPLETE,
    // These two are final.
    OPENING_EXCEEDED, // bytes follow INITIATE
    OPENING_OVERSIZE, // a frame announces more than OPENING_FRAME_BYTES_MAX
};

struct opening { // starts zeroed
    enum opening_stage stage;
    bool is_foreign; // the greeting is not ZeroMQ's
    bool is_plain;   // it names another mechanism than CURVE
    uint32_t at;     // bytes seen of this stage
    uint32_t header_bytes;
    uint32_t body_bytes;
};

void opening_feed(struct opening *opening, struct cs_view bytes);

#endif
