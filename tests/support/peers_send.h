/*
 * peers_send.h - sends a copy of a frame to a peer.
 */
#ifndef CONSENS_TESTS_SUPPORT_PEERS_SEND_H
#define CONSENS_TESTS_SUPPORT_PEERS_SEND_H

#include "net/peers/peers.h"

static inline void peers_send(struct peers *peers, uint32_t seat, struct cs_view frame)
{
    struct cs_buffer copy = {};
    buffer_append(&copy, frame.data, frame.bytes);
    peers_send_buffer(peers, seat, &copy);
    buffer_fini(&copy);
}

#endif
