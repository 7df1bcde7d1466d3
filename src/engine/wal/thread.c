/*
 * Starts and stops the log thread (log_thread.c) and the helper, which preallocates segments and
 * removes obsolete files.
 */
#include "engine/wal/thread.h"

#include "base/alloc.h"
#include "engine/wal/log_thread.h"
#include "engine/wal/segment.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/spare.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { FREED_BYTES = 1024 * 1024 };

struct helper {
    pthread_t thread;
    struct mailbox *jobs;
    struct mailbox *replies;
    struct files files;
    struct wal_settings settings;
    struct helper_prepared last; // the last reply
    uint64_t resume_at_ms;       // it is repeated until this time ...
    uint64_t free_bytes;         // ... unless more than this has become free
};

struct wal_thread {
    pthread_t thread;
    struct log_writer log; // while it runs, the engine uses only its mailboxes
    struct helper helper;
    _Atomic uint64_t sync_started_us;
    uint64_t slow_started_us;  // start of the last sync that was reported as slow ...
    uint64_t slow_reported_us; // ... and its duration at that time
};

/*
 * A quota is detected only after part of the segment has been written. Rewriting that every second
 * would wear the disk, so the helper then waits for more free space, for at most a minute.
 */
static void prepare(struct helper *helper, const struct helper_job *job)
{
    const struct files *files = &helper->files;
    uint64_t bytes = helper->settings.segment_bytes;
    uint64_t free_bytes = files->free_bytes(files->context);
    struct helper_prepared *last = &helper->last;
    last->number = job->number;
    if (clock_now_ms() >= helper->resume_at_ms ||
        free_bytes > helper->free_bytes + FREED_BYTES) {
        last->status = segment_prepare(files, bytes, job->number, job->fill,
                                       last->message, sizeof last->message);
        helper->free_bytes = files->free_bytes(files->context);
        bool seems_to_fit =
            helper->free_bytes >= bytes && helper->free_bytes != UINT64_MAX;
        bool is_quota = last->status == WAL_FULL && seems_to_fit;
        helper->resume_at_ms = is_quota ? clock_now_ms() + WAL_QUOTA_RETRY_MS : 0;
    }
    mailbox_send(helper->replies,
                 &(struct helper_reply){.kind = HELPER_PREPARE, .prepared = *last});
}

static void remove_old(struct helper *helper, const struct helper_job *job)
{
    struct helper_reply reused = {
        .kind = HELPER_PREPARE,
        .prepared = {.number = job->number, .status = WAL_FULL}};
    if (job->number > 0) {
        reused.prepared.status =
            wal_reuse_segment(&helper->files, job->old, helper->settings.segment_bytes,
                              job->number, reused.prepared.message);
    }
    if (reused.prepared.status != WAL_FULL) {
        mailbox_send(helper->replies, &reused);
        return;
    }
    uint64_t started_us = clock_now_us();
    struct helper_removed removed = {.old = job->old};
    removed.has_more = wal_shrink_old_files(&helper->files, job->old, job->step_bytes,
                                            &removed.freed_bytes);
    removed.took_us = clock_now_us() - started_us;
    mailbox_send(helper->replies,
                 &(struct helper_reply){.kind = HELPER_REMOVE, .removed = removed});
}

static void *run_helper(void *context)
{
    thread_set_name("wal-helper");
    struct helper *helper = context;
    while (true) {
        struct helper_job job;
        mailbox_await(helper->jobs, &job);
        switch (job.kind) {
        case HELPER_PREPARE:
            prepare(helper, &job);
            break;
        case HELPER_REMOVE:
            remove_old(helper, &job);
            break;
        case HELPER_STOP:
            return nullptr;
        }
    }
}

static bool open_mailboxes(struct wal_thread *thread)
{
    struct log_writer *log = &thread->log;
    log->requests = mailbox_open(sizeof(struct log_request));
    log->completions = mailbox_open(sizeof(struct wal_completion));
    log->jobs = thread->helper.jobs = mailbox_open(sizeof(struct helper_job));
    log->replies = thread->helper.replies = mailbox_open(sizeof(struct helper_reply));
    if (log->requests == nullptr || log->completions == nullptr || log->jobs == nullptr ||
        log->replies == nullptr) {
        return false;
    }
    (void)poll_set_add_signal(&log->input, mailbox_descriptor(log->requests));
    (void)poll_set_add_signal(&log->input, mailbox_descriptor(log->replies));
    return log->input.error == 0;
}

