/*
 * plain_request.h - a request that is not gRPC. It drives the handler that also serves HTTP/1.1 on
 * the etcd port (net/http/http.h), and takes the place of etcd's call in its stream.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_PLAIN_REQUEST_H
#define CONSENS_ETCD_GRPC_PLAIN_REQUEST_H

#include "etcd/grpc/state.h"

/* Appends a field to those that plain_request_open() takes. */
void plain_request_keep_field(struct cs_buffer *kept,
                              struct cs_view name,
                              struct cs_view value);
/* Sets stream->plain, and leaves *kept empty. */
void plain_request_open(struct stream *stream, struct cs_buffer *kept);
/* Does all work that is possible now, including that of deadlines. */
void plain_request_advance(struct stream *stream);
/* True unless only an event of its mux stream or its client can advance it. */
bool plain_request_needs_ticks(const struct stream *stream);
/* Cancels it, and clears stream->plain. */
void plain_request_close(struct stream *stream);

#endif
