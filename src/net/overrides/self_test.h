/*
 * self_test.h - tests what the node needs of libzmq beyond its stable interface.
 *
 * libzmq must call the program's listen(), accept4() and recv() (seam.h), read again after EAGAIN,
 * name each message's socket, and take two draft options. Otherwise the limits of src/net/handshake
 * would fail, and any client could fill a node's memory. The test passes one message over a socket
 * of its own, which no port counts. Those limits also need the kernel's SO_COOKIE.
 *
 * Thread: main, while no other thread uses a socket.
 */
#ifndef CONSENS_NET_OVERRIDES_SELF_TEST_H
#define CONSENS_NET_OVERRIDES_SELF_TEST_H

#include "base/error.h"

/* False: the node must not start. If the system denies the socket, it only logs a warning. */
bool self_test_libzmq(void *zmq_context, struct error *out_error);

#endif
