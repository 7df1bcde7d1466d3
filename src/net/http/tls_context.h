/*
 * tls_context.h - the TLS policy of the HTTP port: versions, ciphers, ALPN, client certificates.
 *
 * Thread: any; a context is constant once it is made.
 */
#ifndef CONSENS_NET_HTTP_TLS_CONTEXT_H
#define CONSENS_NET_HTTP_TLS_CONTEXT_H

#include "net/http/pem.h"

#include <openssl/ssl.h>

/*
 * Keeps its own references to the arguments. Clients are asked for a certificate unless
 * `client_cas` is NULL. Returns NULL if OpenSSL rejects the identity.
 */
SSL_CTX *tls_context_new(const struct tls_identity *identity,
                         const STACK_OF(X509) * client_cas,
                         struct error *out_error);

/*
 * Verifies the client's certificate of an established connection. Returns X509_V_OK and the time at
 * which its chain expires, or the reason.
 */
int tls_context_verify(const SSL_CTX *context,
                       const SSL *ssl,
                       int64_t now_s,
                       int64_t *out_until_s);

/* Offers these groups for the key exchange, after ML-KEM if OpenSSL has it. */
void tls_context_set_groups(SSL_CTX *context, const char *groups);

/* Adds h2 to the protocols of one connection. */
void tls_context_offer_http2(SSL *ssl);

#endif
