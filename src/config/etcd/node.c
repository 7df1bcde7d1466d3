/* node.c - the name, listeners and URLs of a node that starts as etcd (apply.h). */
#include "config/etcd/apply.h"

#include "base/digest.h"
#include "config/etcd/members.h"
#include "config/etcd/urls.h"
#include "config/machine.h"
#include "config/variables.h"

static const char CLIENT_DEFAULT[] = "http://localhost:2379";
static const char PEER_DEFAULT[] = "http://localhost:2380";
static const char CLUSTER_DEFAULT[] = "default=http://localhost:2380";

struct loading {
    const struct as_etcd_raw_settings *raw;
    struct settings *settings;
    struct settings_node *own;
    const char *name;           // of the setting that is being read
    struct address client_host; // of the first advertised client URL that has one
    struct error why;
};

static const char *
text_or(const struct loading *loading, const char *name, const char *preset)
{
    const char *text = as_etcd_text(loading->raw, name);
    struct cs_view rest = view_of_text(text);
    struct cs_view item;
    return as_etcd_take_item(&rest, &item) ? text : preset;
}

static bool look_up(struct loading *loading, struct address *address)
{
    loading->settings->is_name_unknown = !address_look_up(address, &loading->why);
    return !loading->settings->is_name_unknown;
}

/* ---- listeners ---- */

static bool
add_listener(struct loading *loading, struct as_etcd_url *url, bool is_metrics)
{
    struct as_etcd *etcd = &loading->settings->as_etcd;
    struct as_etcd_listener listener = {.is_unix = url->is_unix,
                                        .is_tls = url->is_tls,
                                        .is_metrics = is_metrics};
    if (url->is_unix) {
        memcpy(listener.address, url->path, sizeof listener.address);
    } else if (look_up(loading, &url->address)) {
        address_format("", &url->address, listener.address, sizeof listener.address);
    } else {
        return false;
    }
    for (uint32_t i = 0; i < etcd->listener_count; i++) {
        const struct as_etcd_listener *other = &etcd->listeners[i];
        if (strcmp(other->address, listener.address) == 0 &&
            other->is_tls == listener.is_tls) {
            return true; // localhost and 127.0.0.1
        }
    }
    if (etcd->listener_count == AS_ETCD_LISTENERS_MAX) {
        return error_set(&loading->why, "a node has at most %d client and metrics URLs",
                         AS_ETCD_LISTENERS_MAX);
    }
    etcd->listeners[etcd->listener_count++] = listener;
    if (loading->own->etcd[0] == '\0' && !url->is_unix && !is_metrics) {
        memcpy(loading->own->etcd, listener.address, sizeof listener.address);
    }
    return true;
}

static bool add_listeners(struct loading *loading, const char *name, const char *preset)
{
    loading->name = name;
    struct cs_view rest = view_of_text(text_or(loading, name, preset));
    struct cs_view item;
    while (as_etcd_take_item(&rest, &item)) {
        struct as_etcd_url url;
        if (!as_etcd_parse_url(item, &url, &loading->why) ||
            !add_listener(loading, &url, strcmp(name, "listen-metrics-urls") == 0)) {
            return false;
        }
    }
    return true;
}

static bool add_peer_listener(struct loading *loading, const struct address *address)
{
    struct as_etcd *etcd = &loading->settings->as_etcd;
    char text[AS_ETCD_ADDRESS_BYTES] = "";
    address_format("tcp://", address, text, sizeof text);
    if (loading->own->peer[0] == '\0') {
        memcpy(loading->own->peer, text, sizeof text);
    }
    bool is_known = strcmp(loading->own->peer, text) == 0;
    for (uint32_t i = 0; i < etcd->peer_listener_count; i++) {
        is_known = is_known || strcmp(etcd->peer_listeners[i], text) == 0;
    }
    if (is_known) {
        return true;
    }
    if (etcd->peer_listener_count == AS_ETCD_PEER_LISTENERS_MAX) {
        return error_set(&loading->why, "a node has at most %d peer URLs",
                         AS_ETCD_PEER_LISTENERS_MAX + 1);
    }
    memcpy(etcd->peer_listeners[etcd->peer_listener_count++], text, sizeof text);
    return true;
}

static bool add_peer_listeners(struct loading *loading)
{
    loading->name = "listen-peer-urls";
    struct cs_view rest = view_of_text(text_or(loading, loading->name, PEER_DEFAULT));
    struct cs_view item;
    while (as_etcd_take_item(&rest, &item)) {
        struct as_etcd_url url;
        if (!as_etcd_parse_peer_url(item, &url, &loading->why) ||
            !look_up(loading, &url.address) ||
            !add_peer_listener(loading, &url.address)) {
            return false;
        }
        if (url.is_tls) {
            as_etcd_require_secret(loading->settings);
        }
    }
    return true;
}

