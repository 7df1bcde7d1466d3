/*
 * stream.h - one gRPC call: opens etcd's call, splits the input into messages, and grants the
 * client its flow-control window.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_STREAM_H
#define CONSENS_ETCD_GRPC_STREAM_H

#include "etcd/grpc/state.h"

struct stream *stream_new(struct grpc_session *session, int32_t id);
/* Cancels the call if it is running. */
void stream_destroy(struct stream *stream);

/* Checks the fields, once all have arrived. */
void stream_begin(struct stream *stream);
void stream_receive(struct stream *stream, struct cs_view data);
/* Does all work that is possible now. The stream may queue itself again. */
void stream_advance(struct stream *stream);
/* Ends a call that is overdue. */
void stream_tick(struct stream *stream);
/* True if it may have passed a write to the engine, and is about to receive the outcome. */
bool stream_is_undecided(const struct stream *stream);

#endif
