/*
 * pool.h - limits the requests of one kind that are in progress. A request may block its worker
 * until its timeout, so the pools keep some workers free for health checks. Further requests wait
 * for admission in order, without a worker.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_POOL_H
#define CONSENS_NET_POOL_H

#include "net/queue.h"

struct pool {
    uint32_t size;
    struct queue *queue;
    pthread_mutex_t lock;
    atomic_uint count;              // admitted requests; may be read without the lock
    struct connection_list waiting; // empty unless the pool is full
    uint32_t waiting_count;
    atomic_bool
        is_congested; // at least `size` requests wait; may be read without the lock
};

void pool_init(struct pool *pool, uint32_t size, struct queue *queue);
/* False: the pool is full. */
bool pool_enter(struct pool *pool);
/* Passes the place to the oldest waiting request, and its connection to the caller. NULL: none. */
struct connection *pool_leave(struct pool *pool);

/* Takes the connection. Its wait ends with either `pool` or `is_overdue` set. */
void pool_await(struct pool *pool, struct connection *connection);
/* Ends the waits that have lasted `patience_ms` or longer. */
void pool_expire(struct pool *pool, uint64_t patience_ms);

#endif
