/*
 * free_ports.c - replaces port 0 in etcd's URLs by ports that the kernel chooses (raw_settings.h).
 */
#include "config/etcd/raw_settings.h"

#include "base/text.h"
#include "config/etcd/urls.h"
#include "config/machine.h"

#include <stdio.h>

enum { CLIENT_PORT = 2379, PEER_PORT = 2380 };

struct listening { // the ports of one setting, in its order
    uint32_t count;
    uint32_t ports[AS_ETCD_LISTENERS_MAX]; // without any, the first is the default
};

/*
 * Replaces port 0 in the URLs of one setting. A listener gets a free port, which is noted in `own`.
 * The nth advertised URL gets the port of the nth listener, or else of the first.
 */
static bool replace(struct as_etcd_raw_settings *raw,
                    const char *name,
                    struct listening *own,
                    struct error *out_error)
{
    bool listens = text_begins(name, "listen-");
    bool has_changed = false;
    struct cs_buffer list = {};
    struct cs_view rest = view_of_text(as_etcd_text(raw, name));
    struct cs_view item;
    for (uint32_t i = 0; as_etcd_take_item(&rest, &item); i++) {
        char end[sizeof "4294967295,"] = ",";
        struct as_etcd_url url;
        struct error unused;
        size_t bytes = item.bytes - (item.data[item.bytes - 1] == '/' ? 1 : 0);
        bool is_valid = as_etcd_parse_url(item, &url, &unused); // like unix://name:0
        uint32_t port = is_valid ? url.address.port : 0;
        if (!is_valid && bytes > 2 && memcmp(item.data + bytes - 2, ":0", 2) == 0) {
            port = listens ? machine_reserve_port() : own->ports[i < own->count ? i : 0];
            (void)snprintf(end, sizeof end, "%u,", port);
            item.bytes = bytes - 1;
            has_changed = true;
        }
        if (listens && port != 0 && own->count < AS_ETCD_LISTENERS_MAX) {
            own->ports[own->count++] = port;
        }
        buffer_append(&list, item.data, item.bytes);
        text_append(&list, end);
    }
    buffer_append(&list, "", 1);
    const struct as_etcd_row *row = as_etcd_find_row(name);
    bool is_stored =
        !has_changed || as_etcd_give(raw, row, raw->values[as_etcd_row_index(row)].origin,
                                     (const char *)list.data, out_error);
    buffer_fini(&list);
    return is_stored;
}

/* Each listener precedes the URLs that advertise it, because those need its port. */
bool as_etcd_choose_ports(struct as_etcd_raw_settings *raw, struct error *out_error)
{
    struct listening clients = {.ports = {CLIENT_PORT}};
    struct listening peers = {.ports = {PEER_PORT}};
    return replace(raw, "listen-client-urls", &clients, out_error) &&
           replace(raw, "advertise-client-urls", &clients, out_error) &&
           replace(raw, "listen-client-http-urls", &clients, out_error) &&
           replace(raw, "listen-metrics-urls", &clients, out_error) &&
           replace(raw, "listen-peer-urls", &peers, out_error) &&
           replace(raw, "initial-advertise-peer-urls", &peers, out_error) &&
           replace(raw, "initial-cluster", &peers, out_error);
}
