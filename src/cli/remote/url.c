#include "cli/remote/url.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/text.h"
#include "cli/remote/gateway.h"
#include "config/members.h"
#include "protocol/wire/in_json.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum {
    ADVICE_BYTES = ADDRESS_TEXT_BYTES + 16,
    COMPARE_MS = 100,          // for a name's further addresses, once one has responded
    PROBE_VALID_MS = 500,      // after that, a client asks the URL itself
    GRPC_INVALID_ARGUMENT = 3, // the etcd port's errors have gRPC's codes
    GRPC_NOT_FOUND = 5,
};

#define HTTP  "http://"
#define HTTPS "https://"

static bool has_scheme(const struct endpoint *endpoint, const char *scheme)
{
    return strncasecmp(endpoint->name, scheme, strlen(scheme)) == 0;
}

bool url_lacks_scheme(const struct endpoint *endpoint)
{
    return strstr(endpoint->name, "://") == nullptr;
}

bool url_is_https(const struct endpoint *endpoint)
{
    return url_lacks_scheme(endpoint) ? endpoint->has_credential
                                      : has_scheme(endpoint, HTTPS);
}

bool url_lacks_port(const struct endpoint *endpoint)
{
    const char *slashes = strstr(endpoint->name, "//");
    return slashes != nullptr && address_split(slashes).port == nullptr;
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

/* ---- the response ------------------------------------------------------------------ */

struct listeners { // a port of 0: not reported
    struct address http;
    struct address client;
    struct address client_secure;
    struct address client_advertised; // may be a name
    struct address http_advertised;   // likewise
    struct node_tags tags;
};

static bool read_address(const json_t *value, const char *prefix, struct address *out)
{
    struct error ignored;
    if (json_is_string(value)) {
        (void)address_read(prefix, json_string_value(value), out, &ignored);
    }
    return in_json_is_text(value);
}

/* False: the body is not that of /-/live. */
static bool read_listeners(const json_t *body, struct listeners *out)
{
    const json_t *url = json_object_get(body, "http_advertise");
    out->tags = (struct node_tags){
        .process = (uint64_t)json_integer_value(json_object_get(body, "process_tag")),
        .cluster = (uint64_t)json_integer_value(json_object_get(body, "cluster_tag"))};
    if (out->tags.process != 0) { // an advertised port is never used unconfirmed
        (void)read_address(json_object_get(body, "client_advertise"), "tcp://",
                           &out->client_advertised);
        (void)read_address(url, HTTP, &out->http_advertised);
        (void)read_address(url, HTTPS, &out->http_advertised);
    }
    return json_is_true(json_object_get(body, "live")) &&
           json_is_string(json_object_get(body, "client")) &&
           read_address(json_object_get(body, "http"), "", &out->http) &&
           read_address(json_object_get(body, "client"), "tcp://", &out->client) &&
           read_address(json_object_get(body, "client_secure"), "tcp://",
                        &out->client_secure);
}

/* [::] includes IPv4, whereas 0.0.0.0 excludes IPv6. */
static bool listens_on(const struct address *listener, const struct address *reached)
{
    return address_is_any(listener)
               ? address_is_ipv6(listener) || !address_is_ipv6(reached)
               : address_has_same_ip(listener, reached);
}

static void add_port(struct address address, uint32_t port, struct host *host)
{
    char *text = host->addresses[host->count];
    address.port = port;
    address_format("tcp://", &address, text, HOST_ADDRESS_BYTES);
    host->count += host->count == 0 || strcmp(text, host->addresses[0]) != 0 ? 1 : 0;
}

static void add_tunnel(const struct endpoint *endpoint,
                       const struct address *address,
                       struct host *host)
{
    host->error[0] = '\0';
    host->is_down = false;
    address_format(url_is_https(endpoint) ? HTTPS : HTTP, address,
                   host->addresses[host->count++], HOST_ADDRESS_BYTES);
}

bool url_is_same_host(const struct address *left, const struct address *right)
{
    return strcasecmp(left->name, right->name) == 0 && address_has_same_ip(left, right);
}

/*
 * Loopback means the machine that publishes the node's ports, which the URL has reached. False: a
 * name server must be asked.
 */
static bool place_advertised(const struct endpoint *endpoint,
                             const struct address *reached,
                             struct address *advertised)
{
    if (url_is_same_host(advertised, &endpoint->address) ||
        (address_is_loopback(advertised) && !address_is_loopback(reached))) {
        uint32_t port = advertised->port;
        *advertised = *reached;
        advertised->port = port;
    }
    return advertised->name[0] == '\0';
}

/* `direct_port` is that of the client port at the address that responded; 0: it is not there. */
static void choose_advertised(const struct endpoint *endpoint,
                              const struct address *reached,
                              const struct listeners *node,
                              uint32_t direct_port,
                              struct host *host)
{
    struct address advertised = node->client_advertised;
    struct error why = {};
    bool is_first = direct_port == 0 ||
                    (node->http_advertised.port == reached->port &&
                     url_is_same_host(&node->http_advertised, &endpoint->address));
    // A slow name server must not delay a port that needs none.
    bool is_found =
        place_advertised(endpoint, reached, &advertised) ||
        ((is_first || endpoint->is_located_again) && address_look_up(&advertised, &why));
    if (is_found && is_first) {
        add_port(advertised, advertised.port, host);
    }
    if (direct_port != 0) {
        add_port(*reached, direct_port, host);
    }
    if (is_found && !is_first) {
        add_port(advertised, advertised.port, host);
    }
    if (host->count == 0) {
        refuse(host,
               "the node advertises a client port, but %.200s; "
               "correct client-advertise, or pass a tcp:// address",
               why.text);
        host->is_down = true;
    }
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
        refuse(host, "the node was started as etcd, and has no client port; restart it "
                     "with CONSENS_CLIENT=tcp://HOST:PORT");
        return;
    }
    if (port == &node->client && node->client_advertised.port != 0) {
        bool is_direct = node->http.port == reached->port && listens_on(port, reached);
        choose_advertised(endpoint, reached, node, is_direct ? port->port : 0, host);
        return;
    }
    address_format("tcp://", port, text, sizeof text);
    if (node->http.port != reached->port) {
        refuse(host,
               "the node's own HTTP port is %u, so a proxy or a port mapping is in "
               "between; set http-advertise and client-advertise on the node "
               "(CONSENS_HTTP_ADVERTISE, CONSENS_CLIENT_ADVERTISE), or pass a tcp:// "
               "address that is mapped to its client port %u",
               node->http.port, port->port);
        return;
    }
    if (!listens_on(port, reached)) {
        refuse(host,
               "the node's client port listens on another address, %s; pass a tcp:// "
               "address that reaches it, or set client-advertise on the node",
               text);
        return;
    }
    add_port(*reached, port->port, host);
}

