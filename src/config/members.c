#include "config/members.h"

#include "base/check.h"
#include "config/address.h"
#include "config/machine.h"
#include "config/names.h"
#include "config/transport.h"
#include "config/variables.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { URL_BYTES = 256, LISTENERS = 3, LISTENERS_MAX = 5 }; // the last two are optional

static_assert(SETTINGS_TEXT_BYTES >= (int)ADDRESS_NAMED_TEXT_BYTES, "all addresses fit");

static const char URL_PREFIX[] = "http://";
static const char SPACES[] = " \t\r\n";
static const char *const LISTENER_KINDS[LISTENERS_MAX] = {"http", "peer", "client",
                                                          "client-secure", "etcd"};
static const uint32_t PORT_STEPS[LISTENERS] = {0, MEMBERS_PEER_STEP, MEMBERS_CLIENT_STEP};

static bool
find_node(const struct settings *settings, const char *name, uint32_t *out_index)
{
    for (uint32_t i = 0; i < settings->node_count; i++) {
        if (strcmp(settings->nodes[i].name, name) == 0) {
            *out_index = i;
            return true;
        }
    }
    return false;
}

// The highest HTTP port from which all missing ports can be derived.
static uint32_t highest_http_port(const struct settings_node *node)
{
    uint32_t step =
        node->client[0] == '\0' ? MEMBERS_CLIENT_STEP : (uint32_t)MEMBERS_PEER_STEP;
    return ADDRESS_PORT_MAX - step;
}

static bool derive_endpoint(const char *label,
                            const struct settings_node *node,
                            size_t kind,
                            char *endpoint,
                            struct error *out_error)
{
    struct address address = address_of_text("", node->http);
    uint32_t http_port = address.port;
    address.port += PORT_STEPS[kind];
    if (address.port > ADDRESS_PORT_MAX) {
        (void)error_set(
            out_error,
            "%s: HTTP port %u would put the port for %ss at %u (%u + %u), above %d; "
            "choose an HTTP port up to %u",
            label, http_port, LISTENER_KINDS[kind], address.port, http_port,
            PORT_STEPS[kind], ADDRESS_PORT_MAX, highest_http_port(node));
        if (node->line != 0) {
            error_add(out_error, ", or set %s in the file", LISTENER_KINDS[kind]);
        }
        return false;
    }
    address_format("tcp://", &address, endpoint, SETTINGS_TEXT_BYTES);
    return true;
}

bool members_complete(const char *label,
                      struct settings_node *node,
                      struct error *out_error)
{
    char *const given[] = {node->http, node->peer, node->client, node->client_secure,
                           node->etcd};
    for (size_t i = 0; i < sizeof given / sizeof *given; i++) {
        transport_narrow(given[i]);
    }
    char *const endpoints[LISTENERS] = {node->http, node->peer, node->client};
    for (size_t kind = 1; kind < LISTENERS; kind++) {
        if (endpoints[kind][0] == '\0' &&
            !derive_endpoint(label, node, kind, endpoints[kind], out_error)) {
            return false;
        }
    }
    if (node->peer_advertise[0] == '\0') {
        memcpy(node->peer_advertise, node->peer, sizeof node->peer);
    }
    return true;
}

static bool add_member(const char *label,
                       const struct address *address,
                       struct settings *settings,
                       struct error *out_error)
{
    struct settings_node node = {};
    uint32_t index = 0;
    address_format("", address, node.name, sizeof node.name);
    if (find_node(settings, node.name, &index)) {
        return true;
    }
    if (settings->node_count == SETTINGS_NODES_MAX) {
        return error_set(
            out_error,
            "CLUSTER: %s is one too many: a cluster has at most %d nodes, including "
            "this one",
            node.name, SETTINGS_NODES_MAX);
    }
    memcpy(node.http, node.name, sizeof node.name);
    if (!members_complete(label, &node, out_error)) {
        return false;
    }
    settings->nodes[settings->node_count++] = node;
    return true;
}

// Returns the length of the URL at the start of the text. It is truncated if that is too long.
static size_t take_url(const char *text, char out_url[URL_BYTES])
{
    size_t bytes = strcspn(text, ", \t\r\n");
    bool has_slash =
        bytes > sizeof URL_PREFIX && text[bytes - 1] == '/'; // from a browser
    (void)snprintf(out_url, URL_BYTES, "%.*s", (int)(has_slash ? bytes - 1 : bytes),
                   text);
    return bytes;
}

