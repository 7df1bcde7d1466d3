/*
 * The loop of the log thread. It takes all queued messages, writes their records as one block and
 * reports it. After each block it serves one read. It seals the last block within 20 ms
 * and, with durability interval, syncs periodically. log_space.c directs the helper.
 */
#include "engine/wal/log_thread.h"

#include "base/extremes.h"
#include "engine/wal/log_space.h"

#include "base/clock.h"
#include "base/fs/syncs.h"
#include "base/log.h"
#include "base/spare.h"

#include <stdio.h>

enum { DRAIN_MAX = 4096 };
enum { COLLISIONS_MIN = 2 }; // for an early seal; a single one may be chance

/* ---- completions for the engine ---------------------------------------------------- */

static void report_failed(struct log_writer *log, const char *message)
{
    if (log->has_failed) {
        return;
    }
    log->has_failed = true;
    struct wal_completion completion = {.kind = WAL_COMPLETION_FAILED,
                                        .status = WAL_FAILED};
    (void)snprintf(completion.message, sizeof completion.message, "%s", message);
    mailbox_send(log->completions, &completion);
}

static void report_durable(const struct log_writer *log, uint64_t sync_us)
{
    const struct wal_completion completion = {
        .kind = WAL_COMPLETION_DURABLE,
        .token = log->durable.token,
        .block = log->durable.block,
        .bytes = log->durable.bytes,
        .sync_us = sync_us,
    };
    mailbox_send(log->completions, &completion);
}

/*
 * A sync without records makes no new token durable. But if it was reported as slow, its end must
 * be reported too, or the node would not lead until the next record (E5, E6).
 */
static void report_end_of_slow(const struct log_writer *log, uint64_t sync_us)
{
    if (sync_us >= WAL_SLOW_US) {
        report_durable(log, sync_us);
    }
}

/* ---- blocks ------------------------------------------------------------------------ */

static void begin_sync(struct log_writer *log)
{
    log->longest_sync_us = 0;
    atomic_store(log->sync_started_us, clock_now_us());
}

/* One operation may need several syncs. Each is timed alone: a slow disk is not stuck (E10). */
static void split_sync(void *context)
{
    struct log_writer *log = context;
    uint64_t started_us = atomic_load(log->sync_started_us);
    if (started_us != 0) {
        uint64_t now_us = clock_now_us();
        atomic_store(log->sync_started_us, now_us);
        log->longest_sync_us = larger(log->longest_sync_us, now_us - started_us);
    }
}

/* Returns the duration of the operation's longest sync. */
static uint64_t end_sync(struct log_writer *log)
{
    split_sync(log);
    atomic_store(log->sync_started_us, 0);
    return log->longest_sync_us;
}

void log_pace_note_record(struct log_pace *pace, uint64_t sent_ms)
{
    bool collides = sent_ms >= pace->due_ms && sent_ms < pace->due_ms + pace->sync_ms;
    pace->collision_count = collides ? pace->collision_count + 1 : 0;
}

/* A writer whose pauses keep ending during the seal gets it at the start of the pause instead. */
uint64_t log_pace_plan_seal(struct log_pace *pace, uint64_t now_ms, uint64_t sync_ms)
{
    pace->due_ms = now_ms + WAL_SEAL_AFTER_MS;
    pace->sync_ms = sync_ms;
    return pace->collision_count >= COLLISIONS_MIN ? now_ms : pace->due_ms;
}

static void plan_after_commit(struct log_writer *log, uint64_t sync_us)
{
    uint64_t now_ms = clock_now_ms();
    log->seal_at_ms = log_pace_plan_seal(&log->pace, now_ms, sync_us / 1000);
    if (log->settings.durability == WAL_INTERVAL && log->sync_at_ms == 0) {
        log->sync_at_ms = now_ms + log->interval_ms;
    }
}

static void commit(struct log_writer *log)
{
    struct cs_view records = record_queue_pack(&log->pending, wal_block_body(log->wal),
                                               wal_block_body_max(&log->settings));
    struct wal_commit done = {};
    begin_sync(log);
    enum wal_status status = wal_commit(log->wal, records, &done);
    uint64_t sync_us = end_sync(log);
    if (status == WAL_FULL) {
        report_end_of_slow(log, sync_us);
        log_space_wait(log);
        return;
    }
    if (status != WAL_OK) {
        report_failed(log, wal_error(log->wal));
        return;
    }
    log->durable = done;
    log->has_waited = false;
    log->removal.logged_bytes += done.bytes;
    report_durable(log, sync_us);
    log->durable.bytes = 0; // counted once
    record_queue_drop(&log->pending, records.bytes);
    plan_after_commit(log, sync_us);
    log_space_report(log);
}

