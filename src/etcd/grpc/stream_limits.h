/*
 * stream_limits.h - the resources that a stream must be granted, whether it carries gRPC or JSON:
 * trust, memory and a window for its request, and the right to stay open.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_STREAM_LIMITS_H
#define CONSENS_ETCD_GRPC_STREAM_LIMITS_H

#include "etcd/grpc/state.h"
#include "net/http/refusal.h"

enum granting { GRANT_GIVEN, GRANT_LATER, GRANT_REFUSED };

/* The engine has accepted a credential of the session. */
void stream_limits_trust(struct grpc_session *session);
/* Tries the stream again in the next turn. Always returns false. */
bool stream_limits_wait(struct stream *stream);

/* Reserves memory for a large request of a trusted session. With GRANT_LATER the stream waits. */
enum granting stream_limits_reserve(struct stream *stream, size_t bytes);
void stream_limits_release(struct stream *stream);
/* Lets the client send the rest of a request of `bytes`, and as much more as the window holds. */
void stream_limits_window(struct stream *stream, size_t buffered_bytes, size_t bytes);
/* Sends the limits of streams and of header fields. */
void stream_limits_announce(struct grpc_session *session);

/* Admits a stream that may stay open for hours, and holds `bytes`. False: it is refused (B5). */
bool stream_limits_open_end(struct stream *stream,
                            uint64_t user,
                            size_t bytes,
                            struct refusal *out_refusal);
/* Accepts any stream. */
void stream_limits_close_end(struct stream *stream);

#endif
