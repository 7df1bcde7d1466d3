/*
 * The snapshot worker's thread. One mailbox carries the orders, and another the notices. An order
 * without a kind wakes the thread so that it can stop.
 */
#include "engine/snapshot/thread.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/spare.h"
#include "engine/wal/mailbox.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

struct snapshot_message {
    struct snapshot_order order;
    struct snapshot_notice notice;
    void *copy; // of the data of either; the receiver frees it
};

struct snapshot_thread {
    struct mailbox *orders;
    struct mailbox *notices;
    pthread_t thread;
    _Atomic bool is_stopping; // queued orders are discarded
    struct snapshot_worker *worker;
    void *received; // the data of the last notice
};

/* `data` is the view inside the message, and is redirected to a copy. */
static void
post(struct mailbox *to, struct snapshot_message *message, struct cs_view *data)
{
    message->copy = alloc_bytes(data->bytes + 1);
    (void)store_view(message->copy, *data);
    data->data = message->copy;
    mailbox_send(to, message);
}

static void *run_worker(void *context)
{
    thread_set_name("snapshot");
    struct snapshot_thread *thread = context;
    while (!atomic_load(&thread->is_stopping)) {
        struct snapshot_message in;
        struct snapshot_message out = {};
        mailbox_await(thread->orders, &in);
        if (!atomic_load(&thread->is_stopping) &&
            snapshot_worker_do(thread->worker, &in.order, &out.notice)) {
            post(thread->notices, &out, &out.notice.data);
        }
        free(in.copy);
    }
    return nullptr;
}

static void discard_and_close(struct mailbox **mailbox)
{
    struct snapshot_message message;
    while (*mailbox != nullptr && mailbox_take(*mailbox, &message)) {
        free(message.copy);
    }
    mailbox_close(mailbox);
}

static void destroy(struct snapshot_thread *thread)
{
    snapshot_worker_destroy(&thread->worker);
    discard_and_close(&thread->orders);
    discard_and_close(&thread->notices);
    free(thread->received);
    free(thread);
}

struct snapshot_thread *snapshot_thread_start(const struct files *files,
                                              uint32_t newest_type)
{
    struct snapshot_thread *thread = alloc_zeroed(1, sizeof *thread);
    thread->worker = snapshot_worker_new(files, newest_type);
    thread->orders = mailbox_open(sizeof(struct snapshot_message));
    thread->notices = mailbox_open(sizeof(struct snapshot_message));
    if (thread->orders == nullptr || thread->notices == nullptr ||
        pthread_create(&thread->thread, nullptr, run_worker, thread) != 0) {
        destroy(thread);
        return nullptr;
    }
    return thread;
}

int snapshot_thread_descriptor(const struct snapshot_thread *thread)
{
    return mailbox_descriptor(thread->notices);
}

void snapshot_thread_order(struct snapshot_thread *thread,
                           const struct snapshot_order *order)
{
    CHECK(order->kind != 0);
    struct snapshot_message message = {.order = *order};
    post(thread->orders, &message, &message.order.data);
}

bool snapshot_thread_receive(struct snapshot_thread *thread,
                             struct snapshot_notice *out_notice)
{
    struct snapshot_message message = {};
    bool has_notice = mailbox_take(thread->notices, &message);
    free(thread->received);
    thread->received = message.copy;
    *out_notice = message.notice;
    return has_notice;
}

void snapshot_thread_stop(struct snapshot_thread **thread_slot)
{
    struct snapshot_thread *thread = *thread_slot;
    *thread_slot = nullptr;
    if (thread != nullptr) {
        atomic_store(&thread->is_stopping, true);
        mailbox_send(thread->orders, &(struct snapshot_message){});
        CHECK(pthread_join(thread->thread, nullptr) == 0);
        destroy(thread);
    }
}