static void take_listeners(const struct endpoint *endpoint,
                           const struct address *reached,
                           const struct listeners *node,
                           struct host *host)
{
    host->tags = node->tags;
    if (!endpoint->needs_transport) {
        choose_port(endpoint, reached, node, host);
    }
    if (endpoint->transport != nullptr) {
        add_tunnel(endpoint, reached, host);
    }
}

void url_take_response(const struct endpoint *endpoint,
                       const struct address *reached,
                       const struct fetch_response *response,
                       struct host *out_host)
{
    struct listeners node = {};
    const json_t *code = json_object_get(response->body, "code");
    // The request is well-formed, so a node can only object to its lack of TLS.
    bool is_malformed = view_is_text(in_json_view(code), "malformed") ||
                        json_integer_value(code) == GRPC_INVALID_ARGUMENT;
    *out_host = (struct host){};
    if (response->is_zeromq) {
        refuse(out_host, "it is not an HTTP port; if it is a client port, write tcp://");
    } else if (read_listeners(response->body, &node)) {
        take_listeners(endpoint, reached, &node, out_host);
    } else if (gateway_is_barred(response) && endpoint->transport != nullptr) {
        add_tunnel(endpoint, reached, out_host); // which reports that as a denial
    } else if (response->status == 404 && json_integer_value(code) == GRPC_NOT_FOUND) {
        refuse(out_host, "it is the port of etcd's API; pass the node's HTTP port, by "
                         "default 3000. A node that was started as etcd needs "
                         "CONSENS_HTTP and CONSENS_CLIENT for that");
    } else if (response->status == 400 && is_malformed && !url_is_https(endpoint)) {
        refuse(out_host, "the node accepts only HTTPS; write https://");
    } else if (json_is_true(json_object_get(response->body, "retryable"))) {
        report_down(out_host, reached, "the node is overloaded or stopping");
    } else if (response->status / 100 == 5 || response->status == 429) {
        refuse(out_host, "a proxy responds, but does not reach the node (HTTP %u)",
               response->status);
        out_host->is_down = true;
    } else {
        refuse(out_host,
               "it does not respond like a consens node; pass the node's HTTP "
               "port, by default 3000, or the URL under which a proxy serves it "
               "without a login page");
    }
}

