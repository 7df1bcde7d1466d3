#include "cli/url.h"

#include "config/members.h"
#include "fs/files.h"
#include "wire/in_json.h"
#include "wire/reader.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/time.h>
#include <unistd.h>

enum {
    PATIENCE_S = 2, // for each step of the request
    RESPONSE_BYTES = 4096,
    ADVICE_BYTES = ADDRESS_TEXT_BYTES + 16,
    FIELDS_MAX = 64,
    ZMTP_SIGNATURE = 0xff,
};

#define HTTP  "http://"
#define HTTPS "https://"

static bool has_scheme(const struct endpoint *endpoint, const char *scheme)
{
    return strncasecmp(endpoint->name, scheme, strlen(scheme)) == 0;
}

bool url_is_https(const struct endpoint *endpoint)
{
    return has_scheme(endpoint, HTTPS);
}

/* ---- errors ------------------------------------------------------------------------ */

/* Reports that the URL is of no use, however often it is tried. */
__attribute__((format(printf, 2, 3))) static void
refuse(struct host *host, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(host->error, sizeof host->error, format, arguments);
    va_end(arguments);
}

/* The client port that the node would have by default, for advice only. */
static void format_default(const struct address *http, char out[ADVICE_BYTES])
{
    struct address client = *http;
    client.port += MEMBERS_CLIENT_STEP;
    (void)snprintf(out, ADVICE_BYTES, "tcp://HOST:PORT");
    if (client.port <= ADDRESS_PORT_MAX) {
        address_format("by default tcp://", &client, out, ADVICE_BYTES);
    }
}

static void report_down(struct host *host, const struct address *http, const char *reason)
{
    char advice[ADVICE_BYTES];
    format_default(http, advice);
    refuse(host, "%s (check that the node runs, or pass its client port, %s)", reason,
           advice);
    host->is_down = true;
}

static const char *explain_errno(int error, struct error *out)
{
    if (error == EAGAIN || error == EINPROGRESS) {
        return "it did not respond in time";
    }
    if (error == ECONNREFUSED) {
        return "the connection was refused";
    }
    if (error == 0) {
        return "the connection was closed";
    }
    (void)error_set(out, "%s", files_strerror(error).text);
    return out->text;
}

/* ---- the response ------------------------------------------------------------------ */

struct listeners { // a port of 0: not reported
    bool is_live;
    struct address http;
    struct address client;
    struct address client_secure;
};

static void take_address(struct reader *reader, const char *prefix, struct address *out)
{
    char text[ADDRESS_NAMED_TEXT_BYTES] = "";
    struct error ignored = {0};
    if (reader_take_nil(reader)) {
        return;
    }
    struct cs_view value = reader_take_bytes(reader, sizeof text - 1);
    if (value.bytes > 0) {
        memcpy(text, value.data, value.bytes);
    }
    (void)address_read(prefix, text, out, &ignored);
}

/* False: the body is not that of /-/live. Fields of later releases are skipped. */
static bool read_listeners(const char *body, struct listeners *out)
{
    struct cs_buffer packed = {0};
    char reason[IN_JSON_REASON_BYTES];
    bool is_read = in_json_read(view_of_text(body), &packed, reason);
    struct reader reader = reader_over(view_of_buffer(&packed), false);
    uint32_t fields = is_read ? reader_take_map(&reader, FIELDS_MAX) : 0;
    for (uint32_t i = 0; i < fields; i++) {
        struct cs_view field = reader_take_bytes(&reader, SIZE_MAX);
        if (view_is_text(field, "live")) {
            out->is_live = reader_take_bool(&reader);
        } else if (view_is_text(field, "http")) {
            take_address(&reader, "", &out->http);
        } else if (view_is_text(field, "client")) {
            take_address(&reader, "tcp://", &out->client);
        } else if (view_is_text(field, "client_secure")) {
            take_address(&reader, "tcp://", &out->client_secure);
        } else {
            reader_skip(&reader);
        }
    }
    is_read = is_read && reader_end(&reader) && out->is_live;
    buffer_fini(&packed);
    return is_read;
}

