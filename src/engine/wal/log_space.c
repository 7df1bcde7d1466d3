#include "engine/wal/log_space.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "base/log.h"

#include <stdio.h>

enum {
    MEBIBYTE = 1024 * 1024,
    REMOVAL_STEP_BYTES = MEBIBYTE, // blocks a disk with online discard for about 1 ms
    REMOVAL_PER_LOG_BYTE = 2,      // so that the log does not outgrow the removal
};

/* ---- reports ----------------------------------------------------------------------- */

/* Why the limit leaves the log no space, or "". */
static const char *limit_error(const struct log_writer *log)
{
    if (log->shortage[0] == '\0' && log->is_overdue) {
        return "the log has used its share of the disk and is waiting for a snapshot";
    }
    return log->shortage;
}

void log_space_report(struct log_writer *log)
{
    // A shortage explains the log's failures too, and each change of the text is logged.
    bool is_limited = wal_has_space(log->wal) || log->shortage[0] != '\0';
    const char *reason = is_limited ? limit_error(log) : wal_space_error(log->wal);
    bool has_space = wal_has_space(log->wal) && reason[0] == '\0';
    if (has_space == log->reported_has_space &&
        strcmp(reason, log->reported_reason) == 0) {
        return;
    }
    log->reported_has_space = has_space;
    (void)snprintf(log->reported_reason, sizeof log->reported_reason, "%s", reason);
    struct wal_completion completion = {.kind = WAL_COMPLETION_SPACE,
                                        .status = has_space ? WAL_OK : WAL_FULL,
                                        .has_space = has_space};
    memcpy(completion.message, log->reported_reason, sizeof log->reported_reason);
    mailbox_send(log->completions, &completion);
}

/* ---- obsolete files ---------------------------------------------------------------- */

/* True if the log, `old_bytes` of obsolete files and one more segment total at most `bytes_max`. */
static bool
fits_with(const struct log_writer *log, uint64_t old_bytes, uint64_t bytes_max)
{
    return old_bytes <= bytes_max &&
           wal_fits_segments(log->wal, 1, bytes_max - old_bytes);
}

/* The limit for all segments. */
static uint64_t find_owned_bytes(const struct log_writer *log)
{
    return larger(log->limit.owned_bytes,
                  log->has_waited ? log->limit.waiting_bytes : log->limit.bytes);
}

/* True if the next segment needs the space of the obsolete files (S10). */
static bool needs_old_space(const struct log_writer *log)
{
    return wal_has_old_files(log->wal) &&
           !fits_with(log, log->removal.bytes, find_owned_bytes(log));
}

static void report_compacted(struct log_writer *log)
{
    struct wal_completion completion = {.kind = WAL_COMPLETION_COMPACTED,
                                        .first_slot = wal_first_slot(log->wal)};
    log->is_compacting = false;
    wal_find_compacted(log->wal, &completion.compacted_slot, &completion.compacted_chain);
    mailbox_send(log->completions, &completion);
}

/*
 * The next snapshot may begin after the report, and needs the space of the previous one. So the
 * report waits for the removal, unless the log's share can hold that snapshot too. Only half of the
 * share counts: beyond that, the obsolete segments would make another snapshot due (S10).
 */
void log_space_begin_removal(struct log_writer *log,
                             uint64_t segment_bytes,
                             uint64_t snapshot_bytes)
{
    struct log_removal *removal = &log->removal;
    if (!removal->is_paced) {
        // The log may first grow by one segment.
        *removal = (struct log_removal){.is_paced = true,
                                        .freed_bytes = REMOVAL_PER_LOG_BYTE *
                                                       log->settings.segment_bytes};
    }
    removal->bytes += segment_bytes;
    log->is_compacting = true;
    if (fits_with(log, removal->bytes + snapshot_bytes, log->limit.bytes / 2)) {
        removal->bytes += snapshot_bytes;
        report_compacted(log);
    }
}

