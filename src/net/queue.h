/*
 * queue.h - hands connections whose request head has arrived to the workers, in order.
 *
 * Idle workers wait in one list for each group (group.h). Earlier lists are preferred, so that
 * later groups fall idle and can be stopped.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_QUEUE_H
#define CONSENS_NET_QUEUE_H

#include "net/connection.h"

#include <pthread.h>

LIST_HEAD(idle_worker_list, idle_worker);

struct idle_list { // starts zeroed; under the queue's lock
    struct idle_list *next;
    struct idle_worker_list workers; // latest first: its memory is still in the caches
    uint32_t count;
    uint64_t since_ms; // of the latest
    bool is_active;
};

struct queue {
    pthread_mutex_t lock;
    pthread_cond_t changed; // for queue_watch()
    struct connection_list ready;
    struct idle_list *lists;
    bool is_closed;
    bool is_paced;
    bool wants_backlog;
    atomic_uint count;               // of `ready`; may be read without the lock
    const atomic_bool *is_congested; // see queue_pace(); or NULL
};

void queue_init(struct queue *queue);
/* Takes the connection. */
void queue_put(struct queue *queue, struct connection *connection);
/*
 * For the listener. While *is_congested, most requests will only wait for admission, so one worker
 * suffices for many. The queue is then paced: queue_put() wakes no worker, and each call of this
 * function wakes one. True: call again within milliseconds, because that worker may block.
 */
bool queue_pace(struct queue *queue);
/* Waits for a connection, which the caller then owns. NULL: the list or the queue has ended. */
struct connection *queue_take(struct queue *queue, struct idle_list *list);
/* Ends all waits. The connections that are left stay in `ready`. */
void queue_close(struct queue *queue);

/* ---- for the one thread that starts and stops groups -------------------------------- */

/* Activates a list. The first time, it is appended, and must live until the queue closes. */
void queue_activate(struct queue *queue, struct idle_list *list);
/* Ends the list if all its `size` workers have been idle for `idle_ms`. */
bool queue_maybe_dismiss(struct queue *queue,
                         struct idle_list *list,
                         uint32_t size,
                         uint64_t idle_ms);
/* Whether a connection waits while no worker is idle. */
bool queue_has_backlog(struct queue *queue);
/* Sleeps for a second, or with `wants_backlog` until there is one. False: it is closed. */
bool queue_watch(struct queue *queue, bool wants_backlog);

#endif
