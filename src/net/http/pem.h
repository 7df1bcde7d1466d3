/*
 * pem.h - reads the operator's certificates and keys, and explains what is wrong with them.
 *
 * Thread: any; the caller owns all results.
 */
#ifndef CONSENS_NET_HTTP_PEM_H
#define CONSENS_NET_HTTP_PEM_H

#include "base/bytes.h"
#include "base/cert_expiry.h"

#include <openssl/x509.h>

enum { PEM_FILE_BYTES_MAX = 1024 * 1024 };

struct pem_file {        // starts zeroed, except the first two
    const char *setting; // that names the file
    const char *path;
    struct cs_buffer content;
    int error; // an errno, or 0
};

struct tls_identity {       // of a server
    STACK_OF(X509) * chain; // begins with the certificate of `key`
    EVP_PKEY *key;
};

/* Sets `content` or `error`. The functions below report the error. */
void pem_read(struct pem_file *file);
/* Erases and frees the content. */
void pem_fini(struct pem_file *file);
/* True if the file was read, and has only white space and comments that begin with #. */
bool pem_is_blank(const struct pem_file *file);

/* Returns one certificate or more, in the file's order, or NULL. */
STACK_OF(X509) *
    pem_parse_certificates(const struct pem_file *file, struct error *out_error);
void pem_free_certificates(STACK_OF(X509) * certificates);

/* Returns one revocation list or more, from PEM or DER, or NULL. */
STACK_OF(X509_CRL) * pem_parse_crls(const struct pem_file *file, struct error *out_error);
void pem_free_crls(STACK_OF(X509_CRL) * crls);

/* Both may be the same file. On failure, *out stays zeroed. */
bool pem_parse_identity(const struct pem_file *certificate,
                        const struct pem_file *key,
                        struct tls_identity *out,
                        struct error *out_error);
void identity_fini(struct tls_identity *identity);

struct cert_expiry pem_validity_of(const X509 *certificate);
/* Of the certificate that expires first. `certificates` may be NULL. */
struct cert_expiry pem_find_validity(const STACK_OF(X509) * certificates);

/* True if the certificate is valid for this host name or address, which may have brackets. */
bool pem_covers_host(X509 *certificate, const char *host);

#endif