/* ---- the probe --------------------------------------------------------------------- */

struct probe {
    char url[ENDPOINT_BYTES];
    struct address reached;
    bool is_https;
    struct listeners node;
    uint64_t since_ms; // of the whole probe
    uint64_t ended_ms;
};

static const struct probe *_Atomic probed; // is set once, and never freed

void url_note_probe(const struct fetch_request *request,
                    const struct fetch_response *response,
                    uint64_t since_ms)
{
    const struct probe *none = nullptr;
    struct probe *probe = alloc_zeroed(1, sizeof *probe);
    *probe = (struct probe){.reached = request->address,
                            .is_https = request->is_https,
                            .since_ms = since_ms,
                            .ended_ms = clock_now_ms()};
    (void)snprintf(probe->url, sizeof probe->url, "%s", request->url);
    if (request->certificate != nullptr ||
        !read_listeners(response->body, &probe->node) ||
        !atomic_compare_exchange_strong(&probed, &none, probe)) {
        free(probe);
    }
}

static const struct probe *find_recent_probe(void)
{
    const struct probe *probe = atomic_load(&probed);
    return probe != nullptr && clock_now_ms() < probe->ended_ms + PROBE_VALID_MS
               ? probe
               : nullptr;
}

/* False: the URL must be asked. */
static bool recall_probe(const struct endpoint *endpoint,
                         const struct address *address,
                         struct host *host)
{
    const struct probe *probe = find_recent_probe();
    if (probe == nullptr || endpoint->is_located_again ||
        strcmp(probe->url, endpoint->name) != 0 ||
        probe->is_https != url_is_https(endpoint) ||
        !address_has_same_ip(&probe->reached, address)) {
        return false;
    }
    take_listeners(endpoint, address, &probe->node, host);
    host->located_ms = (uint32_t)(probe->ended_ms - probe->since_ms);
    return true;
}

/* ---- the request ------------------------------------------------------------------- */

/* The client's threads block SIGPIPE. */
static void ask(const struct endpoint *endpoint,
                const struct address *address,
                uint32_t patience_ms,
                struct host *out_host)
{
    const struct fetch_request request = {.address = *address,
                                          .url = endpoint->name,
                                          .path = "/-/live",
                                          .patience_ms = patience_ms,
                                          .is_https = url_is_https(endpoint)};
    struct fetch_response response;
    struct error reason = {};
    *out_host = (struct host){};
    if (recall_probe(endpoint, address, out_host)) {
        return;
    }
    if (fetch_get(&request, &response, &reason) == FETCH_OK) {
        url_take_response(endpoint, address, &response, out_host);
    } else if (response.lacks_tls) {
        refuse(out_host,
               "%s; a client port needs tcp://, and a node without a secret needs "
               "http:// and no token",
               reason.text);
    } else if (response.has_alert) {
        refuse(out_host,
               "%s; if it demands a client certificate, pass its client port, "
               "tcp://HOST:PORT, and --secret or CONSENS_SECRET. "
               "If it is a proxy, check the host name",
               reason.text);
    } else if (url_lacks_port(endpoint)) {
        refuse(
            out_host,
            "%s (a URL without a port means %u; write the node's port, by default 3000)",
            reason.text, address->port);
        out_host->is_down = true;
    } else {
        report_down(out_host, address, reason.text);
    }
    json_decref(response.body);
}

