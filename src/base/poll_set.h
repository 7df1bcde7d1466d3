/*
 * poll_set.h - waits for several ZeroMQ sockets and file descriptors with one epoll_wait().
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

#include <stdbool.h>
#include <stdint.h>

// Sized for the engine: three routers, two connection monitors, ZAP, log, snapshots, wake-up, and
// seven for peers.
enum { POLL_SET_MAX = 16 };

struct poll_set { // starts zeroed
    int epoll;    // opened with the first member
    int error;    // an errno if a member could not be added or replaced; do not wait then
    uint32_t count;
    uint32_t asked; // masks of members
    uint32_t ready;
    void *sockets[POLL_SET_MAX]; // NULL: a plain descriptor
};

/* All three return the member's index, for the calls below. */
uint32_t poll_set_add_socket(struct poll_set *set, void *socket);
/* It is ready as long as it is readable. */
uint32_t poll_set_add_descriptor(struct poll_set *set, int descriptor);
/* An eventfd that is ready for one wait after it was written to. That saves the call to read it. */
uint32_t poll_set_add_signal(struct poll_set *set, int descriptor);
/* Leaves the set zeroed, and its members open. */
void poll_set_close(struct poll_set *set);

/*
 * Polls `socket` in place of the member's socket, which may be the same. That one must still be
 * open, or its descriptor could belong to another file by now. Implies poll_set_ask().
 */
void poll_set_replace_socket(struct poll_set *set, uint32_t member, void *socket);

/* Makes the next wait check the socket itself for messages. Any other member will be ready. */
void poll_set_ask(struct poll_set *set, uint32_t member);

/*
 * Waits until a member is ready or the timeout expires (UINT64_MAX: no timeout). A signal may end
 * the wait early. Readiness may be spurious.
 */
void poll_set_wait(struct poll_set *set, uint64_t timeout_ms);
bool poll_set_is_ready(const struct poll_set *set, uint32_t member);

#endif
