/*
 * stream.h - a call that outlives its exchange: a watch, Observe, Lock, Campaign, or several
 * renewals in one body. It has its own link, and is cancelled when the client disconnects.
 *
 * Thread: a worker opens it; it then runs on the server's stream thread.
 */
#ifndef CONSENS_ETCD_GATEWAY_STREAM_H
#define CONSENS_ETCD_GATEWAY_STREAM_H

#include "etcd/api/etcd.h"
#include "net/http/http.h"

/* Sends nothing until the server starts it. */
struct http_stream *stream_open(struct etcd *etcd,
                                const struct etcd_method *method,
                                const struct etcd_caller *caller,
                                const struct http_request *request);
/* The caller may append header lines for the reply, until the server has the stream. */
struct cs_buffer *stream_fields(struct http_stream *stream);

/* True if a call with this body lasts, or has several responses. */
bool stream_is_needed(const struct etcd_method *method, struct cs_view body);

#endif
