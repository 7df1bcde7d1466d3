/*
 * listen.h - opens the listening socket, and divides the open files among their users.
 *
 * Thread: main.
 */
#ifndef CONSENS_NET_LISTEN_H
#define CONSENS_NET_LISTEN_H

#include "base/error.h"
#include "config/settings.h"

#include <netinet/in.h>

/*
 * Listens on "127.0.0.1:3000" or "[::1]:3000"; "[::]" includes IPv4. Returns a non-blocking socket,
 * or -1 and the cause.
 */
int listen_open(const char *address, struct error *out_error);
/* The same for the etcd port, whose setting the errors name. */
int listen_open_etcd(const char *address, struct error *out_error);

/* The port of a socket. */
uint32_t listen_port(int socket);

struct listen_shares {
    uint32_t connections;
    uint32_t streams;
    // With the etcd port:
    uint32_t channels;
    uint32_t lasting_calls; // over gRPC; each has a socket
};

/* How many connections and streams a limit of `open_files` allows, beside ZeroMQ's clients. */
struct listen_shares listen_share_files(const struct settings *settings,
                                        uint64_t open_files);
/* The same for the limit of this process. */
struct listen_shares listen_count_shares(const struct settings *settings);

/* The IP address of an accepted client. A mapped IPv4 address is written as IPv4. */
void listen_format_host(const struct sockaddr_storage *address,
                        char out[INET6_ADDRSTRLEN]);

#endif
