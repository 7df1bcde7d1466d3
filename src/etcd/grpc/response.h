/*
 * response.h - the output of one stream: buffers the messages of its call, and gives them to
 * nghttp2 as header, data and trailers. A response without a message has only trailers.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_RESPONSE_H
#define CONSENS_ETCD_GRPC_RESPONSE_H

#include "etcd/grpc/state.h"

extern const struct etcd_sink response_sink;

/* Ends the response, unless it has ended. Always returns false. */
bool response_fail(struct stream *stream, enum etcd_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Drops its output, and ends it with RST_STREAM. */
void response_reset(struct stream *stream, nghttp2_error_code code);
/* Drops its output, and ends it with this error, even if it has ended. */
void response_replace(struct stream *stream, enum etcd_code code, const char *text);
/* Fails the newest reads that have unsent output, until `bytes` are free. False: it has none. */
bool response_shed_reads(struct grpc_session *session, uint64_t bytes);
/* True while the call must produce no further output. Sending then wakes the stream. */
bool response_is_full(const struct stream *stream);
/* Tells nghttp2 about new output. */
void response_submit(struct stream *stream);
/* Call when its last frame is sent before the request has ended. */
void response_discard_input(struct stream *stream);
/* Updates the stream's part of the memory sums. */
void response_count(struct stream *stream);
/* Sends the interim response that asks for the body. */
void response_continue(struct stream *stream);

#endif
