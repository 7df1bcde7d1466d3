/*
 * tls_log.h - tells the operator in words why a client could not use TLS. Each cause has a rate
 * limit of its own, so that a port scan does not hide a client's wrong CA.
 *
 * Thread: the owner of the log.
 */
#ifndef CONSENS_NET_HTTP_TLS_LOG_H
#define CONSENS_NET_HTTP_TLS_LOG_H

#include <openssl/types.h>
#include <stdint.h>

enum tls_cause {
    TLS_CAUSE_CA,
    TLS_CAUSE_NAME,
    TLS_CAUSE_EXPIRED,
    TLS_CAUSE_REJECTED,
    TLS_CAUSE_CLIENT_CERTIFICATE,
    TLS_CAUSE_PROTOCOL,
    TLS_CAUSE_CLOSED,
    TLS_CAUSE_TIMEOUT,
    TLS_CAUSE_OVERLOAD,
    TLS_CAUSE_NO_TLS,
    TLS_CAUSE_MALFORMED,
    TLS_CAUSES,
};

enum { TLS_LOG_LINES = 5, TLS_LOG_PERIOD_MS = 10 * 1000 }; // for each cause

struct tls_log {     // starts zeroed, except the first
    bool is_as_etcd; // the advice names etcd's flags
    struct tls_log_rate {
        uint64_t until_ms;
        uint32_t line_count;
        uint64_t omitted_count; // since the last line
    } rates[TLS_CAUSES];
};

/* For a cause that needs no details. */
void tls_log_cause(struct tls_log *log, const char *address, enum tls_cause cause);

/*
 * Finds the cause for a connection that has ended before its first request. `error` is OpenSSL's,
 * or 0 if the client has just closed. Logs nothing if the handshake gives no reason for that.
 * Returns true for TLS_CAUSE_NAME.
 */
bool tls_log_failure(struct tls_log *log,
                     const char *address,
                     const SSL *ssl,
                     unsigned long error,
                     int descriptor);

/* True if the client has seen a certificate that lacks the host to which it connected. */
bool tls_log_lacks_host(const SSL *ssl, int descriptor);

/* Why a client's certificate is refused, for an X509_V_ERR code. */
const char *tls_log_distrust(long result, bool is_as_etcd);

#endif
