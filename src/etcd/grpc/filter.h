/*
 * filter.h - passes the input of a connection to nghttp2, without the frames that etcd ignores and
 * for which nghttp2 would end the connection. It also detects floods.
 *
 * It reads only the head of a frame (RFC 9113, 4.1), and leaves every malformed frame to nghttp2:
 *
 *     length of the payload (3 bytes) | type (1) | flags (1) | stream id (4)
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_FILTER_H
#define CONSENS_ETCD_GRPC_FILTER_H

#include "etcd/grpc/state.h"

/* Opens the connection's window, which the filter renews. */
void filter_init(struct grpc_session *session);
/* The bytes may end anywhere. */
void filter_take(struct grpc_session *session, struct cs_view bytes);

#endif
