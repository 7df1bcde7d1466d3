/*
 * bound.h - the TCP addresses on which one ZeroMQ socket listens.
 *
 * Thread: the socket's; the caller guards the set against other threads.
 */
#ifndef CONSENS_HANDSHAKE_BOUND_H
#define CONSENS_HANDSHAKE_BOUND_H

#include "config/address.h"

enum { BOUND_ADDRESSES_MAX = 5 };

struct bound { // starts zeroed
    uint32_t count;
    struct address addresses[BOUND_ADDRESSES_MAX]; // port 0: not TCP
};

/* zmq_bind(). False: errno says why it failed. */
bool bound_add(struct bound *bound, void *socket, const char *endpoint);
bool bound_has(const struct bound *bound, const struct address *address);

#endif
