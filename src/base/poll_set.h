/*
 * poll_set.h - waits for several ZeroMQ sockets and file descriptors with one system
 * call.
 *
 * zmq_poll() needs two system calls per socket. This set polls the sockets' descriptors (ZMQ_FD)
 * instead. They are edge-triggered: a descriptor reports each event once, and any call on the
 * socket may clear it. So drain a ready socket completely. If you stop earlier, or have sent on the
 * socket, call poll_set_ask() before the next wait.
 *
 * Thread: the one that uses the sockets.
 */
#ifndef CONSENS_BASE_POLL_SET_H
#define CONSENS_BASE_POLL_SET_H

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

// Sized for the engine: three routers, two connection monitors, ZAP, log, snapshots, wake-up, and
// seven for peers.
enum { POLL_SET_MAX = 16 };

struct poll_set {
    struct pollfd descriptors[POLL_SET_MAX];
    void *sockets[POLL_SET_MAX]; // NULL: a plain descriptor
    bool must_ask[POLL_SET_MAX];
    bool is_ready[POLL_SET_MAX];
    uint32_t count;
};

/* Both return the member's index, for the calls below. */
uint32_t poll_set_add_socket(struct poll_set *set, void *socket);
uint32_t poll_set_add_descriptor(struct poll_set *set, int descriptor);

/* Polls `socket` in place of the member's socket, which may be the same. Implies poll_set_ask(). */
void poll_set_replace_socket(struct poll_set *set, uint32_t member, void *socket);

/* Makes the next wait check the socket itself for pending messages. */
void poll_set_ask(struct poll_set *set, uint32_t member);

/*
 * Waits until a member is ready or the timeout expires (UINT64_MAX: no timeout). A signal may end
 * the wait early. Readiness may be spurious.
 */
void poll_set_wait(struct poll_set *set, uint64_t timeout_ms);
bool poll_set_is_ready(const struct poll_set *set, uint32_t member);

#endif
