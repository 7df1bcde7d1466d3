/*
 * The snapshot worker's thread.
 *
 *   engine  == PAIR ==  worker
 *
 * A message to the worker is a struct snapshot_order, a reply a struct snapshot_notice, each
 * followed by its data. An order without a kind wakes the thread so that it can stop.
 */
#include "snapshot/thread.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/socket.h"
#include "base/spare.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <zmq.h>

struct snapshot_thread {
    struct socket_pair pair; // the far socket is the worker's
    struct polled_socket near;
    pthread_t thread;
    _Atomic bool is_stopping; // queued orders are discarded
    struct snapshot_worker *worker;
    zmq_msg_t received; // the last notice
};

static void send(void *socket, const void *head, size_t head_bytes, struct cs_view data)
{
    const struct cs_view parts[] = {view_of(head, head_bytes), data};
    socket_pair_send(socket, parts, sizeof parts / sizeof parts[0]);
}

/* ---- the worker's side ------------------------------------------------------------- */

static void receive_order(const struct snapshot_thread *thread,
                          zmq_msg_t *message,
                          struct snapshot_order *out_order)
{
    struct cs_view rest = {0};
    CHECK(socket_pair_receive(thread->pair.far, message, 0, &rest));
    socket_pair_take(&rest, out_order, sizeof *out_order);
    out_order->data = rest;
}

static void *run_worker(void *context)
{
    thread_set_name("snapshot");
    struct snapshot_thread *thread = context;
    struct snapshot_order order = {0};
    struct snapshot_notice notice;
    zmq_msg_t message;
    (void)zmq_msg_init(&message);
    receive_order(thread, &message, &order);
    while (!atomic_load(&thread->is_stopping)) {
        if (snapshot_worker_do(thread->worker, &order, &notice)) {
            send(thread->pair.far, &notice, sizeof notice, notice.data);
        }
        receive_order(thread, &message, &order);
    }
    (void)zmq_msg_close(&message);
    snapshot_worker_destroy(&thread->worker);
    return NULL;
}

/* ---- the engine's side ------------------------------------------------------------- */

struct snapshot_thread *
snapshot_thread_start(void *zmq_context, const struct files *files, uint32_t newest_type)
{
    struct snapshot_thread *thread = alloc_zeroed(1, sizeof *thread);
    CHECK(zmq_msg_init(&thread->received) == 0);
    thread->worker = snapshot_worker_new(files, newest_type);
    if (!socket_pair_open(&thread->pair, zmq_context, "snapshot", thread) ||
        pthread_create(&thread->thread, NULL, run_worker, thread) != 0) {
        socket_pair_close(&thread->pair);
        snapshot_worker_destroy(&thread->worker);
        free(thread);
        return NULL;
    }
    thread->near.handle = thread->pair.near;
    return thread;
}

struct polled_socket *snapshot_thread_socket(struct snapshot_thread *thread)
{
    return &thread->near;
}

void snapshot_thread_order(struct snapshot_thread *thread,
                           const struct snapshot_order *order)
{
    CHECK(order->kind != 0);
    send(polled_use(&thread->near), order, sizeof *order, order->data);
}

bool snapshot_thread_receive(struct snapshot_thread *thread,
                             struct snapshot_notice *out_notice)
{
    struct cs_view rest = {0};
    if (!socket_pair_receive(polled_use(&thread->near), &thread->received, ZMQ_DONTWAIT,
                             &rest)) {
        return false;
    }
    socket_pair_take(&rest, out_notice, sizeof *out_notice);
    out_notice->data = rest;
    return true;
}

void snapshot_thread_stop(struct snapshot_thread **thread_slot)
{
    struct snapshot_thread *thread = *thread_slot;
    *thread_slot = NULL;
    if (thread == NULL) {
        return;
    }
    const struct snapshot_order end = {0};
    atomic_store(&thread->is_stopping, true);
    send(polled_use(&thread->near), &end, sizeof end, view_of(NULL, 0));
    CHECK(pthread_join(thread->thread, NULL) == 0);
    CHECK(zmq_msg_close(&thread->received) == 0);
    // Not earlier: a busy worker may exit before the order above is sent, which needs both ends.
    socket_pair_close(&thread->pair);
    free(thread);
}