/* The number of bytes to free now; 0 during the pause between two steps. */
static uint64_t find_step_bytes(const struct log_writer *log)
{
    const struct log_removal *removal = &log->removal;
    if (!removal->is_paced || needs_old_space(log) || !wal_has_space(log->wal)) {
        return WAL_WHOLE_FILE;
    }
    uint64_t due_bytes = REMOVAL_PER_LOG_BYTE * removal->logged_bytes;
    if (due_bytes > removal->freed_bytes + REMOVAL_STEP_BYTES) {
        return (due_bytes - removal->freed_bytes) / REMOVAL_STEP_BYTES *
               REMOVAL_STEP_BYTES;
    }
    return clock_now_ms() >= removal->resume_at_ms ? REMOVAL_STEP_BYTES : 0;
}

/* A segment that is still wanted could not be created, so an obsolete one takes its place (W9). */
static void request_removal(struct log_writer *log)
{
    if (log->is_helper_busy || log->has_failed || log->is_stopping ||
        !wal_has_old_files(log->wal)) {
        return;
    }
    uint64_t number = 0;
    bool reuses = wal_wants_segment(log->wal, &number) &&
                  wal_fits_segments(log->wal, 1, find_owned_bytes(log));
    const struct helper_job job = {.kind = HELPER_REMOVE,
                                   .number = reuses ? number : 0,
                                   .old = wal_old_files_of(log->wal),
                                   .step_bytes = find_step_bytes(log)};
    if (job.step_bytes > 0) {
        log->is_helper_busy = true;
        mailbox_send(log->jobs, &job);
    }
}

static void end_removal(struct log_writer *log)
{
    log->removal = (struct log_removal){};
    if (log->is_compacting && !log->has_failed) {
        report_compacted(log);
    }
}

/* The pause is longer than the step, so that commits have the disk most of the time. */
void log_space_take_removed(struct log_writer *log, const struct helper_removed *removed)
{
    log->is_helper_busy = false;
    log->removal.freed_bytes += removed->freed_bytes;
    log->removal.resume_at_ms = clock_now_ms() + removed->took_us / 1000 + 2;
    if (!removed->has_more) {
        wal_note_removed(log->wal, removed->old);
    }
    if (!wal_has_old_files(log->wal)) {
        end_removal(log);
    }
}

/* ---- segments ---------------------------------------------------------------------- */

/* While there is no space, a timer retries the commit: a ready segment may have failed to open. */
void log_space_wait(struct log_writer *log)
{
    log->is_waiting = true;
    log->has_waited = true;
    log->lacks_next = !wal_has_next_segment(log->wal);
    if (log->retry_at_ms > 0 && wal_is_in_last_segment(log->wal)) {
        wal_set_full(log->wal, true); // the helper could not create one
    }
    if (!wal_has_space(log->wal)) {
        log->resume_at_ms = clock_now_ms() + WAL_SPACE_RETRY_MS;
    }
    log_space_report(log);
}

void log_space_stop_waiting(struct log_writer *log)
{
    log->is_waiting = false;
    log->resume_at_ms = 0;
}

/* Passes the limit to the log, and ends the wait of a commit that may now begin its segment. */
static void apply_limit(struct log_writer *log)
{
    const struct wal_limit *limit = &log->limit;
    wal_set_limit(log->wal, log->has_waited ? limit->waiting_bytes : limit->bytes,
                  limit->ready_count);
    if (log->lacks_next && wal_has_next_segment(log->wal)) {
        log->lacks_next = log->is_overdue = false;
        log->overdue_at_ms = 0;
        log_space_stop_waiting(log);
    }
}

