/*
 * thread_state.h - the state of one gRPC thread: the link to the engine, and the queues of streams.
 *
 * A turn is: receive input, thread_state_advance(), send the dirty sessions' output,
 * thread_state_has_work().
 *
 * Thread: gRPC.
 */
#ifndef CONSENS_ETCD_GRPC_THREAD_STATE_H
#define CONSENS_ETCD_GRPC_THREAD_STATE_H

#include "etcd/grpc/grpc.h"
#include "etcd/grpc/state.h"

/*
 * Opens the epoll descriptor and the shared link. False: one is not available; call
 * thread_state_fini().
 */
bool thread_state_init(struct thread_state *thread,
                       const struct grpc_setup *setup,
                       struct node_quotas *quotas);
/* All sessions must have ended. */
void thread_state_fini(struct thread_state *thread);

/* Passes the engine's responses to their calls, and advances each queued stream at most once. */
void thread_state_advance(struct thread_state *thread);
/* Ends a turn. True: the next one must not wait for an event. */
bool thread_state_has_work(struct thread_state *thread);

#endif
