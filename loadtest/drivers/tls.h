/*
 * tls.h - the client's side of TLS, on sockets that may be non-blocking.
 *
 * Thread: any; a connection belongs to one.
 */
#ifndef CONSENS_LOADTEST_DRIVERS_TLS_H
#define CONSENS_LOADTEST_DRIVERS_TLS_H

#include "base/error.h"

#include <openssl/types.h>
#include <sys/types.h>

enum tls_client_step {
    TLS_CLIENT_READY,
    TLS_CLIENT_WANTS_READ,
    TLS_CLIENT_WANTS_WRITE,
    TLS_CLIENT_FAILED,
};

/* Trusts only `ca_file`, or the system's CAs if that is NULL. Returns NULL on failure. */
SSL_CTX *tls_client_context_new(const char *ca_file, struct error *out_error);

/* The certificate must be valid for `host`: a name or an address, IPv6 in brackets. */
SSL *tls_client_new(SSL_CTX *context, int socket, const char *host);
/* Continues the handshake. The first failure of the process is explained on stderr. */
enum tls_client_step tls_client_handshake(SSL *connection);
/* Like send() and recv(): -1 and EAGAIN if the socket is not ready. */
ssize_t tls_client_send(SSL *connection, const void *data, size_t bytes);
ssize_t tls_client_receive(SSL *connection, void *out, size_t bytes);

#endif
