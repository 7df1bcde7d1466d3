/*
 * audit.h - the audit log. Every node logs a write when it applies it, so a restart repeats the
 * lines that a crash has lost (U30). The node that receives a request logs any other outcome.
 *
 *   event=audit user=ops address=::1 operation=token_rm key="web" result=deleted entry=9.0
 *   event=audit user=web address=- operation=put key="a" result=created revision=7 entry=9.1
 *   event=audit user=ops address=::1 operation=leader key="n2" result=ordered entry=10.0
 *   event=key_removed key="web/lock" reason=expired revision=8
 *   event=keys_deleted user=web address=::1 deleted=1200 revision=8 clear="web/b/"
 *   event=refused user=web address=::1 operation=get key="db/password" result=forbidden
 *   event=refusals_not_logged count=1520
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_AUDIT_H
#define CONSENS_ENGINE_SERVICE_ACCESS_AUDIT_H

#include "engine/service/access/audit_text.h"
#include "engine/service/service.h"
#include "protocol/api/txn.h"

enum {
    AUDIT_PERIOD_MS = 1000,
    AUDIT_PERIOD_REFUSALS = 10, // logged for strangers, and as many for users
    AUDIT_PERIOD_DELETIONS = 10,
    AUDIT_MANY_KEYS = 10,      // their deletion is logged even without a range
    AUDIT_REMOVED_KEYS = 1000, // of one revision, that get a line each
    AUDIT_READERS = 16,        // of backups, remembered so that not every part is logged
    AUDIT_READER_MS = 60 * 1000,
};

struct audit_entry { // of a request that has no result yet
    uint32_t operation;
    size_t caller_bytes; // of its head, before the operation
    size_t bytes;
    char lines[]; // separated by newlines; each lacks only the result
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
    const struct replica *replica;
    const struct service_settings *settings;
    const struct service_callbacks *callbacks;
    struct audit_period period;
    uint64_t readers[AUDIT_READERS]; // digests of their lines
    uint32_t next_reader;
    uint64_t removal_revision;
    uint64_t removal_count; // in that revision
    // Scratch
    struct cs_buffer entry;
    struct cs_buffer tail;
    struct cs_buffer line;
    struct branches_storage *storage;
};

struct audit_subject {
    const struct user *user; // NULL: none
    const struct request *request;
    const struct branches *branches; // their keys are logged; NULL: `key` is
    struct cs_view key;
};

void audit_fini(struct audit *audit);

bool audit_covers(const struct audit *audit, uint32_t operation);
/* True if the request's lines could be lost because of other writes, so it must be refused. */
bool audit_is_behind(const struct audit *audit, const struct audit_subject *subject);
/* The caller frees the entry. NULL: a part of a backup whose reader was just logged. */
struct audit_entry *audit_begin(struct audit *audit, const struct audit_subject *subject);
/* Logs an outcome that audit_command() has not. */
void audit_finish(struct audit *audit,
                  const struct audit_entry *begun,
                  const struct response *response);

/* The operation that names an order in the log (U31). It points into `begun`. */
struct operation audit_describe_order(const struct audit_entry *begun);
bool audit_is_order(const struct operation *operation);
/* Logs an order that has no entry (U32). Returns the argument for audit_awaits_line(). */
uint64_t audit_order(struct audit *audit, const struct audit_entry *begun);
/* True while that line is unwritten, unless stderr is stalled. */
bool audit_awaits_line(const struct audit *audit, uint64_t line_count);
/* Once an order is recorded. The next parts of a backup then need no line for a while. */
void audit_note_reader(struct audit *audit, const struct audit_entry *begun);

/*
 * Logs a command that has just been applied, if it is covered and has succeeded. `begun` is the
 * entry of its request, if that is pending here. True: it is logged, and needs no audit_finish().
 */
bool audit_command(struct audit *audit,
                   const struct command *command,
                   const struct response *response,
                   const struct audit_entry *begun);
/* For a key that has expired, or has been deleted with its owner or lease. */
void audit_removal(struct audit *audit, const struct kv_change *change);

/* For a write that has deleted keys. True: it gets a line, so call audit_deletion(). */
bool audit_admit_deletion(struct audit *audit,
                          const struct write_effect *effect,
                          uint64_t now_ms);
void audit_deletion(struct audit *audit,
                    struct cs_view user,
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

#endif
