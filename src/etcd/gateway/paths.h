/*
 * paths.h - the target of a request: a call, or a page.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_GATEWAY_PATHS_H
#define CONSENS_ETCD_GATEWAY_PATHS_H

#include "etcd/gateway/probes.h"
#include "net/http/refusal.h"

#define PATHS_VERSION                                                                    \
    "{\"etcdserver\":\"" ETCD_VERSION "\",\"etcdcluster\":\"" ETCD_CLUSTER_VERSION       \
    "\",\"storage\":\"" ETCD_CLUSTER_VERSION "\"}"

enum gateway_page {
    PAGE_NONE, // the reply is the call's response
    PAGE_VERSION,
    PAGE_PROBE,
    PAGE_METRICS,
};

struct gateway_target {
    const struct etcd_method *method; // to call; NULL for a fixed page
    enum gateway_page page;
    struct health_probe probe; // of PAGE_PROBE
};

/* False: 404 or 405. */
bool paths_find_target(const struct http_request *request,
                       struct gateway_target *out,
                       struct refusal *refusal);

#endif
