#include "net/http/ports.h"

#include "base/check.h"
#include "config/transport.h"
#include "net/http/listen.h"

#include <string.h>

static bool add(struct ports *ports, int socket, struct port_role role)
{
    if (socket >= 0) {
        ports->items[ports->count++] = (struct port){.socket = socket, .role = role};
    }
    return socket >= 0;
}

static bool is_same(const struct as_etcd_listener *left,
                    const struct as_etcd_listener *right)
{
    return strcmp(left->address, right->address) == 0 &&
           left->is_metrics == right->is_metrics;
}

// As in etcd, an address that is listed with both schemes is one socket that takes both.
static bool add_listener(struct ports *ports,
                         const struct as_etcd *as_etcd,
                         uint32_t index,
                         struct error *out_error)
{
    const struct as_etcd_listener *listener = &as_etcd->listeners[index];
    struct port_role role = {.is_etcd = true,
                             .is_metrics = listener->is_metrics,
                             .requires_tls = true};
    for (uint32_t i = 0; i < as_etcd->listener_count; i++) {
        const struct as_etcd_listener *other = &as_etcd->listeners[i];
        if (is_same(listener, other)) {
            if (i < index) {
                return true;
            }
            role.allows_tls = role.allows_tls || other->is_tls;
            role.requires_tls = role.requires_tls && other->is_tls;
        }
    }
    const char *flag = role.is_metrics ? "--listen-metrics-urls" : "--listen-client-urls";
    if (listener->is_unix) {
        return add(ports, listen_open_unix(listener->address, flag, out_error), role);
    }
    char address[SETTINGS_TEXT_BYTES];
    transport_widen(listener->address, address);
    return add(ports, listen_open_named(address, flag, out_error), role);
}

static bool
add_all(const struct settings *settings, struct ports *ports, struct error *out_error)
{
    const struct settings_node *own = &settings->nodes[settings->node_index];
    const struct as_etcd *as_etcd = &settings->as_etcd;
    bool is_https = transport_is_https(settings);
    struct port_role role = {.allows_tls =
                                 as_etcd->is_on ? is_https : transport_has_tls(settings),
                             .requires_tls = is_https};
    if (!as_etcd->is_on) {
        bool is_open = add(ports, listen_open(own->http, out_error), role);
        role.is_etcd = true;
        return is_open && (own->etcd[0] == '\0' ||
                           add(ports, listen_open_etcd(own->etcd, out_error), role));
    }
    bool is_open =
        own->http[0] == '\0' ||
        add(ports, listen_open_named(own->http, "CONSENS_HTTP", out_error), role);
    for (uint32_t i = 0; is_open && i < as_etcd->listener_count; i++) {
        is_open = add_listener(ports, as_etcd, i, out_error);
    }
    return is_open;
}

bool ports_open(const struct settings *settings,
                struct ports *out,
                struct error *out_error)
{
    CHECK(settings->node_index < settings->node_count);
    *out = (struct ports){.is_as_etcd = settings->as_etcd.is_on};
    if (!add_all(settings, out, out_error)) {
        ports_close(out);
        return false;
    }
    CHECK(out->count > 0);
    return true;
}

void ports_close(const struct ports *ports)
{
    for (uint32_t i = 0; i < ports->count; i++) {
        listen_close(ports->items[i].socket);
    }
}