// The member lists are equal only if all nodes use one address. The first URL selects it.
static struct address choose_loopback(const char *cluster, uint32_t port)
{
    char url[URL_BYTES] = "";
    struct address first = {};
    struct error ignored = {}; // add_members() reports it
    if (cluster != nullptr) {
        (void)take_url(cluster + strspn(cluster, SPACES), url);
    }
    if (address_read(URL_PREFIX, url, &first, &ignored) && address_is_ipv6(&first)) {
        return (struct address){.ip = in6addr_loopback, .port = port};
    }
    return address_of_ipv4(INADDR_LOOPBACK, port);
}

static bool own_node(const struct settings_source *source,
                     struct settings *settings,
                     struct error *out_error)
{
    struct address own = choose_loopback(source->cluster, MEMBERS_PORT_PRESET);
    struct error why = {};
    if (source->port != nullptr && !port_parse(source->port, &own.port, &why)) {
        return error_set(out_error, "PORT=%.64s is invalid: %.200s", source->port,
                         why.text);
    }
    return add_member("PORT", &own, settings, out_error);
}

static bool url_parse(const char *url,
                      struct address *out_address,
                      struct settings *settings,
                      struct error *out_error)
{
    struct error why = {};
    if (!address_parse(URL_PREFIX, url, out_address, &why)) {
        settings->is_name_unknown = out_address->name[0] != '\0';
        return error_set(
            out_error,
            "CLUSTER: \"%.128s\" is invalid: %.400s; list the other nodes as "
            "http://localhost:4000,http://localhost:5000",
            url, why.text);
    }
    // A node's name is its address. With other addresses the member lists would differ.
    const struct address own = address_of_text("", settings->nodes[0].http);
    if (address_has_same_ip(out_address, &own)) {
        return true;
    }
    if (address_is_loopback(out_address) &&
        address_is_ipv6(out_address) != address_is_ipv6(&own)) {
        return error_set(out_error,
                         "CLUSTER: %.128s mixes IPv4 and IPv6; write all members as "
                         "http://localhost:PORT, or all as http://[::1]:PORT",
                         url);
    }
    return error_set(out_error,
                     "CLUSTER: %.128s is another machine, but a node started by "
                     "CLUSTER and PORT listens on %s only; name the nodes in a "
                     "file and start with --config FILE --node NAME",
                     url, address_is_ipv6(&own) ? "[::1]" : "127.0.0.1");
}

static bool
add_members(const char *cluster, struct settings *settings, struct error *out_error)
{
    const char *at = cluster;
    while (at != nullptr) {
        at += strspn(at, SPACES);
        char url[URL_BYTES] = "";
        size_t url_bytes = take_url(at, url);
        if (url_bytes >= sizeof url) {
            return error_set(out_error, "CLUSTER: \"%.64s...\" is too long", at);
        }
        at += url_bytes + strspn(at + url_bytes, SPACES);
        if (*at != ',' && *at != '\0') {
            return error_set(out_error,
                             "CLUSTER: separate the members by commas, not by spaces");
        }
        at = *at == ',' ? at + 1 : nullptr;

        struct address address = {};
        if (!url_parse(url, &address, settings, out_error) ||
            !add_member("CLUSTER", &address, settings, out_error)) {
            return false;
        }
    }
    return true;
}

/* Founders sort the list by name, so that all of them give each member the same index. */
int members_compare_names(const void *left, const void *right)
{
    const struct settings_node *left_node = left;
    const struct settings_node *right_node = right;
    return strcmp(left_node->name, right_node->name);
}

// A node that CONSENS_NODES omits stays last. Only member 0 begins a cluster (C8), so it never
// does.
static void sort_nodes(struct settings *settings)
{
    const struct settings_node own = settings->nodes[settings->node_index];
    qsort(settings->nodes, settings->node_count - (settings->is_unlisted ? 1 : 0),
          sizeof settings->nodes[0], members_compare_names);
    CHECK(find_node(settings, own.name, &settings->node_index));
}

static void label_node(const struct settings_source *source,
                       const struct settings_node *node,
                       char *out_label,
                       size_t label_bytes)
{
    struct error origin = {};
    if (node->line != 0) {
        (void)error_set(&origin, "%s:%u", source->file, node->line);
    } else if (source->nodes != nullptr || source->http != nullptr) {
        (void)error_set(&origin, "%s",
                        source->nodes != nullptr ? "CONSENS_NODES" : "--http");
    } else if (source->etcd != nullptr || !variables_list_of_node(source, &origin)) {
        (void)error_set(&origin, "%s", source->etcd != nullptr ? "--etcd" : "CLUSTER");
    }
    (void)snprintf(out_label, label_bytes, "%.180s: node %s", origin.text, node->name);
}

