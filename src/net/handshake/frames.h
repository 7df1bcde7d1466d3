/*
 * frames.h - follows the frames that a ZeroMQ client sends (ZMTP 3, RFC 37), as libzmq will cut
 * them. It reads only flags and sizes.
 *
 *   greeting       64 bytes: 0xff at offset 0, an odd byte at 9, and at least 3 at 10
 *   frame header   flags, size (8 bytes if flag 2 is set)
 *
 * With any other greeting, libzmq falls back to ZMTP 1 or 2. ZMTP 1 reads any text as frames, so it
 * would execute the body of an HTTP request, which every web page can send.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HANDSHAKE_FRAMES_H
#define CONSENS_NET_HANDSHAKE_FRAMES_H

#include "base/bytes.h"

struct zmtp_frame {
    uint64_t bytes; // of its body
    // An unencrypted command whose name has four letters: PING or PONG. libzmq keeps none of them.
    bool is_heartbeat;
};

enum frames_stage {
    FRAMES_GREETING,
    FRAMES_HEADER,
    FRAMES_NAME,
    FRAMES_FOREIGN, // final: the greeting is not that of ZMTP 3
};

struct frames { // starts zeroed
    enum frames_stage stage;
    uint8_t flags;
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
