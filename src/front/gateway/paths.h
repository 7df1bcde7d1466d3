/*
 * paths.h - the target of a request: a call, a health check, or a fixed page.
 *
 * Thread: any.
 */
#ifndef CONSENS_FRONT_GATEWAY_PATHS_H
#define CONSENS_FRONT_GATEWAY_PATHS_H

#include "front/etcd/etcd.h"
#include "net/refusal.h"

struct http_request;

struct page {
    const char *path;
    const char *content_fields;
    const char *body;
    const char
        *body_if_unready; // sent with 503; NULL: the page does not depend on the cluster
};

struct target {
    const struct etcd_method *method; // to call; NULL for a fixed page
    const struct page *page;          // NULL: the reply is the call's response
};

/* False: 404 or 405. */
bool paths_find_target(const struct http_request *request,
                       struct target *out,
                       struct refusal *refusal);

#endif