void log_space_take_limit(struct log_writer *log, const struct wal_limit *limit)
{
    if (limit->snapshot_bytes == 0) {
        log->shortage[0] = '\0';
    } else if (log->shortage[0] == '\0') { // once: each new text is logged
        (void)snprintf(log->shortage, sizeof log->shortage,
                       "each file of the log needs %llu MiB of free disk space, and the "
                       "next snapshot %llu MiB",
                       (unsigned long long)log->settings.segment_bytes / MEBIBYTE,
                       (unsigned long long)limit->snapshot_bytes / MEBIBYTE + 1);
    }
    log->limit = *limit;
    log_space_report(log);
}

/* A commit that the limit blocks for too long makes the node count as full. */
static void time_wait(struct log_writer *log)
{
    uint64_t now_ms = clock_now_ms();
    if (log->lacks_next && !log->is_overdue && log->overdue_at_ms == 0) {
        log->overdue_at_ms = now_ms + WAL_LIMIT_GRACE_MS;
    } else if (log->overdue_at_ms > 0 && now_ms >= log->overdue_at_ms) {
        log->overdue_at_ms = 0;
        log->is_overdue = true;
    }
}

/* True if the limit allows another segment. Removes preallocated ones that exceed it (S10). */
static bool enforce_limit(struct log_writer *log)
{
    uint64_t owned_bytes = find_owned_bytes(log);
    while (!log->has_waited &&
           wal_trim_ready(log->wal, owned_bytes, log->limit.ready_max)) {
        // One file at a time.
    }
    bool fits = wal_fits_segments(log->wal, 1, owned_bytes);
    if (!fits) { // an earlier failure to create a segment no longer matters
        log->retry_at_ms = 0;
        wal_set_full(log->wal, false);
    }
    if (wal_segment_bytes(log->wal) + log->settings.segment_bytes >
        log->limit.waiting_bytes) {
        time_wait(log);
    } else {
        log->overdue_at_ms = 0;
    }
    log_space_report(log);
    return fits && !needs_old_space(log);
}

static void request_segment(struct log_writer *log)
{
    uint64_t number = 0;
    if (log->is_helper_busy || log->has_failed || !enforce_limit(log) ||
        (log->retry_at_ms > 0 && clock_now_ms() < log->retry_at_ms)) {
        return;
    }
    if (!wal_wants_segment(log->wal, &number) &&
        !wal_wants_early_segment(log->wal, log->limit.early_count)) {
        log->retry_at_ms = 0; // the turn of an early segment may end before its retry
        return;
    }
    const struct helper_job job = {.kind = HELPER_PREPARE,
                                   .number = number,
                                   .fill = wal_choose_fill(log->wal)};
    log->is_helper_busy = true;
    mailbox_send(log->jobs, &job);
}

void log_space_request(struct log_writer *log)
{
    apply_limit(log);
    request_segment(log);
    request_removal(log);
}

bool log_space_take_prepared(struct log_writer *log,
                             const struct helper_prepared *prepared)
{
    log->is_helper_busy = false;
    if (prepared->status == WAL_OK) {
        wal_adopt_segment(log->wal, prepared->number);
        log->retry_at_ms = 0;
    } else if (prepared->status == WAL_FULL || prepared->status == WAL_UNUSABLE) {
        if (prepared->status == WAL_UNUSABLE && log->retry_at_ms == 0) {
            log_line(LOG_LEVEL_WARN, "event=segment_not_prepared text=\"%s\"",
                     prepared->message);
        }
        wal_set_space_error(log->wal, prepared->message);
        // Reports a full disk immediately, other causes only if a commit is already waiting.
        // The limit that allowed this segment may have ended with the commit's wait.
        if (wal_is_in_last_segment(log->wal) &&
            wal_fits_segments(log->wal, 1, find_owned_bytes(log)) &&
            (prepared->status == WAL_FULL || log->is_waiting)) {
            wal_set_full(log->wal, true);
        }
        log->retry_at_ms = clock_now_ms() + WAL_SPACE_RETRY_MS;
    } else {
        return false;
    }
    log_space_report(log);
    return true;
}
