/*
 * tls_flags.h - the TLS policy of a node that was started as etcd: versions, cipher suites, and the
 * client certificates that are refused although a trusted CA has issued them.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HTTP_TLS_FLAGS_H
#define CONSENS_NET_HTTP_TLS_FLAGS_H

#include "config/settings.h"
#include "net/http/pem.h"

#include <openssl/ssl.h>

/* False: a cipher suite is unknown or not available, or no suite fits the versions. */
bool tls_flags_check(const struct as_etcd_tls *flags, struct error *out_error);

/*
 * Adds the policy to a context that no connection uses yet. The settings must have passed the
 * check, and outlive it. It keeps its own references to `crls`, which may be NULL.
 */
void tls_flags_apply(SSL_CTX *context,
                     const struct settings *settings,
                     const STACK_OF(X509_CRL) * crls);

/* X509_verify_cert(), followed by that policy if the store has one. */
int tls_flags_verify(X509_STORE_CTX *check);

#endif