static void destroy(struct wal_thread *thread)
{
    poll_set_close(&thread->log.input);
    mailbox_close(&thread->log.requests);
    mailbox_close(&thread->log.completions);
    mailbox_close(&thread->log.jobs);
    mailbox_close(&thread->log.replies);
    free(thread);
}

/* On failure no thread is left running. */
static bool start_threads(struct wal_thread *thread)
{
    if (pthread_create(&thread->helper.thread, nullptr, run_helper, &thread->helper) !=
        0) {
        return false;
    }
    if (pthread_create(&thread->thread, nullptr, log_thread_run, &thread->log) != 0) {
        mailbox_send(thread->log.jobs, &(struct helper_job){.kind = HELPER_STOP});
        CHECK(pthread_join(thread->helper.thread, nullptr) == 0);
        return false;
    }
    return true;
}

struct wal_thread *wal_thread_start(struct wal **wal,
                                    const struct files *files,
                                    const struct wal_settings *settings,
                                    uint32_t interval_ms)
{
    struct wal_thread *thread = alloc_zeroed(1, sizeof *thread);
    thread->helper = (struct helper){.files = *files, .settings = *settings};
    thread->log = (struct log_writer){
        .wal = *wal,
        .settings = *settings,
        .interval_ms = interval_ms,
        .sync_started_us = &thread->sync_started_us,
        .limit = {.bytes = UINT64_MAX, .waiting_bytes = UINT64_MAX},
        .reported_has_space = true,
    };
    if (!open_mailboxes(thread) || !start_threads(thread)) {
        destroy(thread);
        return nullptr;
    }
    *wal = nullptr;
    return thread;
}

int wal_thread_descriptor(const struct wal_thread *thread)
{
    return mailbox_descriptor(thread->log.completions);
}

void wal_thread_append(struct wal_thread *thread, struct queued_record **record)
{
    mailbox_send(thread->log.requests, &(struct log_request){.kind = LOG_APPEND,
                                                             .sent_ms = clock_now_ms(),
                                                             .record = *record});
    *record = nullptr;
}

void wal_thread_read(struct wal_thread *thread,
                     cs_slot first,
                     cs_slot last,
                     uint32_t max_entries,
                     uint64_t max_bytes,
                     uint64_t cookie)
{
    const struct log_read read = {
        .first = first,
        .last = last,
        .max_entries = max_entries,
        .max_bytes = max_bytes,
        .cookie = cookie,
    };
    mailbox_send(thread->log.requests,
                 &(struct log_request){.kind = LOG_READ, .read = read});
}

void wal_thread_set_base(struct wal_thread *thread, const struct wal_base *base)
{
    struct wal_base own = *base;
    own.origin = (struct paxos_id){}; // this node wrote the snapshot, not a restore (C9)
    mailbox_send(thread->log.requests,
                 &(struct log_request){.kind = LOG_SET_BASE, .base = own});
}

void wal_thread_set_limit(struct wal_thread *thread, const struct wal_limit *limit)
{
    mailbox_send(thread->log.requests,
                 &(struct log_request){.kind = LOG_SET_LIMIT, .limit = *limit});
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
    return mailbox_take(thread->log.completions, out_completion) ||
           report_slow(thread, out_completion);
}

enum wal_status wal_thread_stop(struct wal_thread **thread)
{
    struct wal_thread *self = *thread;
    if (self == nullptr) {
        return WAL_OK;
    }
    *thread = nullptr;
    mailbox_send(self->log.requests, &(struct log_request){.kind = LOG_STOP});
    CHECK(pthread_join(self->thread, nullptr) == 0);
    CHECK(pthread_join(self->helper.thread, nullptr) == 0);
    enum wal_status status = self->log.has_failed ? WAL_FAILED : WAL_OK;
    struct wal_completion unread;
    while (mailbox_take(self->log.completions, &unread)) {
        wal_slice_fini(&unread.slice);
    }
    destroy(self);
    return status;
}
