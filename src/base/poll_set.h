/*
 * poll_set.h - waits for several ZeroMQ sockets and file descriptors with one epoll_wait().
 *
 * zmq_poll() needs two system calls per socket. This set polls the sockets' descriptors (ZMQ_FD)
 * instead. A descriptor reports each event once, and any call on the socket may clear it, even a
 * send. So the owner gets the socket only from polled_use(), and the next wait queries each socket
 * that was used. A socket is then ready for as long as it has input.
 *
 * Thread: the one that uses the sockets.
 */
#ifndef CONSENS_BASE_POLL_SET_H
#define CONSENS_BASE_POLL_SET_H

#include <errno.h>
#include <stdint.h>

struct polled_socket {
    void *
        handle; // the owner may replace it, if the old one stays open until the next wait
    bool may_hide_input;
};

/* Returns the socket for a call of libzmq. Do not keep it across a wait. */
static inline void *polled_use(struct polled_socket *socket)
{
    socket->may_hide_input = true;
    return socket->handle;
}

/* Optional, directly after a failed receive: saves the next wait a system call. */
static inline void polled_note_empty(struct polled_socket *socket)
{
    socket->may_hide_input = errno != EAGAIN;
}

/* Asks the socket now, which takes a system call. */
bool polled_has_input(struct polled_socket *socket);

// Enough for the engine: three routers, two connection monitors, ZAP, log, snapshots, passwords,
// wake-up, and two for peers.
enum { POLL_SET_MAX = 16 };

struct poll_set { // starts zeroed
    int epoll;    // opened with the first member
    int error;    // an errno if a member could not be added; do not wait then
    uint32_t count;
    uint32_t asked; // masks of members
    uint32_t ready;
    struct polled_socket *sockets[POLL_SET_MAX]; // NULL: a plain descriptor
    void *watched[POLL_SET_MAX]; // the handles whose descriptors `epoll` has
};

/* All three return the member's index, for the calls below. */
uint32_t poll_set_add_socket(struct poll_set *set, struct polled_socket *socket);
/* It is ready as long as it is readable. */
uint32_t poll_set_add_descriptor(struct poll_set *set, int descriptor);
/* An eventfd that is ready for one wait after it was written to. That saves the call to read it. */
uint32_t poll_set_add_signal(struct poll_set *set, int descriptor);
/* Leaves the set zeroed, and its members open. */
void poll_set_close(struct poll_set *set);

/* Makes the next wait report the member as ready. */
void poll_set_ask(struct poll_set *set, uint32_t member);

/*
 * Waits until a member is ready or the timeout expires (UINT64_MAX: no timeout). A signal may end
 * the wait early. Readiness may be spurious.
 */
void poll_set_wait(struct poll_set *set, uint64_t timeout_ms);
bool poll_set_is_ready(const struct poll_set *set, uint32_t member);

#endif
