/*
 * ports.h - the listening sockets that the settings name, and the clients that each one serves.
 *
 * Thread: main.
 */
#ifndef CONSENS_NET_HTTP_PORTS_H
#define CONSENS_NET_HTTP_PORTS_H

#include "base/error.h"
#include "config/settings.h"

enum { PORTS_MAX = 1 + AS_ETCD_LISTENERS_MAX };

struct port_role {
    bool is_etcd;      // etcd's API, not the native one
    bool is_metrics;   // of that, only the metrics and the health checks
    bool allows_tls;   // the node then has certificates
    bool requires_tls; // a plain connection goes to a worker, which refuses it
};

struct port {
    int socket;
    struct port_role role;
};

struct ports { // the HTTP port comes first, if there is one
    uint32_t count;
    struct port items[PORTS_MAX];
    bool is_as_etcd; // etcd's flags name them
};

/* Opens at least one. On failure, none stays open. */
bool ports_open(const struct settings *settings,
                struct ports *out,
                struct error *out_error);
void ports_close(const struct ports *ports);

#endif
