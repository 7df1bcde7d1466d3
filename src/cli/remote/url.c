#include "cli/remote/url.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "base/level.h"
#include "base/text.h"
#include "cli/remote/etcdctl.h"
#include "cli/remote/gateway.h"
#include "config/members.h"
#include "protocol/wire/in_json.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum {
    ADVICE_BYTES = ADDRESS_TEXT_BYTES + 16,
    COMPARE_MS = 100,          // for a name's further addresses, once one has responded
    GRPC_INVALID_ARGUMENT = 3, // the etcd port's errors have gRPC's codes
    GRPC_NOT_FOUND = 5,
};

#define HTTP       "http://"
#define HTTPS      "https://"
#define ETCD_HTTP  "http" GATEWAY_ETCD "://"
#define ETCD_HTTPS "https" GATEWAY_ETCD "://"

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
    return url_lacks_scheme(endpoint) ? endpoint->has_credential || endpoint->prefers_tls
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

static struct node_tags read_tags(const json_t *body)
{
    return (struct node_tags){
        .process = (uint64_t)json_integer_value(json_object_get(body, "process_tag")),
        .cluster = (uint64_t)json_integer_value(json_object_get(body, "cluster_tag"))};
}

/* False: the body is not that of /-/live. */
static bool read_listeners(const json_t *body, struct listeners *out)
{
    const json_t *url = json_object_get(body, "http_advertise");
    out->tags = read_tags(body);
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

static void
add_tunnel(const char *scheme, const struct address *address, struct host *host)
{
    host->error[0] = '\0';
    host->is_down = false;
    address_format(scheme, address, host->addresses[host->count++], HOST_ADDRESS_BYTES);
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
        refuse(host, "the node was started as etcd, and has no client port; pass its URL "
                     "with https://, or without a token");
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

/* A token must not travel in plain text. */
static bool maybe_add_tunnel(const struct endpoint *endpoint,
                             const struct address *reached,
                             struct host *host)
{
    const bool is_https = url_is_https(endpoint);
    const bool may_add =
        endpoint->transport != nullptr && (is_https || !endpoint->has_credential);
    if (may_add) {
        add_tunnel(is_https ? HTTPS : HTTP, reached, host);
    }
    return may_add;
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
    (void)maybe_add_tunnel(endpoint, reached, host);
}

bool url_is_etcd_port(const struct fetch_response *response)
{
    return response->status == 404 &&
           json_integer_value(json_object_get(response->body, "code")) == GRPC_NOT_FOUND;
}

/* The node's client port may take other credentials than this URL, so only the tunnel is used. */
static void take_etcd_port(const struct endpoint *endpoint,
                           const struct address *reached,
                           const struct fetch_response *live,
                           bool is_https,
                           struct host *host)
{
    host->tags = read_tags(live->body);
    const char *message = json_string_value(json_object_get(live->body, "message"));
    if (message != nullptr && strstr(message, "only /metrics") != nullptr) {
        refuse(host, "it is a port for metrics; pass a client URL");
    } else if (host->tags.process == 0 && !endpoint->takes_older) {
        refuse(host,
               "it is a client URL of release " RELEASE_OLDEST_PEER " or earlier, "
               "where this program only saves backups; upgrade the node, or pass its "
               "native port");
    } else {
        add_tunnel(is_https ? ETCD_HTTPS : ETCD_HTTP, reached, host);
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
    } else if (endpoint->has_password && url_lacks_scheme(endpoint) &&
               !url_is_https(endpoint)) {
        refuse(out_host, URL_PLAIN_PASSWORD);
    } else if (read_listeners(response->body, &node)) {
        take_listeners(endpoint, reached, &node, out_host);
    } else if (gateway_is_barred(response) &&
               maybe_add_tunnel(endpoint, reached, out_host)) {
        return; // the tunnel reports that as a denial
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

/* ---- the request ------------------------------------------------------------------- */

/* While a cluster is moving from etcd, its list of endpoints still has members that are etcd. */
static bool is_from_etcd(struct fetch_request request, const struct fetch_response *live)
{
    struct fetch_response response = {};
    struct error ignored = {};
    request.path = "/version";
    const bool has_version = live->status == 404 && live->body == nullptr &&
                             fetch_get(&request, &response, &ignored) == FETCH_OK &&
                             json_object_get(response.body, "etcdserver") != nullptr;
    json_decref(response.body);
    return has_version;
}

static void take_failure(const struct endpoint *endpoint,
                         const struct address *address,
                         const struct fetch_response *response,
                         enum fetch_outcome outcome,
                         const char *reason,
                         struct host *host)
{
    if (response->lacks_tls) {
        refuse(host,
               "%s; a client port needs tcp://, and a node without a secret needs "
               "http:// and no token",
               reason);
    } else if (outcome == FETCH_REFUSED) {
        // etcdctl's certificate may help. Otherwise the tunnel reports a denial.
        add_tunnel(ETCD_HTTPS, address, host);
    } else if (url_lacks_port(endpoint)) {
        refuse(
            host,
            "%s (a URL without a port means %u; write the node's port, by default 3000, "
            "or 2379 for etcd's API)",
            reason, address->port);
        host->is_down = true;
    } else {
        report_down(host, address, reason);
    }
}

/* False: with etcdctl's variables, it is neither down nor a port of etcd's API. */
static bool ask_with(const struct endpoint *endpoint,
                     const struct address *address,
                     uint32_t patience_ms,
                     bool has_variables,
                     struct host *out_host)
{
    const struct etcdctl_options *etcdctl = etcdctl_find(has_variables);
    const struct fetch_request request = {.address = *address,
                                          .url = endpoint->name,
                                          .path = "/-/live",
                                          .patience_ms = patience_ms,
                                          .is_https =
                                              has_variables || url_is_https(endpoint),
                                          .certificate = etcdctl->certificate,
                                          .key = etcdctl->key};
    struct fetch_response response;
    struct error reason = {};
    *out_host = (struct host){};
    const enum fetch_outcome outcome = fetch_get(&request, &response, &reason);
    bool is_final = !has_variables || outcome == FETCH_DOWN;
    if (outcome != FETCH_OK) {
        take_failure(endpoint, address, &response, outcome, reason.text, out_host);
    } else if (url_is_etcd_port(&response)) {
        take_etcd_port(endpoint, address, &response, request.is_https, out_host);
        is_final = true;
    } else if (is_from_etcd(request, &response)) {
        refuse(out_host, "it is served by etcd, not by consens; use etcdctl for it");
        is_final = true;
    } else {
        url_take_response(endpoint, address, &response, out_host);
    }
    json_decref(response.body);
    return is_final;
}

/*
 * The variables come first, because a node logs each client without a certificate. The client's
 * threads block SIGPIPE.
 */
static void ask(const struct endpoint *endpoint,
                const struct address *address,
                uint32_t patience_ms,
                struct host *out_host)
{
    const bool has_variables = etcdctl_has_tls(etcdctl_find(true)) &&
                               (url_lacks_scheme(endpoint) || url_is_https(endpoint));
    if (!has_variables || !ask_with(endpoint, address, patience_ms, true, out_host)) {
        (void)ask_with(endpoint, address, patience_ms, false, out_host);
    }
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
            add_tunnel(HTTPS, &address, host);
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
