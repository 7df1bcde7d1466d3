/*
 * scrape.h - /metrics: the credential as Prometheus sends it, and the reply.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_GATEWAY_SCRAPE_H
#define CONSENS_ETCD_GATEWAY_SCRAPE_H

#include "etcd/gateway/json_call.h"

/* The password of Basic credentials, which points into `storage`; otherwise the field itself. */
struct cs_view scrape_token_of(struct cs_view field, struct cs_buffer *storage);
/* Likewise their name; otherwise nothing. */
struct cs_view scrape_user_of(struct cs_view field, struct cs_buffer *storage);
/* The call has ended. The reply's body is its output. */
struct http_reply scrape_reply(const struct json_call *json_call);

#endif
