/*
 * node_quotas.h - the sums over all gRPC threads, to which the node's limits apply (B6).
 *
 * A sum changes with every call, so a thread publishes its part once a turn. A quota is counted at
 * once. One thread may take all of a quota, but yields to a waiting thread that holds little.
 *
 * Thread: any gRPC thread. Two of them may both be granted the rest of a quota.
 */
#ifndef CONSENS_ETCD_GRPC_NODE_QUOTAS_H
#define CONSENS_ETCD_GRPC_NODE_QUOTAS_H

#include "etcd/grpc/state.h"

/* Brings the thread's part of the sums and of the memory budget up to date. */
void node_quotas_publish(struct thread_state *thread);
/* The part of a sum that the other threads have published. */
uint64_t node_quotas_of_others(const struct thread_state *thread, enum sum sum);

/* Takes `amount` if it `fits` and no other thread is next. False: try again in every turn. */
bool node_quotas_take(struct thread_state *thread,
                      enum quota quota,
                      uint64_t amount,
                      bool fits);
void node_quotas_release(struct thread_state *thread, enum quota quota, uint64_t amount);
/* Gives up being next. Call it before the waiting streams try again. */
void node_quotas_withdraw(const struct thread_state *thread);
/* Ends a turn. True: all threads must be woken, because their waiting streams may now succeed. */
bool node_quotas_must_wake(struct thread_state *thread);

#endif
