/*
 * reader.h - reads the frames of one HTTP/2 connection, and passes them to its streams.
 *
 * Like etcd, it ignores every frame that it can: one for a stream that is closed or was never
 * opened, one after the end of a request, PRIORITY, GOAWAY, and unknown types. It fails the
 * connection only for a flood, or if the framing or the header compression is broken.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_FRONT_GRPC_READER_H
#define CONSENS_FRONT_GRPC_READER_H

#include "front/grpc/state.h"

/* Queues the server's first frames. */
void reader_init(struct session *session);
void reader_fini(struct session *session);
/* The bytes may end anywhere. */
void reader_take(struct session *session, struct cs_view bytes);

#endif
