/*
 * probes.h - /health, /livez, /readyz and their single checks: what each asks, and its reply.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_GATEWAY_PROBES_H
#define CONSENS_ETCD_GATEWAY_PROBES_H

#include "etcd/api/etcd.h"
#include "net/http/http.h"

struct health_probe {
    uint32_t checks; // bits, by the rows of the table in probes.c
    bool is_json;    // /health
    bool is_verbose;
    bool is_single; // the path names the check
};

/* False: the path is no health check. */
bool probes_find(struct cs_view path, struct cs_view query, struct health_probe *out);
/* The call that finds the node's health problems. NULL: the reply does not depend on them. */
const struct etcd_method *probes_method_of(const struct health_probe *probe);
/* `problems` is of enum cluster_problem. The reply's body is in `body`. */
struct http_reply
probes_reply(const struct health_probe *probe, uint32_t problems, struct cs_buffer *body);

#endif
