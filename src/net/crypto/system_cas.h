/*
 * system_cas.h - the CAs that this machine trusts, for a client that was given no CA file.
 *
 * OpenSSL looks only where its own distribution keeps them. The static program has Debian's
 * OpenSSL, and runs on any distribution.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_CRYPTO_SYSTEM_CAS_H
#define CONSENS_NET_CRYPTO_SYSTEM_CAS_H

#include <openssl/types.h>

/*
 * Adds them to the context. Other distributions' paths are tried only if OpenSSL's own are absent,
 * and neither SSL_CERT_FILE nor SSL_CERT_DIR is set. Without any CAs, each verification fails.
 *
 * Parsing the bundle of all CAs takes longer than several commands, so that waits for a certificate
 * which neither the context's other CAs nor the system's directory of CAs can verify.
 */
void system_cas_trust(SSL_CTX *context);

#endif
