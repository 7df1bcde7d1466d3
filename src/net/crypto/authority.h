/*
 * authority.h - the certificate authority of a secret, and the certificates that it issues.
 *
 * The CA's P-256 key follows from the secret (FIPS 186-5, A.2.1), and its certificate never
 * expires. Two copies of that differ in serial number and signature, but either verifies all nodes.
 *
 * Thread: any. Each call takes a few milliseconds.
 */
#ifndef CONSENS_NET_CRYPTO_AUTHORITY_H
#define CONSENS_NET_CRYPTO_AUTHORITY_H

#include "net/crypto/secret.h"

#include <openssl/types.h>

enum {
    AUTHORITY_VALID_DAYS = 30,
    AUTHORITY_BACKDATED_DAYS = 1, // for clients whose clock is behind
};

/*
 * Appends the contents of ca.pem: each secret's server key (protocol/api/token.h) and CA
 * certificate.
 */
void authority_append_file(const struct secrets *secrets, struct cs_buffer *out);

/* True if the text is such a file for these secrets, although its bytes differ from a new one. */
bool authority_is_file_of(const struct secrets *secrets, struct cs_view text);

/*
 * Issues a server certificate with a new key; the caller frees both. `hosts` are DNS names and IP
 * addresses, separated by spaces. IPv6 may have brackets. Words that are neither are skipped.
 */
X509 *authority_issue(const struct secret *secret,
                      const char *node_name,
                      const char *hosts,
                      int64_t now_s,
                      EVP_PKEY **out_key);
/* The same without a CA. */
X509 *authority_self_sign(const char *node_name,
                          const char *hosts,
                          int64_t now_s,
                          int days,
                          EVP_PKEY **out_key);

#endif
