/*
 * certificates.h - keeps the node's certificate and the CAs of its clients up to date.
 *
 * The certificate comes from server/tls/certificate, or else is issued in memory from the cluster's
 * secret. A change affects new connections; existing ones keep the context of their handshake.
 *
 * Thread: one thread opens, refreshes and closes. The other functions are for any thread.
 */
#ifndef CONSENS_NET_HTTP_CERTIFICATES_H
#define CONSENS_NET_HTTP_CERTIFICATES_H

#include "base/cert_expiry.h"
#include "config/settings.h"

#include <openssl/types.h>

struct certificates;

/* The settings need a keyring or a certificate, and outlive the result. NULL: a file is unfit. */
struct certificates *certificates_open(const struct settings *settings,
                                       int64_t now_s,
                                       struct error *out_error);
/* Every SSL must have been freed. Accepts NULL. */
void certificates_close(struct certificates **certificates);

/*
 * Renews the certificate if that is due, and reads the files once in each second; as etcd, in each
 * call. Takes a changed file when it has read the same content twice in a row; logs and ignores one
 * that cannot be used.
 */
void certificates_refresh(struct certificates *certificates,
                          int64_t now_s,
                          struct cert_expiry_report out[CERT_EXPIRY_SUBJECTS]);

const struct settings *certificates_settings(const struct certificates *certificates);
SSL *certificates_new_ssl(struct certificates *certificates, uint64_t *out_generation);
void certificates_free_ssl(struct certificates *certificates, SSL *ssl);

/*
 * A certificate that lacks the advertised hosts may be right, as a proxy may hold them. So it is
 * reported only if a client has recently rejected its names, and none has used one of them.
 */
enum { CERTIFICATES_RECENT_S = 60 * 60, CERTIFICATES_CLOSES_FREE = 3 };
void certificates_note_wrong_name(struct certificates *certificates, int64_t now_s);
void certificates_note_right_name(struct certificates *certificates, int64_t now_s);
/* A client has sent data, although the certificate lacks the host to which it connected. */
void certificates_note_unchecked_name(struct certificates *certificates, int64_t now_s);
/*
 * Such a client has closed instead, as it also would if another node was faster. True if that
 * counts as a rejection: it follows `free_count` others, and no such client has recently sent data.
 */
bool certificates_count_close(struct certificates *certificates,
                              uint64_t free_count,
                              int64_t now_s);

struct certificate_verdict { // on a client's certificate
    uint64_t generation;     // of the CAs
    int64_t until_s;         // when to verify again
    int result;              // X509_V_OK or the reason; a failure is final
    // After a failure: the client may already have a valid certificate for its next connection.
    // False if the CAs were all withdrawn at once, which no certificate outlasts.
    bool may_be_renewed;
};

/* Verifies the client's certificate again if the CAs have changed, or its time is up. */
void certificates_verify(struct certificates *certificates,
                         const SSL *ssl,
                         int64_t now_s,
                         struct certificate_verdict *verdict);

#endif