struct listening {
    const char *kind;
    struct address address;
};

static size_t read_listeners(const struct settings_node *node, struct listening *out)
{
    const char *const texts[LISTENERS_MAX] = {node->http, node->peer, node->client,
                                              node->client_secure, node->etcd};
    size_t count = 0;
    for (size_t i = 0; i < LISTENERS_MAX; i++) {
        const char *prefix =
            texts[i] == node->http || texts[i] == node->etcd ? "" : "tcp://";
        if (texts[i][0] != '\0') {
            out[count++] =
                (struct listening){LISTENER_KINDS[i], address_of_text(prefix, texts[i])};
        }
    }
    return count;
}

// Nodes with loopback peer addresses share a machine, so their ports must differ.
static bool check_ports(const char *label,
                        const struct settings_node *earlier,
                        const struct settings_node *later,
                        struct error *out_error)
{
    struct address earlier_peer = address_of_text("tcp://", earlier->peer_advertise);
    struct address later_peer = address_of_text("tcp://", later->peer_advertise);
    if (!address_is_loopback(&earlier_peer) || !address_is_loopback(&later_peer)) {
        return true;
    }
    struct listening earlier_all[LISTENERS_MAX] = {};
    struct listening later_all[LISTENERS_MAX] = {};
    size_t earlier_count = read_listeners(earlier, earlier_all);
    size_t later_count = read_listeners(later, later_all);
    for (size_t i = 0; i < later_count; i++) {
        for (size_t j = 0; j < earlier_count; j++) {
            if (address_has_same_ip(&later_all[i].address, &earlier_all[j].address) &&
                later_all[i].address.port == earlier_all[j].address.port) {
                return error_set(out_error,
                                 "%s: its %s has port %u, which is the %s of node %s on "
                                 "the same machine; choose another",
                                 label, later_all[i].kind, later_all[i].address.port,
                                 earlier_all[j].kind, earlier->name);
            }
        }
    }
    return true;
}

// Nodes on different machines may use the same ports, but never the same peer address.
static bool check_pairs(const struct settings_source *source,
                        const struct settings *settings,
                        struct error *out_error)
{
    char label[URL_BYTES] = "";
    for (uint32_t i = 1; i < settings->node_count; i++) {
        const struct settings_node *later = &settings->nodes[i];
        label_node(source, later, label, sizeof label);
        for (uint32_t j = 0; j < i; j++) {
            const struct settings_node *earlier = &settings->nodes[j];
            if (strcmp(earlier->peer_advertise, later->peer_advertise) == 0) {
                return error_set(out_error,
                                 "%s: node %s has the same peer address %s; each node "
                                 "needs its own",
                                 label, earlier->name, later->peer_advertise);
            }
            if (!check_ports(label, earlier, later, out_error)) {
                return false;
            }
        }
    }
    return true;
}

static bool check_loopback(const char *label,
                           const struct settings *settings,
                           const struct listening *listening,
                           struct error *out_error)
{
    const struct address *address = &listening->address;
    char text[ADDRESS_TEXT_BYTES] = "";
    if (address_is_loopback(address) || address->name[0] != '\0') {
        return true; // a name is checked once it is resolved
    }
    address_format("", address, text, sizeof text);
    (void)error_set(out_error,
                    "%s: %s listens on %s, which other machines can reach, and the "
                    "cluster has no secret; ",
                    label, listening->kind, text);
    if (settings->is_from_variables) {
        error_add(out_error, "make one with \"consens init --secret FILE\" and set "
                             "CONSENS_SECRET=FILE, or set CONSENS_INSECURE=1");
    } else {
        error_add(out_error,
                  "set cluster/secret (security.md), use %s, or set insecure = 1 under "
                  "cluster",
                  address_is_ipv6(address) ? "[::1]" : "127.0.0.1");
    }
    error_add(out_error, " if that network is trusted");
    return false;
}

