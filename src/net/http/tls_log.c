#include "net/http/tls_log.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/socket.h"
#include "base/text.h"
#include "net/http/pem.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <sys/socket.h>

enum { HOST_BYTES = 256 };

static const struct {
    const char *word;
    const char *meaning;
} CAUSES[TLS_CAUSES] = {
    [TLS_CAUSE_CA] = {"ca",
                      "the client does not trust this node's CA: give it the current "
                      "ca.pem, or the CA of server/tls/certificate"},
    [TLS_CAUSE_NAME] = {"name",
                        "the client left, probably because this node's certificate "
                        "lacks the name that it used. Add that to "
                        "server/http/names, or to server/tls/certificate"},
    [TLS_CAUSE_EXPIRED] = {"expired", "the client finds this node's certificate expired: "
                                      "check the certificate and both clocks"},
    [TLS_CAUSE_REJECTED] = {"rejected",
                            "the client rejects this node's certificate: check the "
                            "client's CA file, its clock and the name that it uses"},
    [TLS_CAUSE_CLIENT_CERTIFICATE] = {"client_certificate",
                                      "the client's certificate is refused"},
    [TLS_CAUSE_PROTOCOL] = {"protocol",
                            "the client must offer HTTP/1.1 over TLS 1.2 or 1.3, "
                            "with ECDHE and AES-GCM or ChaCha20"},
    [TLS_CAUSE_CLOSED] = {"closed", "the client closed the connection during the "
                                    "handshake, and gave no reason"},
    [TLS_CAUSE_TIMEOUT] = {"timeout", "the handshake did not finish in time"},
    [TLS_CAUSE_OVERLOAD] = {"overload", "too many handshakes are in progress, so an "
                                        "unfinished one was closed"},
    [TLS_CAUSE_NO_TLS] = {"no_tls", "the client uses HTTPS, but this node has no "
                                    "cluster/secret: use http://, or secure the cluster"},
    [TLS_CAUSE_MALFORMED] = {"malformed", "the client's handshake is not valid TLS"},
};

// Where the advice differs for a node that was started as etcd.
static const char *const MEANINGS_AS_ETCD[TLS_CAUSES] = {
    [TLS_CAUSE_CA] = "the client does not trust the CA of --cert-file",
    [TLS_CAUSE_NAME] = "the client left, probably because --cert-file lacks this name",
    [TLS_CAUSE_PROTOCOL] = "the client must offer another version of TLS or cipher suite",
    [TLS_CAUSE_NO_TLS] = "the client uses HTTPS, but this port has an http:// URL",
};

static void write_line(struct tls_log *log,
                       const char *address,
                       enum tls_cause cause,
                       const char *detail)
{
    struct tls_log_rate *rate = &log->rates[cause];
    uint64_t now_ms = clock_now_ms();
    if (now_ms >= rate->until_ms) {
        rate->until_ms = now_ms + TLS_LOG_PERIOD_MS;
        rate->line_count = 0;
    }
    if (rate->line_count == TLS_LOG_LINES) {
        rate->omitted_count++;
        return;
    }
    const char *meaning = log->is_as_etcd && MEANINGS_AS_ETCD[cause] != nullptr
                              ? MEANINGS_AS_ETCD[cause]
                              : CAUSES[cause].meaning;
    // A client that dials several nodes drops the slower ones when it is done.
    log_line(cause == TLS_CAUSE_CLOSED ? LOG_LEVEL_DEBUG : LOG_LEVEL_WARN,
             "event=tls_failed address=%s cause=%s omitted=%llu meaning=\"%s%s%s\"",
             address, CAUSES[cause].word, (unsigned long long)rate->omitted_count,
             meaning, detail[0] != '\0' ? ": " : "", detail);
    rate->line_count++;
    rate->omitted_count = 0;
}

void tls_log_cause(struct tls_log *log, const char *address, enum tls_cause cause)
{
    write_line(log, address, cause, "");
}

