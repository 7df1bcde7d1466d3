#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): POLLRDHUP
#include "base/socket.h"

#include "base/tsan.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>

static void *open_socket(void *zmq_context, int type)
{
    void *socket = zmq_socket(zmq_context, type);
    if (socket != nullptr) {
        socket_set(socket, ZMQ_SNDHWM, 0);
        socket_set(socket, ZMQ_RCVHWM, 0);
        socket_set(socket, ZMQ_LINGER, 0); // inproc still delivers what was sent
    }
    return socket;
}

static bool change_poll(void *socket, int poll, int operation, void *event_data)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLET, .data.ptr = event_data};
    int descriptor = -1;
    size_t bytes = sizeof descriptor;
    return poll < 0 || (zmq_getsockopt(socket, ZMQ_FD, &descriptor, &bytes) == 0 &&
                        epoll_ctl(poll, operation, descriptor, &event) == 0);
}

void *
socket_dealer_open(void *zmq_context, const char *endpoint, int poll, void *event_data)
{
    void *socket = open_socket(zmq_context, ZMQ_DEALER);
    if (socket != nullptr && (zmq_connect(socket, endpoint) != 0 ||
                              !change_poll(socket, poll, EPOLL_CTL_ADD, event_data))) {
        socket_dealer_close(socket, poll);
        return nullptr;
    }
    return socket;
}

// libzmq closes the descriptor later, on its own thread.
void socket_dealer_close(void *socket, int poll)
{
    if (socket != nullptr) {
        (void)change_poll(socket, poll, EPOLL_CTL_DEL, nullptr);
        TSAN_HAND_OVER(TSAN_DESCRIPTORS);
        (void)zmq_close(socket);
    }
}

bool socket_send_message(void *socket, zmq_msg_t *message)
{
    while (zmq_msg_send(message, socket, ZMQ_DONTWAIT) < 0) {
        if (errno != EINTR) {
            (void)zmq_msg_close(message);
            return false;
        }
    }
    return true;
}

/*
 * libzmq calls this on the thread that closes the message. ThreadSanitizer cannot see that
 * handover.
 */
static void free_sent(void *data, void *hint)
{
    (void)hint;
    TSAN_TAKE_OVER(data);
    free(data);
}

/* Gives the buffer's memory to libzmq to save a copy. It is gone even if the send fails. */
bool socket_send_buffer(void *socket, struct cs_buffer *buffer)
{
    zmq_msg_t message;
    CHECK(zmq_msg_init_data(&message, buffer->data, buffer->bytes, free_sent, nullptr) ==
          0);
    TSAN_HAND_OVER(buffer->data);
    *buffer = (struct cs_buffer){};
    return socket_send_message(socket, &message);
}

void bind_error_format(const char *what,
                       const char *endpoint,
                       int error,
                       char *out_text,
                       size_t text_bytes)
{
    if (error == EADDRINUSE) {
        (void)snprintf(
            out_text, text_bytes,
            "the %s address %s is in use: another process listens there, perhaps "
            "another instance of this node. Stop it, or give this node another %s "
            "address",
            what, endpoint, what);
    } else if (error == EADDRNOTAVAIL || error == ENODEV) {
        (void)snprintf(
            out_text, text_bytes,
            "the %s address %s is not an address of this machine. Correct it, or set "
            "%s to a local address and advertise the public one",
            what, endpoint, what);
    } else if (error == EACCES) {
        (void)snprintf(
            out_text, text_bytes,
            "no permission to listen on the %s address %s: ports below 1024 require "
            "root. Choose a higher one",
            what, endpoint);
    } else {
        (void)snprintf(out_text, text_bytes, "cannot listen on the %s address %s: %s",
                       what, endpoint, zmq_strerror(error));
    }
}

bool has_hung_up(int descriptor)
{
    struct pollfd polled = {.fd = descriptor, .events = POLLRDHUP};
    return descriptor > 0 && poll(&polled, 1, 0) > 0;
}

/*
 * Identifies the socket behind a descriptor, whose number may have been closed and reused by
 * another thread. 0: it is no socket.
 */
uint64_t socket_identity(int descriptor)
{
    uint64_t cookie = 0;
    socklen_t bytes = sizeof cookie;
    (void)getsockopt(descriptor, SOL_SOCKET, SO_COOKIE, &cookie, &bytes);
    return cookie;
}

/* With a linger time of 0, close() resets the connection and frees its unsent output at once. */
void socket_discard_on_close(int descriptor)
{
    const struct linger reset = {.l_onoff = 1};
    (void)setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

/* Unmaps IPv4 addresses, so that a client has the same name on an IPv4 and an IPv6 port. */
void socket_format_host(const struct sockaddr_storage *address,
                        char out[SOCKET_HOST_BYTES])
{
    enum { MAPPED_IPV4_AT = 12 };
    struct sockaddr_in ipv4;
    struct sockaddr_in6 ipv6;
    memcpy(&ipv4, address, sizeof ipv4);
    memcpy(&ipv6, address, sizeof ipv6);
    if (address->ss_family == AF_UNIX) {
        (void)snprintf(out, SOCKET_HOST_BYTES, "unix");
    } else if (address->ss_family == AF_INET) {
        (void)inet_ntop(AF_INET, &ipv4.sin_addr, out, SOCKET_HOST_BYTES);
    } else if (IN6_IS_ADDR_V4MAPPED(&ipv6.sin6_addr)) {
        (void)inet_ntop(AF_INET, &ipv6.sin6_addr.s6_addr[MAPPED_IPV4_AT], out,
                        SOCKET_HOST_BYTES);
    } else {
        (void)inet_ntop(AF_INET6, &ipv6.sin6_addr, out, SOCKET_HOST_BYTES);
    }
}