static bool check_node(const char *label,
                       const struct settings *settings,
                       const struct settings_node *node,
                       struct error *out_error)
{
    struct listening all[LISTENERS_MAX] = {};
    size_t count = read_listeners(node, all);
    bool may_be_reached = settings->is_insecure || settings->secret[0] != '\0';
    for (size_t i = 0; i < count && !may_be_reached; i++) {
        if (!check_loopback(label, settings, &all[i], out_error)) {
            return false;
        }
    }
    struct address advertised = address_of_text("tcp://", node->peer_advertise);
    if (settings->node_count > 1 && address_is_any(&advertised)) {
        return error_set(
            out_error,
            "%s: the other nodes cannot connect to %s; set peer-advertise to an "
            "address of this machine",
            label, node->peer_advertise);
    }
    for (size_t i = 1; i < count; i++) {
        for (size_t j = 0; j < i; j++) {
            // Even on different addresses: one may be 0.0.0.0, which takes the port on all.
            if (all[i].address.port == all[j].address.port) {
                return error_set(
                    out_error, "%s: %s and %s have the same port %u; each needs its own",
                    label, all[j].kind, all[i].kind, all[i].address.port);
            }
        }
    }
    return true;
}

static void list_names(const struct settings *settings, struct error *error)
{
    for (uint32_t i = 0; i < settings->node_count; i++) {
        error_add(error, "%s%s", i == 0 ? "" : ", ", settings->nodes[i].name);
    }
}

static bool choose_index(const struct settings_source *source,
                         struct settings *settings,
                         struct error *out_error)
{
    char machine_name[SETTINGS_TEXT_BYTES];
    machine_read_name(machine_name);
    settings->node_index = 0;
    settings->has_own_node = true;
    if (source->node != nullptr &&
        find_node(settings, source->node, &settings->node_index)) {
        return true;
    }
    if (source->is_any_node && (source->node == nullptr || source->is_client)) {
        settings->has_own_node =
            settings->node_count == 1 || machine_find_named_node(settings, machine_name);
        return true;
    }
    if (source->node == nullptr) {
        if (settings->node_count == 1 || machine_find_node(settings, machine_name)) {
            return true;
        }
        (void)error_set(
            out_error,
            "%s names %u nodes; select this one with --node NAME (or CONSENS_NODE): ",
            source->file, settings->node_count);
        list_names(settings, out_error);
        if (settings->is_name_unknown) {
            error_add(out_error,
                      ". None of their hosts is \"%s\" or resolves to this machine",
                      machine_name);
        }
        return false;
    }
    const char *names[SETTINGS_NODES_MAX] = {};
    for (uint32_t i = 0; i < settings->node_count; i++) {
        names[i] = settings->nodes[i].name;
    }
    const char *nearest = name_find_nearest(source->node, names, settings->node_count);
    (void)error_set(out_error, "%s has no node \"%.64s\"", source->file, source->node);
    if (nearest != nullptr) {
        error_add(out_error, "; did you mean \"%s\"?", nearest);
    }
    error_add(out_error, "%s known nodes: ", nearest != nullptr ? "" : ";");
    list_names(settings, out_error);
    return false;
}

/*
 * The node does not bind to its advertised name, so that may stay unresolved: the name server may
 * be down, and the name of a pod appears some time after the pod.
 */
static bool look_up_node(const char *label,
                         const struct settings *settings,
                         struct settings_node *node,
                         struct error *out_error)
{
    const struct {
        const char *prefix;
        char *text;
    } endpoints[] = {{"", node->http},
                     {"tcp://", node->peer},
                     {"tcp://", node->client},
                     {"tcp://", node->peer_advertise},
                     {"tcp://", node->client_secure},
                     {"", node->etcd}};
    bool is_ipv6_only = members_is_ipv6_only(node); // as the other nodes see it
    for (size_t i = 0; i < sizeof endpoints / sizeof endpoints[0]; i++) {
        bool is_advertised = endpoints[i].text == node->peer_advertise;
        if (endpoints[i].text[0] == '\0' ||
            (settings->is_from_variables && is_advertised)) {
            continue;
        }
        struct address address = address_of_text(endpoints[i].prefix, endpoints[i].text);
        struct error why = {};
        address.prefers_ipv6 = is_ipv6_only && is_advertised;
        if (!address_look_up(&address, &why)) {
            if (is_advertised) {
                continue;
            }
            return error_set(out_error, "%s: \"%.300s\" is invalid: %.400s", label,
                             endpoints[i].text, why.text);
        }
        memset(endpoints[i].text, 0, SETTINGS_TEXT_BYTES);
        address_format(endpoints[i].prefix, &address, endpoints[i].text,
                       SETTINGS_TEXT_BYTES);
    }
    return true;
}

