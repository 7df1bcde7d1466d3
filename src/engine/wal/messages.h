/*
 * messages.h - the messages between the engine, the log thread and the helper. Each arrow is a
 * mailbox. The receiver owns the record or the slice that a message points to.
 *
 *   engine  --- log_request ---->  log thread  --- helper_job ---->  helper
 *           <-- wal_completion --              <-- helper_reply ---
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_WAL_MESSAGES_H
#define CONSENS_ENGINE_WAL_MESSAGES_H

#include "engine/wal/mailbox.h"
#include "engine/wal/thread.h"

struct log_read {
    cs_slot first;
    cs_slot last;
    uint32_t max_entries;
    uint64_t max_bytes;
    uint64_t cookie;
};

struct log_request {
    enum { LOG_APPEND, LOG_READ, LOG_SET_BASE, LOG_SET_LIMIT, LOG_STOP } kind;
    uint64_t sent_ms; // of LOG_APPEND
    union {
        struct queued_record *record;
        struct log_read read;
        struct wal_base base;
        struct wal_limit limit;
    };
};

enum helper_job_kind { HELPER_PREPARE, HELPER_REMOVE, HELPER_STOP };

struct helper_job {
    enum helper_job_kind kind;
    // Of the wanted segment, or 0. REMOVE first tries to reuse an obsolete one for it.
    uint64_t number;
    struct wal_fill fill;
    struct wal_old_files old; // REMOVE: for wal_shrink_old_files()
    uint64_t step_bytes;
};

struct helper_prepared {
    uint64_t number;
    enum wal_status status;
    char message[WAL_ERROR_BYTES];
};

struct helper_removed {
    struct wal_old_files old;
    uint64_t freed_bytes;
    uint64_t took_us;
    bool has_more;
};

struct helper_reply {
    enum helper_job_kind kind;
    union {
        struct helper_prepared prepared;
        struct helper_removed removed;
    };
};

#endif