/* [::] includes IPv4, whereas 0.0.0.0 excludes IPv6. */
static bool listens_on(const struct address *listener, const struct address *reached)
{
    return address_is_any(listener)
               ? address_is_ipv6(listener) || !address_is_ipv6(reached)
               : address_has_same_ip(listener, reached);
}

static void choose_port(const struct endpoint *endpoint,
                        const struct address *reached,
                        const struct listeners *node,
                        struct host *host)
{
    char text[ADDRESS_NAMED_TEXT_BYTES];
    const struct address *port = endpoint->has_credential && node->client_secure.port != 0
                                     ? &node->client_secure
                                     : &node->client;
    if (port->port == 0) {
        format_default(reached, text);
        refuse(host,
               "the node's release does not report its client port; upgrade it, or pass "
               "that port, %s",
               text);
        return;
    }
    address_format("tcp://", port, text, sizeof text);
    if (node->http.port != reached->port) {
        refuse(host,
               "the node's own HTTP port is %u, so a proxy or a port mapping is in "
               "between; pass a tcp:// address that reaches its client port, %s",
               node->http.port, text);
        return;
    }
    if (!listens_on(port, reached)) {
        refuse(host,
               "the node's client port listens on another address, %s; pass a tcp:// "
               "address that reaches it",
               text);
        return;
    }
    struct address found = *reached;
    found.port = port->port;
    address_format("tcp://", &found, host->addresses[host->count++], HOST_ADDRESS_BYTES);
}

void url_take_response(const struct endpoint *endpoint,
                       const struct address *reached,
                       const char *response,
                       struct host *out_host)
{
    struct listeners node = {0};
    const char *body = strstr(response, "\r\n\r\n");
    *out_host = (struct host){0};
    if ((uint8_t)response[0] == ZMTP_SIGNATURE) {
        refuse(out_host, "it is not an HTTP port; if it is a client port, write tcp://");
    } else if (body != NULL && read_listeners(body, &node)) {
        choose_port(endpoint, reached, &node, out_host);
    } else if (strstr(response, "etcd's v3 API") != NULL) {
        refuse(out_host, "it is the port of etcd's API; pass the node's HTTP port, by "
                         "default 3000");
    } else if (strstr(response, "accepts only HTTPS") != NULL) {
        refuse(out_host, "the node accepts only HTTPS; write https://");
    } else if (strstr(response, "\"retryable\":true") != NULL) {
        report_down(out_host, reached, "the node is overloaded or stopping");
    } else {
        refuse(out_host, "it does not respond like a consens node; pass the node's HTTP "
                         "port, by default 3000");
    }
}

/* ---- the request ------------------------------------------------------------------- */

/* Returns a connected socket, or -1 and sets errno. */
static int dial(const struct address *address)
{
    const struct timeval patience = {.tv_sec = PATIENCE_S};
    struct sockaddr_storage to;
    socklen_t to_bytes = address_to_socket(address, &to);
    int descriptor = socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) {
        return -1;
    }
    if (setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) !=
            0 ||
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) !=
            0 ||
        connect(descriptor, (const struct sockaddr *)&to, to_bytes) != 0) {
        int error = errno;
        (void)close(descriptor);
        errno = error;
        return -1;
    }
    return descriptor;
}

/* Returns a stream that owns the socket, or NULL. TLS shakes hands at the first write. */
static BIO *open_stream(const struct endpoint *endpoint, int descriptor)
{
    BIO *plain = BIO_new_socket(descriptor, BIO_CLOSE);
    if (plain == NULL) {
        (void)close(descriptor);
        return NULL;
    }
    if (!url_is_https(endpoint)) {
        return plain;
    }
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    BIO *tls = context != NULL ? BIO_new_ssl(context, 1) : NULL;
    SSL_CTX_free(context);
    if (tls == NULL) {
        BIO_free_all(plain);
        return NULL;
    }
    return BIO_push(tls, plain);
}