/*
 * No node is being started: validates each node whose names resolve on this machine. The settings
 * keep the names.
 */
static bool check_known_names(const struct settings_source *source,
                              const struct settings *settings,
                              struct error *out_error)
{
    char label[URL_BYTES] = "";
    for (uint32_t i = 0; i < settings->node_count; i++) {
        struct settings_node node = settings->nodes[i];
        struct error unknown = {};
        label_node(source, &node, label, sizeof label);
        if (look_up_node(label, settings, &node, &unknown) &&
            !check_node(label, settings, &node, out_error)) {
            return false;
        }
    }
    return true;
}

/* The peers' names are resolved while the node runs (src/net/peers). */
static bool look_up_own_name(const struct settings_source *source,
                             struct settings *settings,
                             struct error *out_error)
{
    char label[URL_BYTES] = "";
    struct settings_node *own = &settings->nodes[settings->node_index];
    label_node(source, own, label, sizeof label);
    machine_add_hosts(settings, own); // before the names are replaced
    settings->is_name_unknown = !look_up_node(label, settings, own, out_error);
    // Clients may use the address behind an unresolved name, so the certificate must cover it.
    if (!settings->is_from_variables &&
        address_of_text("tcp://", own->peer_advertise).name[0] != '\0') {
        machine_add_interfaces(settings);
    }
    return !settings->is_name_unknown && check_node(label, settings, own, out_error);
}

static bool check_own(const struct settings_source *source,
                      struct settings *settings,
                      struct error *out_error)
{
    settings->own_written = settings->nodes[settings->node_index];
    if (source->is_client) {
        return true;
    }
    return check_pairs(source, settings, out_error) &&
           (source->is_any_node ? check_known_names(source, settings, out_error)
                                : look_up_own_name(source, settings, out_error));
}

bool members_from_environment(const struct settings_source *source,
                              struct settings *settings,
                              struct error *out_error)
{
    if (source->node != nullptr && source->file != nullptr && !source->is_client) {
        return error_set(out_error,
                         "--node %.64s (or CONSENS_NODE), but %s %s; add the nodes to it",
                         source->node, source->file,
                         settings->is_file_blank ? "is empty" : "names no nodes");
    }
    if (source->node != nullptr && !source->is_client) {
        return error_set(
            out_error,
            "--node %.64s (or CONSENS_NODE) needs a configuration file that names the "
            "nodes; pass one with --config, add --http HOST:PORT, or omit --node",
            source->node);
    }
    if (!own_node(source, settings, out_error)) {
        error_add(out_error, ". For tests, \"consens dev 1 --port 0\" finds free ports");
        return false;
    }
    if (source->cluster != nullptr &&
        !add_members(source->cluster, settings, out_error)) {
        return false;
    }
    sort_nodes(settings);
    settings->has_own_node = true;
    const struct settings_node written = settings->nodes[settings->node_index];
    return members_override_own(source, &written, settings, out_error) &&
           check_own(source, settings, out_error);
}

bool members_from_file(const struct settings_source *source,
                       struct settings *settings,
                       struct error *out_error)
{
    char label[URL_BYTES] = "";
    struct settings_node written[SETTINGS_NODES_MAX];
    sort_nodes(settings);
    memcpy(written, settings->nodes, sizeof written);
    for (uint32_t i = 0; i < settings->node_count; i++) {
        struct settings_node *node = &settings->nodes[i];
        label_node(source, node, label, sizeof label);
        if (!members_complete(label, node, out_error) ||
            (!source->is_client && !check_node(label, settings, node, out_error))) {
            return false;
        }
    }
    if (source->nodes != nullptr) {
        return check_own(source, settings, out_error);
    }
    if (!check_pairs(source, settings, out_error) ||
        !choose_index(source, settings, out_error) ||
        !members_override_own(source, &written[settings->node_index], settings,
                              out_error)) {
        return false;
    }
    struct error names = {};
    bool is_good = check_own(source, settings, out_error);
    if (!is_good && written[settings->node_index].line != 0 &&
        variables_list_of_node(source, &names)) {
        error_add(out_error, ". The environment changes this node: %.400s", names.text);
    }
    return is_good;
}

bool members_is_ipv6_only(const struct settings_node *node)
{
    struct address peer = address_of_text("tcp://", node->peer);
    return address_is_ipv6(&peer) && !address_is_any(&peer);
}
