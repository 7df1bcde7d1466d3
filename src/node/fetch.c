#include "node/fetch.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/fs/files.h"
#include "net/crypto/authority.h"
#include "net/crypto/system_cas.h"
#include "protocol/wire/in_json.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/time.h>
#include <unistd.h>

enum { RESPONSE_BYTES_MAX = 1024 * 1024, READ_BYTES = 4096, ZMTP_SIGNATURE = 0xff };

static enum fetch_outcome report_down(int error, struct error *out_error)
{
    (void)error_set(out_error, "%s",
                    error == EAGAIN || error == EINPROGRESS ? "it did not respond in time"
                    : error == ECONNREFUSED                 ? "the connection was refused"
                    : error == 0                            ? "the connection was closed"
                                                            : files_strerror(error).text);
    return FETCH_DOWN;
}

/* Returns a connected stream, or NULL and sets errno. */
static BIO *dial(const struct address *address, uint32_t patience_ms)
{
    const struct timeval patience = {.tv_sec = patience_ms / 1000,
                                     .tv_usec = (long)(patience_ms % 1000) * 1000};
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

/*
 * Copies the URL's host name, by which a proxy chooses its certificate and its backend. A final dot
 * is dropped, because SNI forbids it. False: the URL has an IP address.
 */
static bool find_name(const struct fetch_request *request, char out[ADDRESS_NAME_BYTES])
{
    const char *url = request->url != NULL ? request->url : "";
    const char *slashes = strstr(url, "//");
    const char *host = slashes != NULL ? slashes + 2 : url;
    size_t bytes = strcspn(host, "[*:/");
    bytes -= bytes > 0 && host[bytes - 1] == '.' ? 1 : 0;
    (void)snprintf(out, ADDRESS_NAME_BYTES, "%.*s", (int)bytes, host);
    return strspn(host, "0123456789.") < bytes;
}

/* Trusts only the secret's CA. That signs nothing but members, so the host name is not checked. */
static void require_authority(SSL_CTX *context, const struct secret *secret)
{
    const struct secrets one = {.count = 1, .lines = {*secret}};
    struct cs_buffer file = {0};
    authority_append_file(&one, &file);
    BIO *text = BIO_new_mem_buf(file.data, (int)file.bytes);
    X509 *authority = text != NULL ? PEM_read_bio_X509(text, NULL, NULL, NULL) : NULL;
    CHECK(authority != NULL &&
          X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority) == 1);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    X509_free(authority);
    BIO_free_all(text);
    buffer_fini(&file);
}

static bool use_certificate(SSL_CTX *context,
                            const struct fetch_request *request,
                            struct error *out_error)
{
    const char *key = request->key != NULL ? request->key : request->certificate;
    static char no_passphrase[] = ""; // without one, OpenSSL would prompt
    SSL_CTX_set_default_passwd_cb_userdata(context, no_passphrase);
    return (SSL_CTX_use_certificate_chain_file(context, request->certificate) == 1 &&
            SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) == 1) ||
           error_set(out_error, "cannot read a certificate from %s and its key from %s",
                     request->certificate, key);
}

/*
 * Makes TLS verify the server's certificate for the requested name or IP address; OpenSSL checks
 * neither by default. It trusts the request's CA file, even an intermediate, or else the system's.
 */
static bool require_host(SSL_CTX *context,
                         const struct fetch_request *request,
                         struct error *out_error)
{
    X509_VERIFY_PARAM *expected = SSL_CTX_get0_param(context);
    char name[ADDRESS_NAME_BYTES];
    char address[ADDRESS_TEXT_BYTES];
    address_format("", &request->address, address, sizeof address);
    bool is_ipv6 = address[0] == '[';
    address[strcspn(address, is_ipv6 ? "%]" : ":")] = '\0';
    CHECK((find_name(request, name)
               ? X509_VERIFY_PARAM_set1_host(expected, name, 0)
               : X509_VERIFY_PARAM_set1_ip_asc(expected, address + is_ipv6)) == 1);
    (void)X509_VERIFY_PARAM_set_flags(expected, X509_V_FLAG_PARTIAL_CHAIN);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    if (request->authority == NULL) {
        system_cas_trust(context);
        return true;
    }
    return SSL_CTX_load_verify_file(context, request->authority) == 1 ||
           error_set(out_error, "cannot read a CA from %s", request->authority);
}

