/*
 * Starts and stops the log thread (log_thread.c) and the helper, which preallocates segments and
 * removes obsolete files.
 *
 *   engine  == PAIR ==  log thread  == PAIR ==  helper
 *
 * The four sockets are created before the threads. Starting a thread is a full memory
 * barrier, so they may move to their threads.
 */
#include "wal/thread.h"

#include "base/alloc.h"
#include "wal/frames.h"
#include "wal/log_thread.h"
#include "wal/segment.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/socket.h"
#include "base/spare.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>

enum { NO_TIME_MS = -1, FREED_BYTES = 1024 * 1024 };

struct helper {
    pthread_t thread;
    void *socket;
    struct files files;
    struct wal_settings settings;
    struct frame_prepared last; // the last reply
    uint64_t resume_at_ms;      // it is repeated until this time ...
    uint64_t free_bytes;        // ... unless more than this has become free
};

struct wal_thread {
    void *socket;
    pthread_t thread;
    struct log_writer log;
    struct helper helper;
    _Atomic uint64_t sync_started_us;
    uint64_t slow_started_us;  // start of the last sync that was reported as slow ...
    uint64_t slow_reported_us; // ... and its duration at that time
};

/*
 * A quota is detected only after part of the segment has been written. Rewriting that every second
 * would wear the disk, so the helper then waits for more free space, for at most a minute.
 */
static void prepare(struct helper *helper, const struct frame_prepare *order)
{
    const struct files *files = &helper->files;
    uint64_t bytes = helper->settings.segment_bytes;
    uint64_t free_bytes = files->free_bytes(files->context);
    struct frame_prepared *last = &helper->last;
    last->number = order->number;
    if (clock_now_ms() >= helper->resume_at_ms ||
        free_bytes > helper->free_bytes + FREED_BYTES) {
        last->status =
            segment_prepare(files, bytes, order->number, (enum wal_fill)order->fill,
                            last->message, sizeof last->message);
        helper->free_bytes = files->free_bytes(files->context);
        bool seems_to_fit =
            helper->free_bytes >= bytes && helper->free_bytes != UINT64_MAX;
        bool is_quota = last->status == WAL_FULL && seems_to_fit;
        helper->resume_at_ms = is_quota ? clock_now_ms() + WAL_QUOTA_RETRY_MS : 0;
    }
    frame_send(helper->socket, FRAME_PREPARED, view_of(last, sizeof *last));
}

static void remove_old(struct helper *helper, const struct frame_remove *order)
{
    uint64_t started_us = clock_now_us();
    struct frame_removed removed = {.old = order->old};
    removed.has_more = wal_shrink_old_files(&helper->files, order->old, order->step_bytes,
                                            &removed.freed_bytes);
    removed.took_us = clock_now_us() - started_us;
    frame_send(helper->socket, FRAME_REMOVED, view_of(&removed, sizeof removed));
}

/* Serves all queued requests. Returns false if the helper must stop. */
static bool serve_requests(struct helper *helper, zmq_msg_t *message)
{
    struct log_frame frame = {0};
    while (frame_receive(helper->socket, message, &frame)) {
        if (frame.kind == FRAME_PREPARE) {
            struct frame_prepare order;
            frame_unpack(&frame, &order, sizeof order);
            prepare(helper, &order);
        } else if (frame.kind == FRAME_REMOVE) {
            struct frame_remove order;
            frame_unpack(&frame, &order, sizeof order);
            remove_old(helper, &order);
        } else {
            return false;
        }
    }
    return true;
}

static void *run_helper(void *context)
{
    thread_set_name("wal-helper");
    struct helper *helper = context;
    zmq_msg_t message;
    CHECK(zmq_msg_init(&message) == 0);
    do {
        zmq_pollitem_t item = {.socket = helper->socket, .events = ZMQ_POLLIN};
        (void)zmq_poll(&item, 1, NO_TIME_MS);
    } while (serve_requests(helper, &message));
    CHECK(zmq_msg_close(&message) == 0);
    (void)zmq_close(helper->socket);
    return NULL;
}

/* On failure no thread is left running. */
static bool start_threads(struct wal_thread *thread)
{
    if (pthread_create(&thread->helper.thread, NULL, run_helper, &thread->helper) != 0) {
        return false;
    }
    if (pthread_create(&thread->thread, NULL, log_thread_run, &thread->log) != 0) {
        frame_send(thread->log.helper, FRAME_STOP, view_of(NULL, 0));
        CHECK(pthread_join(thread->helper.thread, NULL) == 0);
        thread->helper.socket = NULL; // the helper has closed it
        return false;
    }
    return true;
}