static void seal(struct log_writer *log)
{
    begin_sync(log);
    enum wal_status status = wal_seal(log->wal);
    if (status == WAL_OK && clock_now_ms() >= log->renew_at_ms) {
        log->renew_at_ms = clock_now_ms() + WAL_RENEW_AFTER_MS;
        status = wal_renew_superblock(log->wal);
    }
    uint64_t sync_us = end_sync(log);
    if (status == WAL_FAILED) {
        report_failed(log, wal_error(log->wal));
        return;
    }
    if (status == WAL_FULL) {
        log->seal_at_ms = clock_now_ms() + WAL_SPACE_RETRY_MS;
    }
    report_end_of_slow(log, sync_us);
}

static void sync_written(struct log_writer *log)
{
    log->sync_at_ms = 0;
    begin_sync(log);
    enum wal_status status = wal_sync(log->wal);
    uint64_t sync_us = end_sync(log);
    if (status != WAL_OK) {
        report_failed(log, wal_error(log->wal));
        return;
    }
    report_end_of_slow(log, sync_us);
}

/* ---- compaction -------------------------------------------------------------------- */

static void set_base(struct log_writer *log, const struct wal_base *base)
{
    uint64_t segment_bytes = wal_segment_bytes(log->wal);
    uint64_t snapshot_bytes = wal_snapshot_bytes(log->wal);
    begin_sync(log);
    enum wal_status status = wal_set_base(log->wal, base);
    uint64_t sync_us = end_sync(log);
    if (status != WAL_OK) {
        report_failed(log, wal_error(log->wal));
        return;
    }
    log_space_begin_removal(log, segment_bytes - wal_segment_bytes(log->wal),
                            snapshot_bytes);
    report_end_of_slow(log, sync_us);
}

/* ---- removed files ----------------------------------------------------------------- */

static void check_files(struct log_writer *log)
{
    char name[FILES_NAME_BYTES] = "";
    bool has_vanished = wal_find_vanished(log->wal, name);
    log->check_at_ms = clock_now_ms() + WAL_FILES_CHECK_MS;
    if (strcmp(name, log->vanished) == 0) {
        return;
    }
    memcpy(log->vanished, name, sizeof name);
    struct wal_completion completion = {.kind = WAL_COMPLETION_VANISHED,
                                        .status = has_vanished ? WAL_AMNESIA : WAL_OK};
    memcpy(completion.message, name, sizeof name);
    mailbox_send(log->completions, &completion);
}

/* ---- reads ------------------------------------------------------------------------- */

static void serve_read(struct log_writer *log)
{
    const struct log_read *read = &log->reads[log->read_first];
    struct wal_completion completion = {.kind = WAL_COMPLETION_SLICE,
                                        .cookie = read->cookie};
    completion.status = wal_read(log->wal, read->first, read->last, read->max_entries,
                                 read->max_bytes, &completion.slice);
    if (completion.status != WAL_OK) {
        (void)snprintf(completion.message, sizeof completion.message, "%s",
                       wal_error(log->wal));
    }
    if (completion.status == WAL_BEFORE) {
        wal_find_compacted(log->wal, &completion.compacted_slot,
                           &completion.compacted_chain);
    } else if (completion.status != WAL_OK) {
        log_line(LOG_LEVEL_ERROR, "event=log_damaged text=\"%s\"", completion.message);
    }
    log->read_first = (log->read_first + 1) % LOG_THREAD_READS_MAX;
    log->read_count--;
    mailbox_send(log->completions, &completion);
}

static void queue_read(struct log_writer *log, const struct log_read *read)
{
    if (log->read_count == LOG_THREAD_READS_MAX) {
        serve_read(log);
    }
    log->reads[(log->read_first + log->read_count) % LOG_THREAD_READS_MAX] = *read;
    log->read_count++;
}

/* ---- the loop ---------------------------------------------------------------------- */

static void take_request(struct log_writer *log, struct log_request *request)
{
    switch (request->kind) {
    case LOG_APPEND:
        if (log->pending.bytes == 0) {
            log_pace_note_record(&log->pace, request->sent_ms);
        }
        record_queue_push(&log->pending, &request->record);
        break;
    case LOG_READ:
        queue_read(log, &request->read);
        break;
    case LOG_SET_BASE:
        set_base(log, &request->base);
        break;
    case LOG_SET_LIMIT:
        log_space_take_limit(log, &request->limit);
        break;
    case LOG_STOP:
        log->is_stopping = true;
        break;
    }
}

/*
 * Takes requests until the records fill a block. While a commit waits for a segment it takes all of
 * them: they may include reads. True: none is left, so the next one wakes the thread.
 */
static bool drain_engine(struct log_writer *log)
{
    size_t body_max = wal_block_body_max(&log->settings);
    for (int i = 0; i < DRAIN_MAX && (log->pending.bytes < body_max || log->is_waiting);
         i++) {
        struct log_request request;
        if (!mailbox_take(log->requests, &request)) {
            return true;
        }
        take_request(log, &request);
    }
    return false;
}