/* Puts TLS in front of *stream. */
static enum fetch_outcome shake_hands(BIO **stream,
                                      const struct fetch_request *request,
                                      bool *out_lacks_tls,
                                      struct error *out_error)
{
    const struct secret *secret = request->secret;
    SSL *ssl = NULL;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (context == NULL) {
        (void)error_set(out_error, "OpenSSL cannot start TLS; check its configuration");
        return FETCH_REFUSED;
    }
    if ((request->certificate != NULL && !use_certificate(context, request, out_error)) ||
        (request->verifies && !require_host(context, request, out_error))) {
        SSL_CTX_free(context);
        return FETCH_REFUSED;
    }
    if (secret != NULL) {
        require_authority(context, secret);
    }
    BIO *tls = BIO_new_ssl(context, 1);
    CHECK(tls != NULL && BIO_get_ssl(tls, &ssl) == 1);
    SSL_CTX_free(context);
    char name[ADDRESS_NAME_BYTES];
    if (find_name(request, name)) {
        CHECK(SSL_set_tlsext_host_name(ssl, name) == 1);
    }
    *stream = BIO_push(tls, *stream);
    ERR_clear_error();
    errno = 0;
    if (BIO_do_handshake(*stream) == 1) {
        return FETCH_OK;
    }
    int error = errno;
    long result =
        secret != NULL || request->verifies ? SSL_get_verify_result(ssl) : X509_V_OK;
    if (result == X509_V_ERR_CERT_NOT_YET_VALID ||
        result == X509_V_ERR_CERT_HAS_EXPIRED) {
        (void)error_set(out_error, "its certificate is not valid at this time; check the "
                                   "clocks of both machines");
    } else if (result != X509_V_OK && request->verifies) {
        (void)error_set(out_error,
                        "its certificate is refused (%s); check --cacert and the host",
                        X509_verify_cert_error_string(result));
    } else if (result != X509_V_OK) {
        (void)error_set(
            out_error,
            "its certificate does not follow from this node's secret. Copy the cluster's "
            "secret here. If the members have certificates of their own, list one of "
            "them in the configuration file instead, and use --join without a URL");
    } else if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER) {
        *out_lacks_tls = true;
        (void)error_set(out_error, "it does not speak TLS");
    } else {
        return report_down(error, out_error);
    }
    return FETCH_REFUSED;
}

static void send_request(BIO *stream, const struct fetch_request *request)
{
    char host[ADDRESS_NAMED_TEXT_BYTES];
    char credential[TOKEN_TEXT_BYTES + 2 * FETCH_LOGIN_BYTES] = "";
    const char *field = NULL;
    if (request->is_https && request->secret != NULL) {
        const struct token root = secret_root_token(request->secret);
        token_format(&root, credential);
        field = "Authorization: Bearer ";
    } else if (request->token != NULL && request->token[0] != '\0' &&
               (request->is_https || !request->is_token_secret)) {
        (void)snprintf(credential, sizeof credential, "%s", request->token);
        field = "Authorization: Bearer ";
    } else if (request->login != NULL) {
        (void)EVP_EncodeBlock((uint8_t *)credential, (const uint8_t *)request->login,
                              (int)strnlen(request->login, FETCH_LOGIN_BYTES));
        field = "Authorization: Basic ";
    }
    char name[ADDRESS_NAME_BYTES];
    address_format("", &request->address, host, sizeof host);
    if (find_name(request, name)) {
        // As curl does, this omits the scheme's own port: HAProxy compares the whole field.
        bool is_implied = request->address.port == (request->is_https ? 443 : 80);
        (void)snprintf(host, sizeof host, is_implied ? "%s" : "%s:%u", name,
                       request->address.port);
    }
    char length[48] = "";
    if (request->body != NULL) {
        (void)snprintf(length, sizeof length, "Content-Length: %zu\r\n",
                       strlen(request->body));
    }
    (void)BIO_printf(stream, "%s %s HTTP/1.0\r\n%s%s%s%sHost: %s\r\n\r\n%s",
                     request->body != NULL ? "POST" : "GET", request->path,
                     field != NULL ? field : "", credential, field != NULL ? "\r\n" : "",
                     length, host, request->body != NULL ? request->body : "");
}

