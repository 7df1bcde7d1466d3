/*
 * preauth_limit.h - bounds the connections of a CURVE port that have not finished their handshake,
 * called strangers, and reports why a handshake has failed (refusals.h).
 *
 * libzmq accepts any number of strangers. Each may send frames of ZMQ_MAXMSGSIZE, whose metadata
 * libzmq parses before the ZAP handler has replied. That takes only milliseconds, so no other
 * thread could intervene in time. The preauth limit therefore runs inside libzmq's calls:
 * net/overrides/seam.c passes accept4() and recv() to it. Both also serve the inboxes (inbox.h),
 * and behave as usual for all other sockets.
 *
 * Thread: any. The port's socket must have one I/O thread (ZMQ_AFFINITY), so that no descriptor is
 * reused while the preauth limit closes its connection.
 */
#ifndef CONSENS_NET_HANDSHAKE_PREAUTH_LIMIT_H
#define CONSENS_NET_HANDSHAKE_PREAUTH_LIMIT_H

#include "net/handshake/refusals.h"

#include <stddef.h>
#include <sys/socket.h>

enum {
    // Each stranger takes a descriptor and about 30 KiB. Beyond these limits an old one is closed.
    PREAUTH_LIMIT_CLIENT_STRANGERS = 512,
    PREAUTH_LIMIT_PEER_STRANGERS = 128,
    // An address with more than one of so many shares of the limit displaces only its own.
    PREAUTH_LIMIT_ADDRESS_SHARES = 16,
};

struct preauth_limit;

/*
 * Guards every listener on this endpoint (tcp://, numeric), including later ones. Call it before
 * zmq_bind(). The listeners must use CURVE.
 */
struct preauth_limit *preauth_limit_open(enum curve_port port, const char *endpoint);
void preauth_limit_close(struct preauth_limit **preauth);

/* Forgets strangers that were admitted or closed. Call it at least once a second. */
void preauth_limit_review(struct preauth_limit *preauth, uint64_t now_ms);
/* Of all preauth limits. */
uint32_t preauth_limit_count_strangers(void);

/* accept4(), which also registers the connection with its port's preauth limit and inbox. */
int preauth_limit_accept(int listener, struct sockaddr *out, socklen_t *bytes, int flags);
/*
 * recv(), except that it fails with ECONNRESET if a stranger sends more than a handshake, and with
 * EAGAIN while the connection's inbox is full.
 */
ssize_t preauth_limit_recv(int descriptor, void *out, size_t bytes, int flags);

#endif
