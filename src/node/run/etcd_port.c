#include "node/run/etcd_port.h"

#include "base/limits/descriptors.h"
#include "etcd/gateway/gateway.h"
#include "etcd/grpc/grpc.h"

#include <poll.h>

// Calls from before GOAWAY reach the engine meanwhile. Some clients repeat no refused stream.
enum { DRAIN_MS = 50 };

bool etcd_port_start(struct etcd_port *port,
                     void *zmq_context,
                     const struct settings *settings,
                     struct progress *progress,
                     struct http_fronts *fronts)
{
    if (settings->nodes[settings->node_index].etcd[0] == '\0') {
        return true;
    }
    port->etcd = etcd_new(zmq_context, settings, progress);
    port->gateway = gateway_new(port->etcd, settings);
    fronts->etcd_handler = &gateway_handler;
    fronts->etcd_context = port->gateway;
    port->grpc = grpc_start(&(struct grpc_setup){
        .etcd = port->etcd,
        .progress = progress,
        .fronts = fronts,
        .asking_max = settings->http_threads / 2,
        .thread_count = settings->thread_count,
        .has_strangers = settings_security(settings) == SETTINGS_SECURE});
    fronts->take_h2 = grpc_take;
    fronts->h2_context = port->grpc;
    return port->grpc != nullptr;
}

void etcd_port_drain(const struct etcd_port *port)
{
    if (port->grpc != nullptr) {
        grpc_drain(port->grpc);
        for (int ms = 0; ms < DRAIN_MS && descriptors_used(DESCRIPTORS_GRPC) > 0; ms++) {
            (void)poll(nullptr, 0, 1);
        }
    }
}

void etcd_port_stop(const struct etcd_port *port)
{
    if (port->grpc != nullptr) {
        grpc_stop(port->grpc);
    }
}

void etcd_port_fini(struct etcd_port *port)
{
    if (port->grpc != nullptr) {
        grpc_destroy(&port->grpc);
        gateway_destroy(&port->gateway);
        etcd_destroy(&port->etcd);
    }
}
