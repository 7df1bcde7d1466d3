#include "node/start/start_log.h"

#include "base/log.h"
#include "config/members.h"
#include "config/outgoing.h"
#include "config/transport.h"
#include "node/notify.h"

#include <string.h>

static bool is_reachable(const char *prefix, const char *listener)
{
    struct address address;
    struct error unused;
    return address_read(prefix, listener, &address, &unused) &&
           !address_is_loopback(&address);
}

static void warn_if_open(const char *scheme, const char *address, const char *remedy)
{
    if (is_reachable("", address)) {
        log_line(LOG_LEVEL_WARN,
                 "event=insecure url=%s://%s meaning=\"unless etcd's auth is enabled, "
                 "anyone who can reach this port can read and write all keys. %s\"",
                 scheme, address, remedy);
    }
}

static void warn_of_open_listeners(const struct settings *settings)
{
    const struct as_etcd *as_etcd = &settings->as_etcd;
    const struct settings_node *own = &settings->nodes[settings->node_index];
    const char *remedy = "To demand client certificates, use https:// in "
                         "--listen-client-urls, and set --trusted-ca-file";
    for (uint32_t i = 0; i < as_etcd->listener_count; i++) {
        const struct as_etcd_listener *listener = &as_etcd->listeners[i];
        if (!listener->is_metrics && !listener->is_unix &&
            !(listener->is_tls && transport_demands_certificate(settings))) {
            warn_if_open(listener->is_tls ? "https" : "http", listener->address, remedy);
        }
    }
    if (!transport_is_https(settings)) {
        warn_if_open("http", own->http, remedy);
        warn_if_open("tcp", own->client + (own->client[0] != '\0' ? strlen("tcp://") : 0),
                     remedy);
    } else if (!transport_demands_certificate(settings)) {
        warn_if_open("https", own->http, remedy);
    }
    bool is_peer_reachable = is_reachable("tcp://", own->peer);
    for (uint32_t i = 0; i < as_etcd->peer_listener_count; i++) {
        is_peer_reachable =
            is_peer_reachable || is_reachable("tcp://", as_etcd->peer_listeners[i]);
    }
    if (is_peer_reachable && !as_etcd->is_peer_closed &&
        as_etcd->peer_secret[0] == '\0') {
        log_line(LOG_LEVEL_WARN,
                 "event=insecure_peers meaning=\"anyone who can reach the peer port can "
                 "act as a member, and so read and write all keys. To prevent that, give "
                 "all members the same secret file in CONSENS_SECRET\"");
    }
}

void start_log_start(const struct settings *settings, const char *version)
{
    const struct settings_node *own = &settings->nodes[settings->node_index];
    log_line(LOG_LEVEL_INFO,
             "event=starting version=%s node=%s nodes=%u http=%s peer=%s data=%s join=%d",
             version, own->name, settings->node_count,
             own->http[0] != '\0' ? own->http : "-",
             settings->as_etcd.is_peer_closed ? "-" : own->peer, settings->data_directory,
             settings->is_join ? 1 : 0);
    if (settings->log_durability != SETTINGS_SYNC) {
        log_line(LOG_LEVEL_WARN,
                 "event=durability_reduced mode=%s interval_ms=%u "
                 "meaning=\"acknowledged writes can be lost when machines lose power\"",
                 settings_durability_word(settings->log_durability),
                 settings->log_interval_ms);
    }
    if (settings->as_etcd.is_on) {
        warn_of_open_listeners(settings);
    } else if (settings->is_insecure) {
        log_line(LOG_LEVEL_WARN,
                 "event=insecure meaning=\"no token is required: anyone who can reach "
                 "these ports can read and write all keys\"");
    }
    struct error warning;
    if (outgoing_warn(OUTGOING_DIRECTORY, settings, &warning)) {
        log_line(LOG_LEVEL_WARN, "event=port_not_reserved meaning=\"%s\"", warning.text);
    }
    (void)notify_send(NOTIFY_LOADING);
}

static void name_listeners(const struct as_etcd *as_etcd)
{
    for (uint32_t i = 0; i < as_etcd->listener_count; i++) {
        const struct as_etcd_listener *listener = &as_etcd->listeners[i];
        log_text(LOG_LEVEL_INFO, "%s on %s%s://%s",
                 listener->is_metrics ? "metrics and health checks" : "etcd's API",
                 listener->is_unix ? "unix" : "http", listener->is_tls ? "s" : "",
                 listener->address);
    }
}

void start_log_ready(const struct settings *settings,
                     const char *version,
                     uint32_t member_count)
{
    const struct settings_node *own = &settings->nodes[settings->node_index];
    bool has_tls = settings->as_etcd.is_on ? transport_is_https(settings)
                                           : transport_has_tls(settings);
    const char *scheme = has_tls ? "https://" : "http://";
    if (own->http[0] == '\0') {
        log_text(LOG_LEVEL_INFO, "consens %s: node %s of %u, data in %s", version,
                 own->name, member_count, settings->data_directory);
    } else {
        log_text(LOG_LEVEL_INFO, "consens %s: node %s of %u, HTTP on %s%s, data in %s",
                 version, own->name, member_count, scheme, own->http,
                 settings->data_directory);
        char url[SETTINGS_TEXT_BYTES];
        members_http_url(&settings->own_written, scheme, url);
        members_advertise(own->http_advertise, url);
        log_text(LOG_LEVEL_INFO, "web page on %s/-/ui/", url);
    }
    if (settings->as_etcd.is_on) {
        name_listeners(&settings->as_etcd);
    } else if (own->etcd[0] != '\0') {
        log_text(LOG_LEVEL_INFO, "etcd's API on %s%s", scheme, own->etcd);
    }
}
