/*
 * goaway.h - ends a connection with GOAWAY, which carries the reason as its debug data.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_GOAWAY_H
#define CONSENS_ETCD_GRPC_GOAWAY_H

#include "etcd/grpc/state.h"

/* Sends GOAWAY, once: running calls go on, and the client repeats later ones elsewhere. */
void goaway_drain(struct grpc_session *session, const char *reason);
/* The same, but the client also repeats its newest streamed reads, which have no response yet. */
void goaway_disown_reads(struct grpc_session *session, const char *reason);
/* Logs the reason, sends it with GOAWAY, and breaks the session. */
void goaway_fail(struct grpc_session *session, uint32_t code, const char *reason);
/* Call for each GOAWAY that is sent. One of nghttp2's own is logged, and breaks the session. */
void goaway_notice(struct grpc_session *session, const nghttp2_goaway *frame);
/* If the last frame of `out`, at `start`, is a GOAWAY without a reason, adds one. */
void goaway_complete(struct grpc_session *session, struct cs_buffer *out, size_t start);
/* Logs a GOAWAY for an error, unless there have been too many. */
void goaway_log(struct grpc_session *session, uint32_t code, const char *reason);

#endif
