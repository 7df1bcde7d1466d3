/*
 * listen.h - opens the listening socket.
 *
 * Thread: main.
 */
#ifndef CONSENS_NET_LISTEN_H
#define CONSENS_NET_LISTEN_H

#include "base/error.h"

#include <netinet/in.h>
#include <stdint.h>

/*
 * Listens on "127.0.0.1:3000" or "[::1]:3000"; "[::]" includes IPv4. Returns a non-blocking socket,
 * or -1 and the cause.
 */
int listen_open(const char *address, struct error *out_error);
/* The same for the etcd port, whose setting the errors name. */
int listen_open_etcd(const char *address, struct error *out_error);

/* The port of a socket. */
uint32_t listen_port(int socket);

/* The IP address of an accepted client. A mapped IPv4 address is written as IPv4. */
void listen_format_host(const struct sockaddr_storage *address,
                        char out[INET6_ADDRSTRLEN]);

#endif
