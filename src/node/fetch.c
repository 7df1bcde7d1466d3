#include "node/fetch.h"

#include "base/check.h"
#include "base/clock.h"
#include "config/address.h"
#include "crypto/authority.h"
#include "fs/files.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/time.h>
#include <unistd.h>

enum {
    PATIENCE_S = 2, // for each step: connecting, the handshake, the response
    RESPONSE_BYTES_MAX = 64 * 1024,
    READ_BYTES = 4096,
};

static enum fetch_outcome report_down(int error, struct error *out_error)
{
    (void)error_set(out_error, "%s",
                    error == EAGAIN || error == EINPROGRESS
                        ? "it does not respond in time"
                    : error == ECONNREFUSED ? "it refuses the connection"
                    : error == 0            ? "it closes the connection"
                                            : files_strerror(error).text);
    return FETCH_DOWN;
}

/* Returns a connected stream, or NULL and sets errno. */
static BIO *dial(const struct address *address)
{
    const struct timeval patience = {.tv_sec = PATIENCE_S};
    struct sockaddr_storage to;
    socklen_t to_bytes = address_to_socket(address, &to);
    int descriptor = socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) {
        return NULL;
    }
    (void)setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    (void)setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    if (connect(descriptor, (const struct sockaddr *)&to, to_bytes) != 0) {
        int error = errno;
        (void)close(descriptor);
        errno = error;
        return NULL;
    }
    BIO *stream = BIO_new_socket(descriptor, BIO_CLOSE);
    CHECK(stream != NULL);
    return stream;
}

/* Trusts only the secret's CA. That signs nothing but members, so the host name is not checked. */
static BIO *new_tls(const struct secret *secret)
{
    const struct secrets one = {.count = 1, .lines = {*secret}};
    struct cs_buffer file = {0};
    authority_append_file(&one, &file);
    BIO *text = BIO_new_mem_buf(file.data, (int)file.bytes);
    X509 *authority = text != NULL ? PEM_read_bio_X509(text, NULL, NULL, NULL) : NULL;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    CHECK(authority != NULL && context != NULL &&
          X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority) == 1);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    BIO *tls = BIO_new_ssl(context, 1);
    CHECK(tls != NULL);
    SSL_CTX_free(context);
    X509_free(authority);
    BIO_free_all(text);
    buffer_fini(&file);
    return tls;
}

static enum fetch_outcome shake_hands(BIO *stream, struct error *out_error)
{
    SSL *ssl = NULL;
    ERR_clear_error();
    errno = 0;
    if (BIO_do_handshake(stream) == 1) {
        return FETCH_OK;
    }
    int error = errno;
    CHECK(BIO_get_ssl(stream, &ssl) == 1);
    long result = SSL_get_verify_result(ssl);
    if (result == X509_V_ERR_CERT_NOT_YET_VALID ||
        result == X509_V_ERR_CERT_HAS_EXPIRED) {
        (void)error_set(out_error, "its certificate is not valid at this time; check the "
                                   "clocks of both machines");
    } else if (result != X509_V_OK) {
        (void)error_set(
            out_error,
            "its certificate does not follow from this node's secret. Copy the cluster's "
            "secret here. If the members have certificates of their own, list one of "
            "them in the configuration file instead, and use --join without a URL");
    } else if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER) {
        (void)error_set(out_error, "it does not speak TLS; check the port, and use "
                                   "http:// for a cluster without a secret");
    } else {
        return report_down(error, out_error);
    }
    return FETCH_REFUSED;
}

/* Reads until the connection closes, or until the response is clearly not HTTP. */
static enum fetch_outcome
receive(BIO *stream, struct cs_buffer *response, struct error *out_error)
{
    uint64_t until_ms = clock_now_ms() + (uint64_t)PATIENCE_S * 1000;
    int bytes = 0;
    errno = 0;
    do {
        bytes = BIO_read(stream, buffer_reserve(response, READ_BYTES), READ_BYTES);
        response->bytes += bytes > 0 ? (size_t)bytes : 0;
    } while (bytes > 0 && response->data[0] == 'H' &&
             response->bytes < RESPONSE_BYTES_MAX && clock_now_ms() < until_ms);
    return response->bytes > 0 ? FETCH_OK : report_down(errno, out_error);
}

/* `secret` NULL: plain HTTP. */
static enum fetch_outcome get(const struct address *address,
                              const char *path,
                              const struct secret *secret,
                              struct cs_buffer *response,
                              struct error *out_error)
{
    char token[TOKEN_TEXT_BYTES] = "";
    enum fetch_outcome outcome = FETCH_OK;
    BIO *stream = dial(address);
    if (stream == NULL) {
        return report_down(errno, out_error);
    }
    if (secret != NULL) {
        const struct token root = secret_root_token(secret);
        token_format(&root, token);
        stream = BIO_push(new_tls(secret), stream);
        outcome = shake_hands(stream, out_error);
    }
    if (outcome == FETCH_OK) {
        char host[ADDRESS_TEXT_BYTES];
        address_format("", address, host, sizeof host);
        (void)BIO_printf(stream, "GET %s HTTP/1.0\r\n%s%s%sHost: %s\r\n\r\n", path,
                         secret != NULL ? "Authorization: Bearer " : "", token,
                         secret != NULL ? "\r\n" : "", host);
        outcome = receive(stream, response, out_error);
    }
    BIO_free_all(stream);
    return outcome;
}

enum fetch_outcome fetch_get(const char *url,
                             const char *path,
                             const struct secrets *secrets,
                             struct cs_buffer *out_response,
                             struct error *out_error)
{
    bool is_https = view_begins_with(view_of_text(url), view_of_text("https://"));
    struct address address;
    out_response->bytes = 0;
    if (!address_parse(is_https ? "https://" : "http://", url, &address, out_error)) {
        return FETCH_DOWN;
    }
    if (!is_https) {
        return get(&address, path, NULL, out_response, out_error);
    }
    // During a rotation the server may use any of the secrets.
    enum fetch_outcome outcome = FETCH_REFUSED;
    for (uint32_t i = 0; i < secrets->count && outcome == FETCH_REFUSED; i++) {
        outcome = get(&address, path, &secrets->lines[i], out_response, out_error);
    }
    return outcome;
}