/* Reads until the end of the response, or until it is clearly not HTTP. Sets errno. The client's
 * threads block SIGPIPE. */
static void exchange(BIO *stream, const struct address *address, char out[RESPONSE_BYTES])
{
    char authority[ADDRESS_TEXT_BYTES];
    address_format("", address, authority, sizeof authority);
    errno = 0;
    bool is_open =
        BIO_printf(stream, "GET /-/live HTTP/1.0\r\nHost: %s\r\n\r\n", authority) > 0;
    for (int used = 0; is_open && used < RESPONSE_BYTES - 1;) {
        int bytes = BIO_read(stream, out + used, RESPONSE_BYTES - 1 - used);
        is_open = bytes > 0 && out[0] == 'H';
        used += bytes;
    }
}

static void
ask(const struct endpoint *endpoint, const struct address *address, struct host *out_host)
{
    char response[RESPONSE_BYTES] = "";
    struct error reason = {0};
    ERR_clear_error();
    int descriptor = dial(address);
    BIO *stream = descriptor >= 0 ? open_stream(endpoint, descriptor) : NULL;
    if (stream != NULL) {
        exchange(stream, address, response);
    }
    int error = errno;
    bool is_plain = ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER;
    BIO_free_all(stream);
    *out_host = (struct host){0};
    if (response[0] != '\0') {
        url_take_response(endpoint, address, response, out_host);
    } else if (is_plain) {
        refuse(out_host, "it does not speak TLS; a client port needs tcp://, and a "
                         "node without a secret needs http:// "
                         "and no token");
    } else {
        report_down(out_host, address, explain_errno(error, &reason));
    }
}

/* The first address at which a node responds decides. */
static void locate(const struct endpoint *endpoint, struct host *host)
{
    const struct host resolved = *host;
    *host = (struct host){.error = "its host has only link-local or multicast addresses"};
    for (uint32_t i = 0; i < resolved.count; i++) {
        struct address address;
        struct error ignored = {0};
        if (!address_read("tcp://", resolved.addresses[i], &address, &ignored)) {
            continue;
        }
        ask(endpoint, &address, host);
        if (!host->is_down) {
            return;
        }
    }
}

/* ---- the syntax -------------------------------------------------------------------- */

/* The parts that are refused may hold a token, so they are cut from the name. */
static bool
read_url(struct endpoint *endpoint, const char *scheme, struct error *out_reason)
{
    char text[ENDPOINT_BYTES] = "";
    char *authority = endpoint->name + strlen(scheme);
    size_t bytes = strcspn(authority, "/?#");
    if (memchr(authority, '@', bytes) != NULL) {
        (void)snprintf(authority, sizeof endpoint->name - strlen(scheme), "...");
        return error_set(out_reason, "it has a user name; remove it, and pass a token in "
                                     "CONSENS_TOKEN or with --token-file");
    }
    if (authority[bytes] != '\0' && strcmp(authority + bytes, "/") != 0) {
        (void)snprintf(authority + bytes, sizeof endpoint->name - strlen(scheme) - bytes,
                       "/...");
        return error_set(out_reason, "it has a path or a query; remove that");
    }
    memcpy(text, authority, bytes);
    if (!address_read("", text, &endpoint->address, out_reason)) {
        error_add(out_reason, "; expected %sHOST:PORT, such as %slocalhost:3000", scheme,
                  scheme);
        return false;
    }
    // A lookup may still run when the command exits, so OpenSSL must not clean up then.
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
    endpoint->locate = locate;
    return true;
}

bool url_read_endpoint(struct endpoint *endpoint, struct error *out_reason)
{
    if (has_scheme(endpoint, "tcp://")) {
        return address_read("tcp://", endpoint->name, &endpoint->address, out_reason);
    }
    if (url_is_https(endpoint) || has_scheme(endpoint, HTTP)) {
        return read_url(endpoint, url_is_https(endpoint) ? HTTPS : HTTP, out_reason);
    }
    return error_set(out_reason, "it must begin with http:// or https:// for an HTTP "
                                 "port, or with tcp:// for a client port");
}
