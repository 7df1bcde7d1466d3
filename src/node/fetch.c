#include "node/fetch.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/fs/files.h"
#include "base/text.h"
#include "net/crypto/authority.h"
#include "net/crypto/system_cas.h"
#include "net/http/chunks.h"
#include "protocol/wire/in_json.h"

#include <ctype.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <unistd.h>

enum {
    RESPONSE_BYTES_MAX = 1024 * 1024,
    READ_BYTES = 16 * 1024,
    ZMTP_SIGNATURE = 0xff,
    IDLE_MS_MAX = 30 * 1000, // of a kept connection: a NAT may forget it without a word
};

static enum fetch_outcome report_down(int error, struct error *out_error)
{
    (void)error_set(out_error, "%s",
                    error == ETIMEDOUT      ? "it did not respond in time"
                    : error == ECONNREFUSED ? "the connection was refused"
                    : error == 0            ? "the connection was closed"
                                            : files_strerror(error).text);
    return FETCH_DOWN;
}

/* False: errno says that the time is up, or that the request is cancelled. */
static bool
await(const struct fetch_connection *connection, short events, uint64_t until_ms)
{
    struct pollfd items[] = {{.fd = connection->descriptor, .events = events},
                             {.fd = connection->cancel, .events = POLLIN}};
    int count = 0;
    do {
        count = poll(items, 2, (int)minus(until_ms, clock_now_ms()));
    } while (count < 0 && errno == EINTR);
    errno = items[1].revents != 0 ? ECANCELED : ETIMEDOUT;
    return count > 0 && items[1].revents == 0;
}

/* After an operation on the stream has failed: true if it should be repeated now. */
static bool may_repeat(const struct fetch_connection *connection, uint64_t until_ms)
{
    return BIO_should_retry(connection->stream) &&
           await(connection, BIO_should_read(connection->stream) ? POLLIN : POLLOUT,
                 until_ms);
}

/* Sets errno on failure. */
static bool dial(struct fetch_connection *connection, const struct fetch_request *request)
{
    struct sockaddr_storage to;
    const socklen_t to_bytes = address_to_socket(&request->address, &to);
    const int descriptor =
        socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0) {
        return false;
    }
    connection->descriptor = descriptor;
    connection->stream = BIO_new_socket(descriptor, BIO_CLOSE);
    CHECK(connection->stream != nullptr);
    (void)setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if ((connect(descriptor, (const struct sockaddr *)&to, to_bytes) != 0 &&
         errno != EINPROGRESS) ||
        !await(connection, POLLOUT, clock_now_ms() + request->patience_ms)) {
        return false;
    }
    int error = 0;
    (void)getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error,
                     &(socklen_t){sizeof error});
    errno = error;
    return error == 0;
}

void fetch_disconnect(struct fetch_connection *connection)
{
    BIO_free_all(connection->stream);
    connection->stream = nullptr;
}

/*
 * Copies the URL's host name, by which a proxy chooses its certificate and its backend. A final dot
 * is dropped, because SNI forbids it. False: the URL has an IP address.
 */
static bool find_name(const struct fetch_request *request, char out[ADDRESS_NAME_BYTES])
{
    const char *url = request->url != nullptr ? request->url : "";
    const char *slashes = strstr(url, "//");
    const char *host = slashes != nullptr ? slashes + 2 : url;
    size_t bytes = strcspn(host, "[*:/");
    bytes -= bytes > 0 && host[bytes - 1] == '.' ? 1 : 0;
    (void)snprintf(out, ADDRESS_NAME_BYTES, "%.*s", (int)bytes, host);
    return strspn(host, "0123456789.") < bytes;
}

static void trust_secrets(SSL_CTX *context, const struct secrets *secrets)
{
    struct cs_buffer file = {};
    authority_append_file(secrets, &file);
    BIO *text = BIO_new_mem_buf(file.data, (int)file.bytes);
    for (uint32_t i = 0; i < secrets->count; i++) {
        X509 *authority = text != nullptr
                              ? PEM_read_bio_X509(text, nullptr, nullptr, nullptr)
                              : nullptr;
        CHECK(authority != nullptr &&
              X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority) == 1);
        X509_free(authority);
    }
    BIO_free_all(text);
    buffer_fini(&file);
}

static bool use_certificate(SSL_CTX *context,
                            const struct fetch_trust *trust,
                            struct error *out_error)
{
    const char *key = trust->key != nullptr ? trust->key : trust->certificate;
    static char no_passphrase[] = ""; // without one, OpenSSL would prompt
    SSL_CTX_set_default_passwd_cb_userdata(context, no_passphrase);
    return (SSL_CTX_use_certificate_chain_file(context, trust->certificate) == 1 &&
            SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) == 1) ||
           error_set(out_error, "cannot read a certificate from %s and its key from %s",
                     trust->certificate, key);
}