/* ---- advertised URLs ---- */

static bool append_item(struct loading *loading,
                        const char *prefix,
                        struct cs_view item,
                        char *list,
                        size_t list_bytes)
{
    size_t used = strlen(list);
    int bytes = snprintf(list + used, list_bytes - used, "%s%s%.*s", used > 0 ? "," : "",
                         prefix, (int)item.bytes, (const char *)item.data);
    return (size_t)bytes < list_bytes - used ||
           error_set(&loading->why, "the list has more than %zu characters",
                     list_bytes - 1);
}

static bool advertise_clients(struct loading *loading)
{
    struct as_etcd *etcd = &loading->settings->as_etcd;
    loading->name = "advertise-client-urls";
    const char *preset = text_or(loading, "listen-client-urls", CLIENT_DEFAULT);
    struct cs_view rest = view_of_text(text_or(loading, loading->name, preset));
    struct cs_view item;
    while (as_etcd_take_item(&rest, &item)) {
        struct as_etcd_url url;
        if (!as_etcd_parse_url(item, &url, &loading->why) ||
            !append_item(loading, "", item, etcd->client_urls,
                         sizeof etcd->client_urls)) {
            return false;
        }
        if (!url.is_unix) {
            machine_add_host(loading->settings, &url.address);
        }
        if (!url.is_unix && !address_is_any(&url.address) &&
            loading->client_host.port == 0) {
            loading->client_host = url.address;
        }
    }
    return true;
}

// Nobody can connect to 0.0.0.0, so the host of the clients stands in for it.
static struct address reachable(const struct loading *loading,
                                const struct address *address)
{
    if (!address_is_any(address)) {
        return *address;
    }
    struct address host = loading->client_host.port != 0
                              ? loading->client_host
                              : address_of_ipv4(INADDR_LOOPBACK, 0);
    host.port = address->port;
    return host;
}

// etcd reads the setting only for a new directory, so people remove it afterwards.
static bool advertise_peers(struct loading *loading)
{
    struct as_etcd *etcd = &loading->settings->as_etcd;
    struct settings_node *own = loading->own;
    loading->name = "initial-advertise-peer-urls";
    const char *preset = text_or(loading, "listen-peer-urls", PEER_DEFAULT);
    const char *text = text_or(loading, loading->name, preset);
    struct cs_view rest = view_of_text(text);
    struct cs_view item;
    while (as_etcd_take_item(&rest, &item)) {
        struct as_etcd_url url;
        // cppcheck-suppress variableScope ; `item` may point to it
        char derived[SETTINGS_TEXT_BYTES];
        if (!as_etcd_parse_peer_url(item, &url, &loading->why)) {
            return false;
        }
        const struct address address = reachable(loading, &url.address);
        if (text == preset && address_is_any(&url.address)) {
            address_format(url.is_tls ? "https://" : "http://", &address, derived,
                           sizeof derived);
            item = view_of_text(derived);
        }
        if (!append_item(loading, "", item, etcd->peer_urls, sizeof etcd->peer_urls)) {
            return false;
        }
        if (own->peer_advertise[0] == '\0') {
            address_format("tcp://", &address, own->peer_advertise,
                           sizeof own->peer_advertise);
        }
        if (url.is_tls) {
            as_etcd_require_secret(loading->settings);
        }
    }
    return true;
}

/*
 * etcd allows longer names than the cluster's formats do. A digest replaces the end, so that names
 * stay distinct and every node derives the same one.
 */
static void shorten(struct cs_view name, char out[SETTINGS_NAME_BYTES])
{
    (void)snprintf(out, SETTINGS_NAME_BYTES, "%.54s-%08x", (const char *)name.data,
                   (uint32_t)digest_64(name.data, name.bytes, 0));
}

