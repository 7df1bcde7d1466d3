/*
 * loopback.h - blocking TCP sockets on 127.0.0.1. Nagle's algorithm is off, because it would add
 * its own delay to the measured one.
 *
 * Thread: any.
 */
#ifndef CONSENS_LOADTEST_LOOPBACK_H
#define CONSENS_LOADTEST_LOOPBACK_H

#include "program.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

static inline struct sockaddr_in loopback_address(int port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

/* An accepted connection inherits these options. */
static inline int loopback_socket(void)
{
    const int yes = 1;
    const int descriptor = socket(AF_INET, SOCK_STREAM, 0);
    if (descriptor < 0 ||
        setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0 ||
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0) {
        program_fail_errno("cannot create a socket");
    }
    return descriptor;
}

/* Port 0 takes a free one. */
static inline int loopback_listen(int port)
{
    const struct sockaddr_in address = loopback_address(port);
    const int listener = loopback_socket();
    if (bind(listener, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(listener, SOMAXCONN) != 0) {
        program_fail_errno("cannot listen");
    }
    return listener;
}

static inline int loopback_port(int listener)
{
    struct sockaddr_in address = {};
    socklen_t bytes = sizeof address;
    (void)getsockname(listener, (struct sockaddr *)&address, &bytes);
    return ntohs(address.sin_port);
}

/* Returns -1 if nothing listens there. */
static inline int loopback_connect(int port)
{
    const struct sockaddr_in address = loopback_address(port);
    const int descriptor = loopback_socket();
    if (connect(descriptor, (const struct sockaddr *)&address, sizeof address) != 0) {
        (void)close(descriptor);
        return -1;
    }
    return descriptor;
}

#endif
