/*
 * thread.h - runs the log on its own thread: the engine sends records and receives completions.
 *
 * The log thread writes all queued records as one block with one sync (group commit) and sends one
 * completion for them. A helper thread preallocates segments and removes obsolete files. messages.h
 * lists the messages between the threads.
 *
 * Thread: wal_thread_* by the engine only.
 */
#ifndef CONSENS_ENGINE_WAL_THREAD_H
#define CONSENS_ENGINE_WAL_THREAD_H

#include "engine/wal/queued.h"
#include "engine/wal/wal.h"

struct wal_thread;

enum {
    WAL_SLOW_US = 100 * 1000,         // a sync that takes longer is reported as slow
    WAL_SEAL_AFTER_MS = 20,           // so that a busy log's next block saves the seal
    WAL_SPACE_RETRY_MS = 1000,        // between attempts to create a segment
    WAL_QUOTA_RETRY_MS = 60 * 1000,   // ... after it has exceeded a quota
    WAL_RENEW_AFTER_MS = 3600 * 1000, // so that daily backups differ in their superblock
    WAL_LIMIT_GRACE_MS = 2000,        // how long a commit waits for compaction
    WAL_FILES_CHECK_MS = 1000,        // between checks for removed files
};

enum wal_completion_kind {
    // All records up to `token` are durable; or a slow sync without records has ended.
    WAL_COMPLETION_DURABLE = 1,
    WAL_COMPLETION_SLICE, // the result of wal_thread_read()
    // has_space, or the reason for the lack of space, has changed. Initially there is space.
    WAL_COMPLETION_SPACE,
    WAL_COMPLETION_SLOW, // a sync has taken 100 ms; repeated every 100 ms
    // The file named in `message` was removed. WAL_OK: all files are back.
    WAL_COMPLETION_VANISHED,
    WAL_COMPLETION_COMPACTED, // wal_thread_set_base() has finished
    WAL_COMPLETION_FAILED,    // the log has failed; nothing more becomes durable
};

struct wal_completion {
    uint32_t kind;
    uint64_t token;
    uint64_t block;
    uint64_t bytes; // written since the last DURABLE
    uint64_t sync_us;
    uint64_t cookie;
    cs_slot compacted_slot; // COMPACTED, and SLICE with WAL_BEFORE: wal_find_compacted()
    struct paxos_digest compacted_chain;
    cs_slot first_slot; // COMPACTED: wal_first_slot()
    bool has_space;
    enum wal_status status; // of SLICE, SPACE, VANISHED and FAILED
    struct wal_slice slice; // the receiver frees it: wal_slice_fini()
    char message[512];      // if `status` is not WAL_OK
};

/*
 * Starts both threads, which take ownership of the opened wal. Returns NULL if out of files or
 * threads; the caller then keeps the wal.
 */
struct wal_thread *wal_thread_start(struct wal **wal,
                                    const struct files *files,
                                    const struct wal_settings *settings,
                                    uint32_t interval_ms);
/* For poll_set_add_signal(). After a signal, receive all completions: only the first signals. */
int wal_thread_descriptor(const struct wal_thread *thread);
/*
 * Queues a record of at most wal_block_body_max() bytes. Never blocks. The queue needs
 * no limit: the core stops proposing when the disk lags (A7).
 */
void wal_thread_append(struct wal_thread *thread, struct queued_record **record);
/* Requests a slice (wal_read()). The completion carries the same cookie. */
void wal_thread_read(struct wal_thread *thread,
                     cs_slot first,
                     cs_slot last,
                     uint32_t max_entries,
                     uint64_t max_bytes,
                     uint64_t cookie);
/*
 * Compacts the log up to a snapshot (wal_set_base()), whose slot must be durable on this node.
 * Reports that as soon as the obsolete files leave enough space for the next snapshot.
 */
void wal_thread_set_base(struct wal_thread *thread, const struct wal_base *base);
/*
 * Keeps the log within its share of the disk; there is no limit before the first call. At the limit
 * commits wait, which is reported as a lack of space only after WAL_LIMIT_GRACE_MS.
 */
void wal_thread_set_limit(struct wal_thread *thread, const struct wal_limit *limit);
/*
 * True if wal_thread_receive() would report a slow sync. No signal announces this, because
 * the log thread is blocked on the disk: call this in every turn.
 */
bool wal_thread_is_slow(const struct wal_thread *thread);
/* Returns false if no completion is pending. */
bool wal_thread_receive(struct wal_thread *thread, struct wal_completion *out_completion);
/* Writes and syncs the queued records and stops both threads. WAL_FAILED: the log has failed. */
enum wal_status wal_thread_stop(struct wal_thread **thread);

#endif
