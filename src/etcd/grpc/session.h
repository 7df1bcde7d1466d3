/*
 * session.h - one HTTP/2 connection as bytes in and bytes out. It has no socket.
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_SESSION_H
#define CONSENS_ETCD_GRPC_SESSION_H

#include "etcd/grpc/state.h"

enum { SESSION_TICK_MS = 250 };

// The caller sets `thread_state`, `address`, `client_name`, `is_tls`, `is_trusted` and
// `is_withheld`.
void session_init(struct grpc_session *session);
/* Cancels its calls. */
void session_fini(struct grpc_session *session);

/* False while the client does not read the replies to its earlier frames. */
bool session_wants_input(const struct grpc_session *session);
void session_receive(struct grpc_session *session, struct cs_view bytes);
/* Appends frames until `out` has at least `bytes`, or none is left. */
void session_send(struct grpc_session *session, struct cs_buffer *out, size_t bytes);
/* Updates its memory, given the bytes that the socket has not taken. */
void session_count(struct grpc_session *session, size_t unsent_bytes);
/* True once it has nothing more to receive or to send. */
bool session_is_over(const struct grpc_session *session);

/* Call every SESSION_TICK_MS. Enforces the deadlines. */
void session_tick(struct grpc_session *session);
/* Drains it, and ends all calls except those that await the outcome of a request. */
void session_distrust(struct grpc_session *session, const struct refusal *refusal);
/* Drains it, and ends all calls. */
void session_stop(struct grpc_session *session);

#endif
