/*
 * listen_addresses.h - the TCP addresses on which one ZeroMQ socket listens.
 *
 * Thread: the socket's; the caller guards the set against other threads.
 */
#ifndef CONSENS_NET_HANDSHAKE_LISTEN_ADDRESSES_H
#define CONSENS_NET_HANDSHAKE_LISTEN_ADDRESSES_H

#include "config/address.h"

enum { LISTEN_ADDRESSES_MAX = 5 };

struct listen_addresses { // starts zeroed
    uint32_t count;
    struct address addresses[LISTEN_ADDRESSES_MAX]; // port 0: not TCP
};

/* zmq_bind(). False: errno says why it failed. */
bool listen_addresses_add(struct listen_addresses *set,
                          void *socket,
                          const char *endpoint);
bool listen_addresses_has(const struct listen_addresses *set,
                          const struct address *address);

#endif
