/*
 * eviction.h - admits a thread's new connections, and closes others in a shortage (B5, B6).
 *
 * Thread: the loop's own. It touches no connection of another thread.
 */
#ifndef CONSENS_ETCD_GRPC_EVICTION_H
#define CONSENS_ETCD_GRPC_EVICTION_H

#include "etcd/grpc/loop.h"

/* Adopts or drops each connection of `taken`. At a limit, it replaces one of this thread, or
 * tries the next thread. */
void eviction_admit_taken(struct loop *loop);
/* Enforces the limits of memory. False: a thread that holds more must do so. */
bool eviction_limit_memory(struct loop *loop);

#endif