const char *tls_log_distrust(long result, bool is_as_etcd)
{
    switch (result) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        return "it or its CA has expired";
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return "it or its CA is not valid yet";
    case X509_V_ERR_INVALID_PURPOSE:
        return "it is not meant for clients (extendedKeyUsage lacks clientAuth, in it or "
               "in one of its CAs)";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
        return is_as_etcd ? "no CA in --trusted-ca-file has issued it"
                          : "no CA in server/tls/client-ca has issued it";
    case X509_V_ERR_CERT_REVOKED:
        return "--client-crl-file lists it";
    case X509_V_ERR_HOSTNAME_MISMATCH:
        return "it has none of the names in --client-cert-allowed-hostname";
    default:
        return X509_verify_cert_error_string(result);
    }
}

static enum tls_cause cause_of(unsigned long error)
{
    switch (ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : -1) {
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR: // its CA has the same name, but another key
        return TLS_CAUSE_CA;
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
        return TLS_CAUSE_EXPIRED;
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
        return TLS_CAUSE_REJECTED;
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_VERSION_TOO_LOW:
    case SSL_R_NO_SHARED_CIPHER:
    case SSL_R_NO_SHARED_GROUPS:
    case SSL_R_NO_SUITABLE_KEY_SHARE:
    case SSL_R_NO_SHARED_SIGNATURE_ALGORITHMS:
    case SSL_R_NO_APPLICATION_PROTOCOL:
        return TLS_CAUSE_PROTOCOL;
    default:
        return error == 0 ? TLS_CAUSE_CLOSED : TLS_CAUSE_MALFORMED;
    }
}

// A client that connects to an address sends no name. True: the certificate lacks `out_host`.
static bool find_wrong_host(const SSL *ssl, int descriptor, char out_host[HOST_BYTES])
{
    X509 *certificate = SSL_get_certificate(ssl);
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    struct sockaddr_storage own = {};
    socklen_t bytes = sizeof own;
    if (certificate == nullptr || SSL_get_pending_cipher(ssl) == nullptr) {
        return false; // the client has not seen the certificate
    }
    if (name != nullptr) {
        (void)snprintf(out_host, HOST_BYTES, "%s", name);
    } else if (getsockname(descriptor, (void *)&own, &bytes) == 0) {
        socket_format_host(&own, out_host);
    } else {
        return false;
    }
    return !pem_covers_host(certificate, out_host);
}

bool tls_log_lacks_host(const SSL *ssl, int descriptor)
{
    char host[HOST_BYTES];
    return find_wrong_host(ssl, descriptor, host);
}

// The client has chosen the name, so it must not be able to end the log's quotes.
static void show_host(const char *host, char out[TEXT_SHOWN_BYTES])
{
    text_show(view_of_text(host), out);
    for (char *quote = strpbrk(out, "\"\\"); quote != nullptr;
         quote = strpbrk(quote, "\"\\")) {
        *quote = '?';
    }
}

bool tls_log_failure(struct tls_log *log,
                     const char *address,
                     const SSL *ssl,
                     unsigned long error,
                     int descriptor)
{
    enum tls_cause cause = cause_of(error);
    char host[HOST_BYTES];
    if (SSL_get_verify_result(ssl) != X509_V_OK) {
        write_line(log, address, TLS_CAUSE_CLIENT_CERTIFICATE,
                   tls_log_distrust(SSL_get_verify_result(ssl), log->is_as_etcd));
    } else if (ERR_GET_REASON(error) == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
        write_line(log, address, TLS_CAUSE_CLIENT_CERTIFICATE,
                   "it has sent none, or has none from a CA in --trusted-ca-file");
    } else if (cause == TLS_CAUSE_REJECTED && find_wrong_host(ssl, descriptor, host)) {
        char shown[TEXT_SHOWN_BYTES];
        show_host(host, shown);
        write_line(log, address, TLS_CAUSE_NAME, shown);
        return true;
    } else if (cause == TLS_CAUSE_PROTOCOL || cause == TLS_CAUSE_MALFORMED) {
        const char *reason = ERR_reason_error_string(error);
        write_line(log, address, cause, reason != nullptr ? reason : "");
    } else if (cause != TLS_CAUSE_CLOSED || SSL_is_init_finished(ssl) != 1) {
        write_line(log, address, cause, "");
    }
    return false;
}
