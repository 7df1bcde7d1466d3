#include "loadtest/drivers/tls.h"

#include "base/check.h"
#include "net/crypto/system_cas.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

enum { HOST_BYTES = 256 };

SSL_CTX *tls_client_context_new(const char *ca_file, struct error *out_error)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    CHECK(context != nullptr);
    // The system's preferred group may take ten times as long, which outlasts the warm-up.
    char groups[] = "X25519:P-256:P-384";
    (void)SSL_CTX_set1_groups_list(context, groups);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
    (void)SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE |
                                        SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    (void)SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN); // as Go's clients do
    (void)SSL_CTX_set_read_ahead(context, 1); // one system call for a record, not two
    if (ca_file == nullptr) {
        system_cas_trust(context);
    } else if (SSL_CTX_load_verify_file(context, ca_file) != 1) {
        (void)error_set(out_error, "cannot read a certificate from %s", ca_file);
        SSL_CTX_free(context);
        return nullptr;
    }
    return context;
}

SSL *tls_client_new(SSL_CTX *context, int socket, const char *host)
{
    char bare[HOST_BYTES];
    const char *start = host + (host[0] == '[');
    size_t bytes = strcspn(start, "]");
    bytes -= bytes > 0 && start[bytes - 1] == '.' ? 1 : 0; // SNI forbids a final dot
    (void)snprintf(bare, sizeof bare, "%.*s", (int)bytes, start);
    SSL *connection = SSL_new(context);
    CHECK(connection != nullptr);
    CHECK(SSL_set_fd(connection, socket) == 1);
    CHECK(SSL_set1_host(connection, bare) == 1); // recognizes an IP address
    if (host[0] != '[' && strspn(host, "0123456789.") < bytes) {
        CHECK(SSL_set_tlsext_host_name(connection, bare) == 1);
    }
    SSL_set_connect_state(connection);
    return connection;
}

/* OpenSSL gives no reason for a closed connection. That is only counted, as it is without TLS. */
static void print_first_failure(const SSL *connection)
{
    static atomic_bool is_printed;
    long result = SSL_get_verify_result(connection);
    const char *reason = result != X509_V_OK ? X509_verify_cert_error_string(result)
                                             : ERR_reason_error_string(ERR_peek_error());
    if (reason != nullptr && !atomic_exchange(&is_printed, true)) {
        (void)fprintf(
            stderr, "loadtest: a TLS handshake failed: %s%s\n", reason,
            result != X509_V_OK
                ? "; check the host name, and pass the cluster's ca.pem with --ca"
                : "");
    }
}

enum tls_client_step tls_client_handshake(SSL *connection)
{
    int error = SSL_get_error(connection, SSL_do_handshake(connection));
    if (error == SSL_ERROR_NONE) {
        return TLS_CLIENT_READY;
    }
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
        return error == SSL_ERROR_WANT_READ ? TLS_CLIENT_WANTS_READ
                                            : TLS_CLIENT_WANTS_WRITE;
    }
    print_first_failure(connection);
    ERR_clear_error();
    return TLS_CLIENT_FAILED;
}

static ssize_t fail(const SSL *connection)
{
    int error = SSL_get_error(connection, 0);
    ERR_clear_error();
    errno =
        error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : EPIPE;
    return -1;
}

ssize_t tls_client_send(SSL *connection, const void *data, size_t bytes)
{
    size_t sent = 0;
    return SSL_write_ex(connection, data, bytes, &sent) == 1 ? (ssize_t)sent
                                                             : fail(connection);
}

ssize_t tls_client_receive(SSL *connection, void *out, size_t bytes)
{
    size_t received = 0;
    return SSL_read_ex(connection, out, bytes, &received) == 1 ? (ssize_t)received
                                                               : fail(connection);
}
