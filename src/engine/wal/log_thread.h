/*
 * log_thread.h - the log thread, which owns the wal. thread.c starts it.
 *
 * Thread: log_thread_run() is the thread. Fill in the struct before you start it.
 */
#ifndef CONSENS_ENGINE_WAL_LOG_THREAD_H
#define CONSENS_ENGINE_WAL_LOG_THREAD_H

#include "engine/wal/messages.h"

#include "base/poll_set.h"

#include <stdatomic.h>

enum { LOG_THREAD_READS_MAX = 64 }; // if the queue is full, a read is served first

struct log_removal { // of obsolete files (W8)
    bool is_paced;   // false: a start found the files, and their size is unknown
    uint64_t bytes;  // that count against the log's limit until the last file is removed
    uint64_t logged_bytes; // committed since the removal began ...
    uint64_t freed_bytes;  // ... and freed, including a head start
    uint64_t resume_at_ms; // the end of the pause after a step
};

struct log_pace {
    uint64_t due_ms;  // the usual time of the last block's seal
    uint64_t sync_ms; // of that block; its seal takes about as long
    // Blocks in a row whose first record came during such a seal.
    uint32_t collision_count;
};

struct log_writer {
    struct wal *wal;
    struct mailbox *requests; // from the engine
    struct mailbox *completions;
    struct mailbox *jobs; // for the helper, one at a time
    struct mailbox *replies;
    struct poll_set input; // requests and replies
    struct wal_settings settings;
    uint32_t interval_ms;              // of durability interval
    _Atomic uint64_t *sync_started_us; // the engine reads it; 0: no sync is in flight
    uint64_t longest_sync_us;          // of the running operation

    struct wal_limit limit;
    struct log_removal removal;
    struct log_pace pace;
    char shortage[160]; // why the disk is too small for the limit, or ""

    struct record_queue pending;                 // records to commit
    struct log_read reads[LOG_THREAD_READS_MAX]; // a ring
    uint32_t read_first;
    uint32_t read_count;

    // Last reported to the engine.
    struct wal_commit durable; // the last commit; `bytes` only until reported
    bool reported_has_space;
    char reported_reason[512];       // why there is no free space
    char vanished[FILES_NAME_BYTES]; // name of a missing file, or ""

    // Deadlines; 0: none.
    uint64_t seal_at_ms;    // counts only while wal_wants_seal()
    uint64_t renew_at_ms;   // the first seal after this time also renews the superblock
    uint64_t sync_at_ms;    // durability interval: the next sync
    uint64_t retry_at_ms;   // the next request to the helper after it failed
    uint64_t resume_at_ms;  // the retry of the commit that waits for a segment
    uint64_t overdue_at_ms; // the report that the limit blocks a commit
    uint64_t check_at_ms;   // the next check for missing files

    bool is_helper_busy;
    bool is_waiting;    // a commit waits for a segment
    bool lacks_next;    // ... that is not ready, or is beyond the limit
    bool is_overdue;    // ... for too long, because of the limit
    bool has_waited;    // the next commit has waited: keep its segment beyond the limit
    bool is_compacting; // the engine waits until the old files are removed
    bool has_failed;
    bool is_stopping;
};

/* Notes the arrival of a block's first record. */
void log_pace_note_record(struct log_pace *pace, uint64_t sent_ms);
/* Notes the end of a commit, and returns the time of its seal (W1). */
uint64_t log_pace_plan_seal(struct log_pace *pace, uint64_t now_ms, uint64_t sync_ms);

/* `context` is a struct log_writer. After LOG_STOP it closes the wal. */
void *log_thread_run(void *context);

#endif