SSL_CTX *fetch_new_trusted(const struct fetch_trust *trust, struct error *out_error)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (context == nullptr) {
        (void)error_set(out_error, "OpenSSL cannot start TLS; check its configuration");
        return nullptr;
    }
    if ((trust->file != nullptr && SSL_CTX_load_verify_file(context, trust->file) != 1 &&
         !error_set(out_error, "cannot read a CA from %s", trust->file)) ||
        (trust->certificate != nullptr && !use_certificate(context, trust, out_error))) {
        SSL_CTX_free(context);
        return nullptr;
    }
    if (trust->secrets != nullptr) {
        trust_secrets(context, trust->secrets);
    }
    if (trust->has_system) {
        system_cas_trust(context);
    }
    return context;
}

/* The caller frees it. NULL: it has failed. */
static SSL_CTX *new_context(const struct fetch_request *request, struct error *out_error)
{
    struct secrets one = {.count = 1};
    struct fetch_trust trust = {.certificate = request->certificate, .key = request->key};
    if (request->trusted != nullptr) {
        CHECK(SSL_CTX_up_ref(request->trusted) == 1);
        return request->trusted;
    }
    if (request->secret != nullptr) {
        one.lines[0] = *request->secret;
        trust.secrets = &one;
    }
    return fetch_new_trusted(&trust, out_error);
}

/* OpenSSL checks neither the name nor the IP address of a certificate by default. */
static void require_host(SSL *ssl, const struct fetch_request *request)
{
    X509_VERIFY_PARAM *expected = SSL_get0_param(ssl);
    char name[ADDRESS_NAME_BYTES];
    char address[ADDRESS_TEXT_BYTES];
    address_format("", &request->address, address, sizeof address);
    bool is_ipv6 = address[0] == '[';
    address[strcspn(address, is_ipv6 ? "%]" : ":")] = '\0';
    CHECK((find_name(request, name)
               ? X509_VERIFY_PARAM_set1_host(expected, name, 0)
               : X509_VERIFY_PARAM_set1_ip_asc(expected, address + is_ipv6)) == 1);
    (void)X509_VERIFY_PARAM_set_flags(expected, X509_V_FLAG_PARTIAL_CHAIN);
}

