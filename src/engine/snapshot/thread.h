/*
 * thread.h - runs the snapshot worker (worker.h) on its own thread: the engine sends orders,
 * receives notices, and never blocks on snapshot files.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SNAPSHOT_THREAD_H
#define CONSENS_ENGINE_SNAPSHOT_THREAD_H

#include "engine/snapshot/worker.h"

struct snapshot_thread;

/* Returns NULL if out of descriptors or threads. `files` must outlive the thread. */
struct snapshot_thread *snapshot_thread_start(const struct files *files,
                                              uint32_t newest_type);
/* For poll_set_add_signal(). After a signal, receive all notices: only the first signals. */
int snapshot_thread_descriptor(const struct snapshot_thread *thread);
/* Copies the order and its data. Never blocks: the engine limits the orders in flight. */
void snapshot_thread_order(struct snapshot_thread *thread,
                           const struct snapshot_order *order);
/* Returns false if no notice is pending. Its data is valid until the next call. */
bool snapshot_thread_receive(struct snapshot_thread *thread,
                             struct snapshot_notice *out_notice);
/* Stops the thread after the current order. An unfinished file is removed. */
void snapshot_thread_stop(struct snapshot_thread **thread);

#endif