struct wal_thread *wal_thread_start(void *zmq_context,
                                    struct wal **wal,
                                    const struct files *files,
                                    const struct wal_settings *settings,
                                    uint32_t interval_ms)
{
    struct wal_thread *thread = alloc_zeroed(1, sizeof *thread);
    struct socket_pair engine = {0};
    struct socket_pair helper = {0};
    bool is_open = socket_pair_open(&engine, zmq_context, "wal-engine", thread) &&
                   socket_pair_open(&helper, zmq_context, "wal-helper", thread);
    thread->socket = engine.near;
    thread->helper =
        (struct helper){.socket = helper.far, .files = *files, .settings = *settings};
    thread->log = (struct log_writer){
        .wal = *wal,
        .engine = engine.far,
        .helper = helper.near,
        .settings = *settings,
        .interval_ms = interval_ms,
        .sync_started_us = &thread->sync_started_us,
        .limit = {.bytes = UINT64_MAX, .waiting_bytes = UINT64_MAX},
        .reported_has_space = true,
    };
    if (!is_open || !start_threads(thread)) {
        helper.far = thread->helper.socket;
        socket_pair_close(&engine);
        socket_pair_close(&helper);
        free(thread);
        return NULL;
    }
    *wal = NULL;
    return thread;
}

void *wal_thread_socket(struct wal_thread *thread)
{
    return thread->socket;
}

void wal_thread_append(struct wal_thread *thread, struct queued_record **record)
{
    frame_send_record(thread->socket, record);
}

void wal_thread_read(struct wal_thread *thread,
                     cs_slot first,
                     cs_slot last,
                     uint32_t max_entries,
                     uint64_t max_bytes,
                     uint64_t cookie)
{
    const struct frame_read read = {
        .first = first,
        .last = last,
        .max_entries = max_entries,
        .max_bytes = max_bytes,
        .cookie = cookie,
    };
    frame_send(thread->socket, FRAME_READ, view_of(&read, sizeof read));
}

void wal_thread_set_base(struct wal_thread *thread, const struct wal_base *base)
{
    struct wal_base own = *base;
    own.origin = (struct paxos_id){0}; // this node wrote the snapshot, not a restore (C9)
    frame_send(thread->socket, FRAME_BASE, view_of(&own, sizeof own));
}

void wal_thread_set_limit(struct wal_thread *thread, const struct wal_limit *limit)
{
    frame_send(thread->socket, FRAME_LIMIT, view_of(limit, sizeof *limit));
}

/*
 * The start time of the sync in flight, if another 100 ms have passed since it was last reported;
 * otherwise 0. The engine thread computes this, because the log thread is blocked on the disk.
 */
static uint64_t find_slow_sync_us(const struct wal_thread *thread)
{
    uint64_t started_us = atomic_load(&thread->sync_started_us);
    uint64_t reported_us =
        started_us == thread->slow_started_us ? thread->slow_reported_us : 0;
    bool is_slow =
        started_us != 0 && clock_now_us() - started_us >= reported_us + WAL_SLOW_US;
    return is_slow ? started_us : 0;
}

bool wal_thread_is_slow(const struct wal_thread *thread)
{
    return find_slow_sync_us(thread) != 0;
}

static bool report_slow(struct wal_thread *thread, struct wal_completion *out_completion)
{
    uint64_t started_us = find_slow_sync_us(thread);
    if (started_us == 0) {
        return false;
    }
    thread->slow_started_us = started_us;
    thread->slow_reported_us = clock_now_us() - started_us;
    *out_completion = (struct wal_completion){.kind = WAL_COMPLETION_SLOW,
                                              .sync_us = thread->slow_reported_us};
    return true;
}

bool wal_thread_receive(struct wal_thread *thread, struct wal_completion *out_completion)
{
    return frame_receive_completion(thread->socket, out_completion) ||
           report_slow(thread, out_completion);
}

enum wal_status wal_thread_stop(struct wal_thread **thread)
{
    struct wal_thread *self = *thread;
    if (self == NULL) {
        return WAL_OK;
    }
    *thread = NULL;
    frame_send(self->socket, FRAME_STOP, view_of(NULL, 0));
    CHECK(pthread_join(self->thread, NULL) == 0);
    CHECK(pthread_join(self->helper.thread, NULL) == 0);
    enum wal_status status = self->log.has_failed ? WAL_FAILED : WAL_OK;
    (void)zmq_close(self->socket);
    free(self);
    return status;
}