struct fetch_response fetch_parse(struct cs_view bytes)
{
    struct fetch_response response = {.is_zeromq = bytes.bytes > 0 &&
                                                   bytes.data[0] == ZMTP_SIGNATURE};
    size_t end = strlen("HTTP/1.1 200");
    while (end + 4 <= bytes.bytes && memcmp(bytes.data + end, "\r\n\r\n", 4) != 0) {
        end++;
    }
    if (end + 4 <= bytes.bytes && view_begins_with(bytes, view_of_text("HTTP/1."))) {
        const uint8_t *digits = bytes.data + strlen("HTTP/1.1 ");
        for (int i = 0; i < 3 && isdigit(digits[i]); i++) {
            response.status = 10 * response.status + (uint32_t)(digits[i] - '0');
        }
        response.head_bytes = end + 4;
        response.body = in_json_load(view_of(bytes.data + end, bytes.bytes - end));
    }
    return response;
}

static bool read_some(BIO *stream, struct cs_buffer *input)
{
    int bytes = BIO_read(stream, buffer_reserve(input, READ_BYTES), READ_BYTES);
    input->bytes += bytes > 0 ? (size_t)bytes : 0;
    return bytes > 0;
}

/* Reads until the buffer is full. False: the connection has closed first, or the time is up. */
static bool fill(BIO *stream, uint64_t until_ms, struct cs_buffer *input)
{
    while (input->bytes < RESPONSE_BYTES_MAX) {
        if (clock_now_ms() >= until_ms || !read_some(stream, input)) {
            return false;
        }
    }
    return true;
}

/* Reads until the connection closes, or until the response is clearly not HTTP. */
static enum fetch_outcome receive(BIO *stream,
                                  const struct fetch_request *request,
                                  struct fetch_response *out,
                                  struct error *out_error)
{
    const struct fetch_sink *sink = request->sink;
    struct cs_buffer input = {0};
    enum fetch_outcome outcome = FETCH_DOWN;
    do {
        errno = 0;
        outcome = read_some(stream, &input) ? FETCH_OK : report_down(errno, out_error);
    } while (outcome != FETCH_OK && BIO_should_retry(stream) && sink != NULL &&
             sink->may_wait(sink->context));
    bool has_more = outcome == FETCH_OK && input.data[0] == 'H' &&
                    fill(stream, clock_now_ms() + request->patience_ms, &input);
    *out = fetch_parse(view_of_buffer(&input));
    struct cs_view part =
        view_of(input.data + out->head_bytes, input.bytes - out->head_bytes);
    while (sink != NULL && out->status == 200 && sink->take(sink->context, part) &&
           has_more) {
        input.bytes = 0;
        has_more = fill(stream, clock_now_ms() + request->patience_ms, &input);
        part = view_of_buffer(&input);
    }
    buffer_fini(&input);
    return outcome;
}

enum fetch_outcome fetch_get(const struct fetch_request *request,
                             struct fetch_response *out,
                             struct error *out_error)
{
    *out = (struct fetch_response){0};
    BIO *stream = dial(&request->address, request->patience_ms);
    if (stream == NULL) {
        return report_down(errno, out_error);
    }
    enum fetch_outcome outcome =
        request->is_https ? shake_hands(&stream, request, &out->lacks_tls, out_error)
                          : FETCH_OK;
    if (outcome == FETCH_OK) {
        send_request(stream, request);
        outcome = receive(stream, request, out, out_error);
    }
    // In TLS 1.3, the verdict on the client's certificate arrives after the handshake.
    unsigned long error = request->is_https ? ERR_peek_last_error() : 0;
    int alert = ERR_GET_LIB(error) == ERR_LIB_SSL
                    ? ERR_GET_REASON(error) - SSL_AD_REASON_OFFSET
                    : 0;
    if (outcome == FETCH_DOWN && alert > 0 && alert <= UINT8_MAX) {
        out->has_alert = true;
        outcome = FETCH_REFUSED;
        (void)error_set(out_error, "it refuses the TLS handshake (%s)",
                        ERR_reason_error_string(error));
    }
    BIO_free_all(stream);
    return outcome;
}