static void take_reply(struct log_writer *log, const struct helper_reply *reply)
{
    if (reply->kind == HELPER_REMOVE) {
        log_space_take_removed(log, &reply->removed);
    } else if (!log_space_take_prepared(log, &reply->prepared)) {
        report_failed(log, reply->prepared.message);
    }
}

static void drain_helper(struct log_writer *log)
{
    struct helper_reply reply;
    if (log->is_helper_busy && mailbox_take(log->replies, &reply)) {
        take_reply(log, &reply);
    }
}

static bool is_due(uint64_t at_ms)
{
    return at_ms > 0 && clock_now_ms() >= at_ms;
}

/* Does the most urgent work. Returns false if there was none. */
static bool do_next(struct log_writer *log)
{
    if (log->has_failed) {
        record_queue_drop(&log->pending, log->pending.bytes);
        if (log->read_count > 0) {
            serve_read(log);
            return true;
        }
        return false;
    }
    if (is_due(log->check_at_ms)) {
        check_files(log);
    }
    // Timers come first: under load there is always more to write and to read.
    if (is_due(log->sync_at_ms)) {
        sync_written(log);
        return true;
    }
    if (is_due(log->resume_at_ms)) {
        log_space_stop_waiting(log);
    }
    bool can_commit = log->pending.bytes > 0 && !log->is_waiting;
    bool must_seal = !can_commit && wal_wants_seal(log->wal) && is_due(log->seal_at_ms);
    if (can_commit) {
        commit(log);
    } else if (must_seal) {
        seal(log);
    }
    if (log->read_count > 0) {
        serve_read(log);
        return true;
    }
    return can_commit || must_seal;
}

/* The time until the next deadline; UINT64_MAX if there is none. */
static uint64_t idle_ms(const struct log_writer *log)
{
    const uint64_t times_ms[] = {
        log->sync_at_ms,
        log->resume_at_ms,
        log->check_at_ms,
        log->overdue_at_ms,
        wal_wants_seal(log->wal) ? log->seal_at_ms : 0,
        log->is_helper_busy ? 0 : log->retry_at_ms,
        log->is_helper_busy ? 0 : log->removal.resume_at_ms,
    };
    uint64_t next_ms = UINT64_MAX;
    for (size_t i = 0; i < sizeof times_ms / sizeof times_ms[0]; i++) {
        if (!log->has_failed && times_ms[i] > 0 && times_ms[i] < next_ms) {
            next_ms = times_ms[i];
        }
    }
    if (next_ms == UINT64_MAX) {
        return UINT64_MAX;
    }
    uint64_t now_ms = clock_now_ms();
    return minus(next_ms, now_ms);
}

/* Waits for the running job first: it uses the log's files, and may report a failed disk. */
static void stop_helper(struct log_writer *log)
{
    while (log->is_helper_busy) {
        struct helper_reply reply;
        mailbox_await(log->replies, &reply);
        take_reply(log, &reply);
    }
    mailbox_send(log->jobs, &(struct helper_job){.kind = HELPER_STOP});
}

/*
 * Makes everything durable and closes the log. The engine no longer receives completions,
 * so wal_thread_stop() returns a failure of these steps.
 */
static void finish(struct log_writer *log)
{
    bool had_failed = log->has_failed;
    if (wal_wants_seal(log->wal)) {
        seal(log);
    }
    if (!log->has_failed) {
        sync_written(log);
    }
    // If a segment is missing, the next start may need the space of an obsolete one (W9).
    while (wal_has_old_files(log->wal) && !wal_wants_segment(log->wal, &(uint64_t){})) {
        wal_remove_old_file(log->wal, WAL_WHOLE_FILE);
    }
    if (!log->has_failed && wal_record_end(log->wal) != WAL_OK) {
        report_failed(log, wal_error(log->wal));
    }
    if (log->has_failed && !had_failed) {
        log_line(LOG_LEVEL_ERROR, "event=disk_failed text=\"%s\"", wal_error(log->wal));
    }
    wal_close(&log->wal);
}

void *log_thread_run(void *context)
{
    thread_set_name("wal");
    struct log_writer *log = context;
    wal_use_helper(log->wal);
    syncs_observe(split_sync, log);
    log->renew_at_ms = clock_now_ms() + WAL_RENEW_AFTER_MS;
    log->check_at_ms = clock_now_ms() + WAL_FILES_CHECK_MS;
    log_space_report(log);
    if (!log->reported_has_space) {
        log->retry_at_ms = clock_now_ms() + WAL_SPACE_RETRY_MS;
    }
    while (true) {
        bool is_drained = drain_engine(log);
        drain_helper(log);
        log_space_request(log);
        if (do_next(log) || !is_drained) {
            continue;
        }
        if (log->is_stopping) {
            break; // records that still wait for a segment were never acknowledged
        }
        poll_set_wait(&log->input, idle_ms(log));
    }
    stop_helper(log);
    finish(log);
    record_queue_drop(&log->pending, log->pending.bytes);
    return nullptr;
}