/*
 * Refuses a name whose later addresses lead to another cluster than the one at `reached`, because
 * name servers vary the order. Those of the other IP version lead to the same nodes, or nowhere.
 */
static void compare_later(const struct endpoint *endpoint,
                          const struct host *resolved,
                          uint32_t index,
                          const struct address *reached,
                          struct host *host)
{
    const uint64_t until_ms = clock_now_ms() + COMPARE_MS;
    for (uint32_t i = index + 1; i < resolved->count && host->tags.cluster != 0; i++) {
        struct address address;
        struct host other;
        struct error ignored = {};
        const uint64_t left_ms = minus(until_ms, clock_now_ms());
        if (left_ms == 0 ||
            !address_read("tcp://", resolved->addresses[i], &address, &ignored) ||
            address_is_ipv6(&address) != address_is_ipv6(reached)) {
            continue;
        }
        ask(endpoint, &address, (uint32_t)left_ms, &other);
        if (other.tags.cluster != 0 && other.tags.cluster != host->tags.cluster) {
            *host = (struct host){};
            refuse(host,
                   "its addresses %s and %s lead to different clusters, which could "
                   "grant the same lock; use a name for the nodes of one cluster only",
                   resolved->addresses[index] + strlen("tcp://"),
                   resolved->addresses[i] + strlen("tcp://"));
        }
    }
}

/* The first address at which a node responds decides. */
static void locate(const struct endpoint *endpoint, struct host *host)
{
    const struct host resolved = *host;
    *host = (struct host){.error = "its host has only link-local or multicast addresses"};
    for (uint32_t i = 0; i < resolved.count; i++) {
        struct address address;
        struct error ignored = {};
        if (!address_read("tcp://", resolved.addresses[i], &address, &ignored)) {
            continue;
        }
        // The lookup could not pass the proxy, because it verifies no certificate.
        if (endpoint->needs_transport && gateway_has_login()) {
            add_tunnel(endpoint, &address, host);
            continue;
        }
        ask(endpoint, &address, FETCH_PATIENCE_MS, host);
        if (!host->is_down) {
            compare_later(endpoint, &resolved, i, &address, host);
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
    if (strchr(authority, '@') != nullptr) {
        (void)snprintf(authority, sizeof endpoint->name - strlen(scheme), "...");
        return error_set(out_reason, "it has a user name; remove it, and pass a token in "
                                     "CONSENS_TOKEN or with --token-file, and a proxy's "
                                     "login in " GATEWAY_LOGIN_VARIABLE);
    }
    const char *path = authority + bytes;
    if (path[strspn(path, scheme[0] != '\0' ? TEXT_ALPHANUMERIC "/-._~" : "/")] != '\0' ||
        strstr(path, "//") != nullptr || strstr(path, "/-/") != nullptr ||
        strstr(path, TOKEN_PREFIX) != nullptr) {
        (void)snprintf(authority + bytes, sizeof endpoint->name - strlen(scheme) - bytes,
                       "/...");
        return error_set(out_reason, "it has a path or a query; keep only the path "
                                     "under which a proxy serves the node");
    }
    memcpy(text, authority, bytes);
    const uint32_t default_port = url_is_https(endpoint) ? 443 : 80; // as for curl
    if (!address_read_host(text, default_port, &endpoint->address, out_reason)) {
        error_add(out_reason, "; expected %sHOST:PORT, such as %slocalhost:3000", scheme,
                  scheme);
        return false;
    }
    const struct probe *probe = find_recent_probe();
    endpoint->probed_ms = probe != nullptr ? probe->since_ms : 0;
    endpoint->has_path = path[strspn(path, "/")] != '\0';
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
    if (url_lacks_scheme(endpoint) && address_split(endpoint->name).port != nullptr) {
        return read_url(endpoint, "", out_reason);
    }
    return error_set(out_reason,
                     "it must begin with http:// or https:// for an HTTP "
                     "port, or with tcp:// for a client port, or be HOST:PORT");
}
