/*
 * audit.h - the lines of the audit log. They have names and keys, never values or credentials.
 *
 *   event=audit user=ops address=::1 operation=token_rm key="web" result=deleted
 *   event=audit user=web address=::1 operation=txn put="web/a" result=ok branch=then revision=7
 *   event=keys_deleted user=web address=::1 deleted=1200 revision=8 clear="web/b/"
 *   event=refused user=web address=::1 operation=get key="db/password" result=forbidden
 *   event=refusals_not_logged count=1520
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_AUDIT_H
#define CONSENS_ENGINE_SERVICE_ACCESS_AUDIT_H

#include "engine/service/service.h"
#include "protocol/api/txn.h"

enum {
    AUDIT_PERIOD_MS = 1000,
    AUDIT_PERIOD_REFUSALS = 10, // logged for strangers, and as many for users
    AUDIT_PERIOD_DELETIONS = 10,
    AUDIT_MANY_KEYS = 10,  // their deletion is logged even without a range
    AUDIT_KEY_BYTES = 256, // the rest of a key is cut
    AUDIT_READERS = 16,    // of backups, remembered so that not every part is logged
    AUDIT_READER_MS = 60 * 1000,
};

struct audit_entry { // of a request that has no result yet
    enum log_share share;
    size_t head_bytes; // before the steps of a transaction; 0: it is none
    size_t bytes;
    char lines[]; // each ends with a newline, and lacks only the result
};

struct audit_period {
    uint64_t end_ms; // 0: none has begun
    uint32_t stranger_lines;
    uint32_t user_lines;
    uint32_t deletion_lines;
    uint64_t largest_count; // keys of a logged deletion, to within a factor of two
    uint64_t skipped_refusals;
    uint64_t skipped_deletions;
};

struct audit {
    const struct service_callbacks *callbacks;
    struct audit_period period;
    uint64_t readers[AUDIT_READERS]; // digests of their lines
    uint32_t next_reader;
    struct cs_buffer line; // scratch
};

struct audit_subject {
    const struct user *user; // NULL: none
    const struct request *request;
    const struct branches *branches; // their keys are logged; NULL: `key` is
    struct cs_view key;
};

void audit_fini(struct audit *audit);

/* True if the request's lines could be lost because of other writes, so it must be refused. */
bool audit_is_behind(const struct audit *audit, const struct request *request);
/* The caller frees the entry. NULL: a part of a backup whose reader was just logged. */
struct audit_entry *
audit_begin(struct audit *audit, const struct audit_subject *subject, uint64_t now_ms);
/* Does nothing if `begun` is NULL. */
void audit_finish(struct audit *audit,
                  const struct audit_entry *begun,
                  const struct response *response);

/* For a write that has deleted keys. True: it gets a line, so call audit_deletion(). */
bool audit_admit_deletion(struct audit *audit,
                          const struct write_effect *effect,
                          uint64_t now_ms);
void audit_deletion(struct audit *audit,
                    const struct user *user,
                    const struct caller *caller,
                    const struct response *response);

void audit_refusal(struct audit *audit,
                   const struct audit_subject *subject,
                   enum cs_status result,
                   uint64_t now_ms);
/* Logs the number of skipped lines once their period has ended. */
void audit_flush(struct audit *audit, uint64_t now_ms);

/* Logs a line that begins with event=, and frees it. */
void audit_log_event(const struct service_callbacks *callbacks, struct cs_buffer *line);
/* Appends " name=number". */
void audit_add_number(struct cs_buffer *out, const char *name, uint64_t number);
/* Appends the key in double quotes, escaped, and cut after AUDIT_KEY_BYTES. */
void audit_quote(struct cs_buffer *out, struct cs_view key);

#endif
