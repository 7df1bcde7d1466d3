/*
 * listen.h - opens the listening socket.
 *
 * Thread: main.
 */
#ifndef CONSENS_NET_HTTP_LISTEN_H
#define CONSENS_NET_HTTP_LISTEN_H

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
/* The same for any other setting. */
int listen_open_named(const char *address, const char *setting, struct error *out_error);
/* A Unix socket; an abstract name begins with @. Replaces a socket file that nobody listens on. */
int listen_open_unix(const char *path, const char *setting, struct error *out_error);
/* Also removes the file of a Unix socket. */
void listen_close(int socket);

/* The port of a socket; 0 for a Unix socket. */
uint32_t listen_port(int socket);

#endif
