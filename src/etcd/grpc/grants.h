/*
 * grants.h - the resources that a stream must be granted, whether it carries gRPC or JSON: trust,
 * memory and a window for its request, and the right to stay open.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_GRANTS_H
#define CONSENS_ETCD_GRPC_GRANTS_H

#include "etcd/grpc/state.h"
#include "net/refusal.h"

enum granting { GRANT_GIVEN, GRANT_LATER, GRANT_REFUSED };

/* The engine has accepted a credential of the session. */
void grants_trust(struct session *session);
/* Tries the stream again in the next turn. Always returns false. */
bool grants_wait(struct stream *stream);

/* Reserves memory for a large request of a trusted session. With GRANT_LATER the stream waits. */
enum granting grants_reserve(struct stream *stream, size_t bytes);
void grants_release(struct stream *stream);
/* Lets the client send the rest of a request of `bytes`, and as much more as the window holds. */
void grants_window(struct stream *stream, size_t buffered_bytes, size_t bytes);
/* Sends the limits of streams and of header fields. */
void grants_announce(struct session *session);

/* Admits a stream that may stay open for hours, and holds `bytes`. False: it is refused (B5). */
bool grants_open_end(struct stream *stream, size_t bytes, struct refusal *out_refusal);
/* Accepts any stream. */
void grants_close_end(struct stream *stream);

#endif