/* Puts TLS in front of the stream. A secret's CA signs only members, so it needs no host name. */
static enum fetch_outcome shake_hands(struct fetch_connection *connection,
                                      const struct fetch_request *request,
                                      bool *out_lacks_tls,
                                      struct error *out_error)
{
    const bool checks_host = request->trusted != nullptr;
    const bool verifies = checks_host || request->secret != nullptr;
    SSL *ssl = nullptr;
    SSL_CTX *context = new_context(request, out_error);
    if (context == nullptr) {
        return FETCH_REFUSED;
    }
    BIO *tls = BIO_new_ssl(context, 1);
    CHECK(tls != nullptr && BIO_get_ssl(tls, &ssl) == 1);
    SSL_CTX_free(context);
    SSL_set_verify(ssl, verifies ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
    if (checks_host) {
        require_host(ssl, request);
    }
    char name[ADDRESS_NAME_BYTES];
    if (find_name(request, name)) {
        CHECK(SSL_set_tlsext_host_name(ssl, name) == 1);
    }
    connection->stream = BIO_push(tls, connection->stream);
    const uint64_t until_ms = clock_now_ms() + request->patience_ms;
    do {
        ERR_clear_error();
        errno = 0;
        if (BIO_do_handshake(connection->stream) == 1) {
            return FETCH_OK;
        }
    } while (may_repeat(connection, until_ms));
    int error = errno;
    long result = verifies ? SSL_get_verify_result(ssl) : X509_V_OK;
    if (result == X509_V_ERR_CERT_NOT_YET_VALID ||
        result == X509_V_ERR_CERT_HAS_EXPIRED) {
        (void)error_set(out_error, "its certificate is not valid at this time; check the "
                                   "clocks of both machines");
    } else if (result != X509_V_OK && checks_host) {
        (void)error_set(
            out_error,
            "its certificate is refused (%s); check the host, and --ca or CONSENS_CA, "
            "or --cacert or ETCDCTL_CACERT",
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

/* The path of the URL, without a final slash. A proxy serves the node under it. */
static struct cs_view find_prefix(const struct fetch_request *request)
{
    const char *slashes = request->url != nullptr ? strstr(request->url, "//") : nullptr;
    const char *path = slashes != nullptr ? strchr(slashes + 2, '/') : nullptr;
    const size_t bytes = path != nullptr ? strlen(path) : 0;
    return view_of(path, bytes > 0 && path[bytes - 1] == '/' ? bytes - 1 : bytes);
}

static void put_request(struct cs_buffer *out, const struct fetch_request *request)
{
    char host[ADDRESS_NAMED_TEXT_BYTES];
    char credential[TOKEN_TEXT_BYTES + 2 * FETCH_LOGIN_BYTES] = "";
    const char *field = nullptr;
    if (request->is_https && request->secret != nullptr) {
        const struct token root = secret_root_token(request->secret);
        token_format(&root, credential);
        field = "Authorization: Bearer ";
    } else if (request->login != nullptr) {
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
    const struct cs_view prefix = find_prefix(request);
    const struct cs_view body = request->bytes;
    text_append(out, body.data != nullptr ? "POST " : "GET ");
    buffer_append(out, prefix.data, prefix.bytes);
    text_format(out, "%s HTTP/1.1\r\nHost: %s\r\nUser-Agent: consens\r\n%s",
                request->path, host,
                request->kept == nullptr ? "Connection: close\r\n" : "");
    if (field != nullptr) {
        text_format(out, "%s%s\r\n", field, credential);
    }
    if (body.data != nullptr) {
        text_format(out, "Content-Length: %zu\r\n", body.bytes);
    }
    buffer_append(out, request->fields.data, request->fields.bytes);
    text_append(out, "\r\n");
    buffer_append(out, body.data, body.bytes);
}

/* False: not all of it was sent. The server may have responded nevertheless. */
static bool send_request(const struct fetch_connection *connection,
                         const struct fetch_request *request)
{
    struct cs_buffer out = {};
    size_t sent = 0;
    int bytes = 0;
    put_request(&out, request);
    do {
        bytes = BIO_write(connection->stream, out.data + sent,
                          (int)smaller(out.bytes - sent, READ_BYTES));
        sent += bytes > 0 ? (size_t)bytes : 0;
    } while (
        sent < out.bytes &&
        (bytes > 0 || may_repeat(connection, clock_now_ms() + request->patience_ms)));
    const bool is_sent = sent == out.bytes;
    buffer_fini(&out);
    return is_sent;
}

static struct fetch_response parse_head(struct cs_view bytes)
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
    }
    return response;
}

/* False: errno says why; 0 if the server has closed the connection. */
static bool read_some(const struct fetch_connection *connection,
                      uint64_t until_ms,
                      struct cs_buffer *input)
{
    int bytes = 0;
    do {
        errno = 0;
        bytes =
            BIO_read(connection->stream, buffer_reserve(input, READ_BYTES), READ_BYTES);
    } while (bytes <= 0 && may_repeat(connection, until_ms));
    input->bytes += bytes > 0 ? (size_t)bytes : 0;
    return bytes > 0;
}

struct framing { // of a body
    bool is_chunked;
    bool is_last; // of its connection
    struct chunks chunks;
    uint64_t left_bytes; // UINT64_MAX: it is chunked, or ends with the connection
};

static struct framing read_framing(struct cs_view head)
{
    struct framing framing = {.left_bytes = UINT64_MAX};
    struct cs_view value = {};
    struct cs_view name = {};
    while (text_take_part(&head, '\n', &value)) {
        (void)text_take_part(&value, ':', &name);
        value = text_trim_whitespace(value);
        if (text_equals_any_case(name, "Content-Length")) {
            (void)text_parse_u64(value, &framing.left_bytes);
        }
        framing.is_chunked |= text_equals_any_case(name, "Transfer-Encoding");
        framing.is_last |= text_equals_any_case(name, "Connection") &&
                           text_equals_any_case(value, "close");
    }
    return framing;
}

/* Appends the content of these bytes. True: the body has ended. */
static bool decode(struct framing *framing, struct cs_view bytes, struct cs_buffer *body)
{
    if (framing->is_chunked) {
        const size_t used = chunks_decode(&framing->chunks, bytes, body);
        framing->is_last |=
            used < bytes.bytes || framing->chunks.state == CHUNKS_MALFORMED;
        return framing->chunks.state >= CHUNKS_DONE;
    }
    const size_t used = smaller(bytes.bytes, framing->left_bytes);
    buffer_append(body, bytes.data, used);
    framing->is_last |= used < bytes.bytes;
    framing->left_bytes -= used;
    return framing->left_bytes == 0;
}

/* `input` has the head, and what has followed. True: the connection can carry another request. */
static bool receive_body(const struct fetch_connection *connection,
                         const struct fetch_request *request,
                         struct cs_buffer *input,
                         struct fetch_response *out)
{
    const struct fetch_sink *sink = out->status == 200 ? request->sink : nullptr;
    struct framing framing = read_framing(view_of(input->data, out->head_bytes));
    struct cs_buffer body = {};
    uint64_t until_ms = clock_now_ms() + request->patience_ms;
    bool has_ended = decode(
        &framing, view_of(input->data + out->head_bytes, input->bytes - out->head_bytes),
        &body);
    bool is_wanted = true;
    while (!has_ended && is_wanted) {
        if (sink != nullptr && body.bytes > 0 && body.bytes >= sink->part_bytes) {
            is_wanted = sink->take(sink->context, view_of_buffer(&body));
            body.bytes = 0;
            until_ms = clock_now_ms() + request->patience_ms;
        }
        input->bytes = 0;
        is_wanted = is_wanted && body.bytes < RESPONSE_BYTES_MAX &&
                    read_some(connection, until_ms, input);
        has_ended = is_wanted && decode(&framing, view_of_buffer(input), &body);
    }
    if (sink == nullptr) {
        out->body = in_json_load(view_of_buffer(&body));
    } else if (body.bytes > 0) {
        (void)sink->take(sink->context, view_of_buffer(&body));
    }
    buffer_fini(&body);
    return has_ended && !framing.is_last;
}

/* Reads until the head is complete, or clearly not HTTP. False: nothing has come; see errno. */
static bool receive_head(const struct fetch_connection *connection,
                         const struct fetch_request *request,
                         struct cs_buffer *input,
                         struct fetch_response *out)
{
    const struct fetch_sink *sink = request->sink;
    while (!read_some(connection, clock_now_ms() + request->patience_ms, input)) {
        const int error = errno;
        if (error != ETIMEDOUT || sink == nullptr || sink->may_wait == nullptr ||
            !sink->may_wait(sink->context)) {
            errno = error;
            return false;
        }
    }
    const uint64_t until_ms = clock_now_ms() + request->patience_ms;
    do {
        *out = parse_head(view_of_buffer(input));
    } while (out->head_bytes == 0 && input->data[0] == 'H' &&
             input->bytes < RESPONSE_BYTES_MAX && read_some(connection, until_ms, input));
    return true;
}

/* An idle connection has input only if the server has closed it. */
static enum fetch_outcome maybe_connect(struct fetch_connection *connection,
                                        const struct fetch_request *request,
                                        struct fetch_response *out,
                                        struct error *out_error)
{
    if (connection->stream != nullptr &&
        clock_now_ms() < connection->used_ms + IDLE_MS_MAX &&
        !await(connection, POLLIN, 0)) {
        return FETCH_OK;
    }
    fetch_disconnect(connection);
    if (!dial(connection, request)) {
        return report_down(errno, out_error);
    }
    return request->is_https
               ? shake_hands(connection, request, &out->lacks_tls, out_error)
               : FETCH_OK;
}

enum fetch_outcome fetch_get(const struct fetch_request *request,
                             struct fetch_response *out,
                             struct error *out_error)
{
    struct fetch_connection own = {.cancel = -1};
    struct fetch_connection *connection = request->kept != nullptr ? request->kept : &own;
    struct cs_buffer input = {};
    bool is_reusable = false;
    *out = (struct fetch_response){};
    if (request->is_https) {
        ERR_clear_error();
    }
    enum fetch_outcome outcome = maybe_connect(connection, request, out, out_error);
    if (outcome == FETCH_OK) {
        const bool is_whole = send_request(connection, request);
        if (!receive_head(connection, request, &input, out)) {
            outcome = report_down(errno, out_error);
        } else if (out->head_bytes > 0) {
            is_reusable = receive_body(connection, request, &input, out) && is_whole;
        }
        out->is_sent = true;
    }
    buffer_fini(&input);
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
    connection->used_ms = clock_now_ms();
    if (!is_reusable || connection == &own) {
        fetch_disconnect(connection);
    }
    return outcome;
}

struct fetch_response fetch_parse(struct cs_view bytes)
{
    struct fetch_response response = parse_head(bytes);
    if (response.head_bytes > 0) {
        struct framing framing = read_framing(view_of(bytes.data, response.head_bytes));
        struct cs_buffer body = {};
        (void)decode(
            &framing,
            view_of(bytes.data + response.head_bytes, bytes.bytes - response.head_bytes),
            &body);
        response.body = in_json_load(view_of_buffer(&body));
        buffer_fini(&body);
    }
    return response;
}