// The list is not parsed here: an outdated one must not stop a node that has data.
static bool take_initial_cluster(struct loading *loading)
{
    struct as_etcd *etcd = &loading->settings->as_etcd;
    loading->name = "initial-cluster";
    const char *text = text_or(loading, loading->name, CLUSTER_DEFAULT);
    bool is_derived = strcmp(text, CLUSTER_DEFAULT) == 0;
    char prefix[SETTINGS_NAME_BYTES + 1] = "";
    if (is_derived && as_etcd_has_discovery(loading->raw)) {
        return true; // an empty list founds no cluster
    }
    if (is_derived) {
        (void)snprintf(prefix, sizeof prefix, "%s=", loading->own->name);
    }
    struct cs_view rest = view_of_text(is_derived ? etcd->peer_urls : text);
    struct cs_view item;
    while (as_etcd_take_item(&rest, &item)) {
        char brief[SETTINGS_NAME_BYTES] = "";
        size_t bytes = strcspn((const char *)item.data, "= ");
        if (bytes >= sizeof brief && bytes < item.bytes) {
            shorten(view_of(item.data, bytes), brief);
            item = view_of(item.data + bytes, item.bytes - bytes);
        }
        if (!append_item(loading, is_derived ? prefix : brief, item,
                         etcd->initial_cluster, sizeof etcd->initial_cluster)) {
            return false;
        }
    }
    return true;
}

static bool take_name(struct loading *loading)
{
    loading->name = "name";
    const char *name = text_or(loading, loading->name, "default");
    char brief[SETTINGS_NAME_BYTES];
    if (strlen(name) >= sizeof brief) {
        shorten(view_of_text(name), brief);
        name = brief;
    }
    if (!name_is_of_node(name)) {
        return error_set(&loading->why, "\"%.300s\" " NAME_NOT_OF_NODE, name);
    }
    memcpy(loading->own->name, name, strlen(name) + 1);
    return true;
}

/* ---- our own ports ---- */

static bool look_up_native(struct loading *loading, const char *prefix, char *text)
{
    struct address address;
    if (text[0] == '\0') {
        return true;
    }
    if (!address_read(prefix, text, &address, &loading->why) ||
        !look_up(loading, &address)) {
        return false;
    }
    memset(text, 0, SETTINGS_TEXT_BYTES);
    address_format(prefix, &address, text, SETTINGS_TEXT_BYTES);
    return true;
}

static bool take_native(const struct settings_source *source,
                        struct settings_node *own,
                        struct error *out_error)
{
    if (!variables_apply_to_node(source, own, out_error)) {
        return false;
    }
    const char *const replaced[][3] = {
        {own->peer, "CONSENS_PEER", "listen-peer-urls"},
        {own->peer_advertise, "CONSENS_PEER_ADVERTISE", "initial-advertise-peer-urls"},
        {own->etcd, "CONSENS_ETCD", "listen-client-urls"},
        {own->etcd_advertise, "CONSENS_ETCD_ADVERTISE", "advertise-client-urls"},
        {own->client_secure, "CONSENS_CLIENT_SECURE", "CONSENS_CLIENT"},
    };
    for (size_t i = 0; i < sizeof replaced / sizeof replaced[0]; i++) {
        if (replaced[i][0][0] != '\0') {
            return error_set(
                out_error,
                "%s does not apply to a node that starts as etcd; unset it, and use %s",
                replaced[i][1], replaced[i][2]);
        }
    }
    return true;
}

bool as_etcd_apply_node(const struct settings_source *source,
                        struct settings *settings,
                        struct error *out_error)
{
    struct settings_node *own = &settings->nodes[0];
    struct loading loading = {.raw = source->as_etcd, .settings = settings, .own = own};
    if (!take_native(source, own, out_error)) {
        return false;
    }
    if (!take_name(&loading) ||
        !add_listeners(&loading, "listen-client-urls", CLIENT_DEFAULT) ||
        !add_listeners(&loading, "listen-client-http-urls", "") ||
        !add_listeners(&loading, "listen-metrics-urls", "") ||
        !add_peer_listeners(&loading) || !advertise_clients(&loading) ||
        !advertise_peers(&loading) || !take_initial_cluster(&loading)) {
        return error_set(out_error, "%s: %.1000s",
                         as_etcd_label(loading.raw, loading.name).text, loading.why.text);
    }
    if (own->etcd[0] ==
        '\0') { // only Unix sockets: this shows that the API is on, and is not bound
        (void)snprintf(own->etcd, sizeof own->etcd, "127.0.0.1:2379");
    }
    settings->node_count = 1;
    settings->has_own_node = true;
    settings->is_file_cluster = true;
    settings->own_written = *own;
    machine_add_hosts(settings, own); // before the names are replaced
    return (look_up_native(&loading, "", own->http) &&
            look_up_native(&loading, "tcp://", own->client)) ||
           error_set(out_error, "CONSENS_HTTP or CONSENS_CLIENT: %.1000s",
                     loading.why.text);
}
