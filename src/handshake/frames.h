/*
 * frames.h - follows the frames that a ZeroMQ client sends (RFCs 13, 15 and 37), as libzmq will cut
 * them. It reads only flags and sizes.
 *
 *   version   greeting                                 frame header
 *   1         none, or 12 bytes with 0 at offset 10    size + 1 (255: in 8 more bytes), flags
 *   2         12 bytes with 1 at offset 10             flags, size (8 bytes if flag 2 is set)
 *   3         64 bytes                                 as in version 2
 *
 * A greeting begins with a long header of version 1 that has flag 1 set.
 *
 * Thread: any.
 */
#ifndef CONSENS_HANDSHAKE_FRAMES_H
#define CONSENS_HANDSHAKE_FRAMES_H

#include "base/bytes.h"

struct zmtp_frame {
    uint64_t bytes; // of its body
    bool has_more;  // further frames of its message follow
    // An unencrypted command whose name has four letters: PING or PONG. libzmq keeps none of them.
    bool is_heartbeat;
};

enum frames_stage { FRAMES_HEADER, FRAMES_GREETING, FRAMES_NAME };

struct frames { // starts zeroed
    enum frames_stage stage;
    uint8_t version; // 0: not known yet
    uint8_t flags;
    bool is_long;
    uint32_t at; // bytes seen of the header or the greeting
    uint64_t size;
    uint64_t left_bytes; // of the body of the last frame
};

/*
 * Consumes *rest up to the end of the next frame, or as much of that frame as it has. False: *rest
 * has ended before the next header was complete.
 */
bool frames_next(struct frames *frames,
                 struct cs_view *rest,
                 struct zmtp_frame *out_frame);

#endif
