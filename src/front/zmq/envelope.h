/*
 * envelope.h - the frames before a request, which are sent back unchanged before its response.
 *
 *   DEALER                    request
 *   REQ                       empty, request
 *   REQ with REQ_CORRELATE    number, empty, request
 *   through a proxy           the client's routing id, then the client's frames
 *
 * So an envelope has no frames, or its last frame is empty.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_FRONT_ZMQ_ENVELOPE_H
#define CONSENS_FRONT_ZMQ_ENVELOPE_H

#include "base/bytes.h"
#include "net/handshake/inbox.h"

#include <zmq.h>

enum { // before the last, empty frame
    ENVELOPE_FRAMES_MAX = 16,
    ENVELOPE_BYTES_MAX = 4096,
    ENVELOPE_FRAME_COST = 64, // libzmq's overhead for each frame
};

/*
 * `message` holds the first frame after the routing id. Appends the envelope to the empty `out` and
 * leaves the request in `message`. False: the envelope is malformed or too large; `out` then holds
 * its frames up to an empty one, for the error response.
 */
bool envelope_receive(struct inbox *inbox,
                      void *socket,
                      zmq_msg_t *message,
                      struct cs_buffer *out);

/* An upper bound of libzmq's memory for the envelope. */
uint64_t envelope_cost(struct cs_view envelope);
/* The response must follow. False: the ROUTER has dropped the message. */
bool envelope_send(void *socket, struct cs_view envelope);
/* Calls inbox_note_sent() for each frame. */
void envelope_note_sent(int descriptor, struct cs_view envelope);

#endif
