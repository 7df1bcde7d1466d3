/*
 * cors.h - lets the web pages of the origins in etcd's --cors call the API. Without that flag, no
 * page of another site may (net/host.h).
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_GATEWAY_CORS_H
#define CONSENS_ETCD_GATEWAY_CORS_H

#include "net/host.h"

/* Whether the request comes from such a page. */
bool cors_allows(const struct settings *settings, const struct host_head *head);
/* Appends the header lines that tell a browser so, if any apply. */
void cors_put_fields(const struct settings *settings,
                     const struct http_request *request,
                     struct cs_buffer *out);

#endif
