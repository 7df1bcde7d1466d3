/*
 * chains.h - finds the chain of a client's certificate as etcd does, and lets OpenSSL verify it.
 *
 * OpenSSL's own search tries one chain, requires key IDs and serial numbers to match, and takes a
 * certificate that is named like its CA for self-signed. Go tries all, by names and signatures.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HTTP_CHAINS_H
#define CONSENS_NET_HTTP_CHAINS_H

#include <openssl/x509.h>

/*
 * Calls `verify`, which must use X509_verify_cert(), with OpenSSL's chain and then with the others,
 * until one passes. `check` gets the error and the chain of the last call.
 */
bool chains_verify(X509_STORE_CTX *check, bool (*verify)(X509_STORE_CTX *));

#endif
