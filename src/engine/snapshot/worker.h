/*
 * worker.h - the snapshot worker, which does all I/O on the snapshots of a data directory. It
 * executes the engine's orders one at a time and reports the results as notices.
 *
 *   save the state    BEGIN, RECORDS ..., FINISH    -> WRITTEN ..., FINISHED
 *   receive a file    COPY ..., CHECK               -> WRITTEN ..., FINISHED
 *   save the history  HISTORY ..., KEEP_HISTORY     -> HISTORY ...
 *   send a file       READ                          -> BYTES
 *   look for damage   VERIFY ...                    -> VERIFIED ...
 *   free space        MEASURE                       -> SPACE
 *
 * At most one snapshot is written at a time; a new one replaces it. If writing fails, the worker
 * reports that once, removes the file and skips all further orders for it.
 *
 * The worker has no thread and no clock: thread.h runs it on a thread, the simulator calls it
 * directly.
 *
 * Thread: one owner at a time.
 */
#ifndef CONSENS_ENGINE_SNAPSHOT_WORKER_H
#define CONSENS_ENGINE_SNAPSHOT_WORKER_H

#include "engine/snapshot/history_file.h"
#include "engine/snapshot/reader.h"

enum { SNAPSHOT_RANGE_BYTES = 1024 * 1024 }; // of a file, read and copied at a time

enum snapshot_order_kind {
    ORDER_BEGIN = 1, // a file for the state after `slot`, of about `bytes`
    ORDER_RECORDS,   // `data`: the next complete records
    ORDER_FINISH,    // `head`: the fields that snapshot_writer_finish() expects
    ORDER_COPY,      // `data`: of a peer's snapshot of `slot`, from `offset` on. The file
                     // has `bytes`. Offset 0 begins it, and the others follow without gap
    ORDER_CHECK,     // the copy is complete: verify and rename it
    ORDER_ABANDON,   // remove the unfinished file, if any
    ORDER_DISCARD,   // remove the finished copy of `slot`, which is not needed
    ORDER_READ,      // up to `bytes` of the snapshot of `slot`, from `offset` on
    ORDER_MEASURE,   // the free space, and the files of the data directory. It first
                     // reserves space, also in the last snapshot, of `slot`
    ORDER_VERIFY,    // some chunks of the snapshot of `slot`, from chunk `offset` on
    ORDER_HISTORY,   // `history`, with the records in `data`: history_writer_add()
    ORDER_KEEP_HISTORY, // `data`: the slots for history_file_keep_only()
};

struct snapshot_order {
    uint32_t kind;
    cs_slot slot;
    uint64_t offset;
    uint64_t bytes;
    uint64_t cookie;        // returned in the notice
    uint64_t reserve_bytes; // MEASURE: for spares_reserve(), and for later files
    uint64_t reserve_bytes_max;
    struct snapshot_head head;
    struct history_part history;
    struct cs_view data; // valid during the call
    // READ: `head` has the snapshot's size, if the file may be longer (W9).
    // READ: makes the file a backup. NULL: it is sent as it is.
    state_record_editor edit;
};

enum snapshot_notice_kind {
    NOTICE_WRITTEN = 1, // the `bytes` of one RECORDS or COPY
    NOTICE_FINISHED,    // complete, durable and renamed; `head` is filled in
    NOTICE_ABORTED,     // no space, too many open files, or a damaged copy: `message`
    NOTICE_FAILED,      // a write or sync failed, which is fatal (W5): `message`
    NOTICE_BYTES, // `data` of `slot` from `offset` on, and the file's size in `bytes`.
                  // No data: the file cannot be read, or ends before `offset`
    NOTICE_SPACE, // `bytes`: free on the disk, and `usage`. UINT64_MAX: neither is known
    // `offset`: the next chunk, or 0 at the end. `bytes`: the number of damaged places. If one is
    // beyond repair, `message` describes it.
    NOTICE_VERIFIED,
    NOTICE_HISTORY, // the part is written. With a `message`: its file was given up
};

struct snapshot_usage { // sizes of the files in the data directory
    uint64_t log_bytes; // segments in use
    uint32_t log_count;
    uint64_t ready_bytes;    // preallocated segments, finished or not
    uint64_t snapshot_bytes; // finished or not, with spares and reserved space
    uint64_t base_bytes;     // the part of that in the file of the order's slot
    uint64_t other_bytes;    // of all other files on the volume
    uint64_t history_bytes;  // of the history's files
};

static inline uint64_t snapshot_usage_sum(const struct snapshot_usage *usage)
{
    return usage->log_bytes + usage->ready_bytes + usage->snapshot_bytes +
           usage->history_bytes;
}

struct snapshot_notice {
    uint32_t kind;
    cs_slot slot;
    uint64_t offset;
    uint64_t bytes;
    uint64_t cookie;
    struct snapshot_head head;
    struct snapshot_usage usage;
    struct cs_view data; // valid until the worker's next call
    char message[SNAPSHOT_ERROR_BYTES];
};

struct snapshot_worker;

/*
 * `newest_type` is the highest record type that the caller knows. `files` must outlive the worker.
 */
struct snapshot_worker *snapshot_worker_new(const struct files *files,
                                            uint32_t newest_type);
/* Removes an unfinished file. */
void snapshot_worker_destroy(struct snapshot_worker **worker);

/* Executes an order. Returns false if there is nothing to report. */
bool snapshot_worker_do(struct snapshot_worker *worker,
                        const struct snapshot_order *order,
                        struct snapshot_notice *out_notice);

#endif
