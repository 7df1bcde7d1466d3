/*
 * etcd_port.h - starts and stops the fronts of the etcd port. Without that port, it does nothing.
 *
 * Thread: main.
 */
#ifndef CONSENS_NODE_RUN_ETCD_PORT_H
#define CONSENS_NODE_RUN_ETCD_PORT_H

#include "base/progress.h"
#include "net/http/http.h"

struct etcd_port { // starts zeroed
    struct etcd *etcd;
    struct grpc *grpc;
    struct gateway *gateway;
};

/* Adds its fronts to `fronts`. False: no thread or socket is left, and the process must end. */
bool etcd_port_start(struct etcd_port *port,
                     void *zmq_context,
                     const struct settings *settings,
                     struct progress *progress,
                     struct http_fronts *fronts);
/* Sends gRPC clients to other nodes, while the engine completes their running calls. */
void etcd_port_drain(const struct etcd_port *port);
/* After the engine has stopped, and before http_stop(). */
void etcd_port_stop(const struct etcd_port *port);
/* After http_stop(). */
void etcd_port_fini(struct etcd_port *port);

#endif
