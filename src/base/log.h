/*
 * log.h - one line per event on stderr: `event=NAME key=value ...`.
 *
 * Levels: error (an operator must act), warn, info (role changes, start, stop), debug. Per-request
 * events are debug. Stored values are never logged.
 *
 * In a server a dedicated thread writes the lines (log_start_writer), so that no other thread
 * blocks on stderr. If stderr blocks, up to LOG_QUEUE_BYTES are queued and further lines are
 * dropped; their count is logged later. Without that thread the caller writes each line itself.
 *
 * Audit lines wait in queues of their own, and are written at every level. The secret of a token is
 * masked in every line, and in all others so are passwords and every run of 64 hexadecimal digits
 * (masking.h).
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_LOG_H
#define CONSENS_BASE_LOG_H

#include <stddef.h>
#include <stdint.h>

enum log_level : uint32_t {
    LOG_LEVEL_ERROR,
    LOG_LEVEL_WARN,
    LOG_LEVEL_INFO,
    LOG_LEVEL_DEBUG
};

enum {
    LOG_LINE_BYTES = 4096, // longer lines are truncated: the size of an atomic pipe write
    LOG_QUEUE_BYTES = 64 * 1024,          // about 400 lines
    LOG_QUEUE_RESERVED_BYTES = 16 * 1024, // reserved for errors and log_message()
    LOG_BEHIND_BYTES = 4 * 1024 * 1024,   // of a share: the node admits no more requests
    LOG_AUDIT_BYTES = 32 * 1024 * 1024,   // of a share: further lines are lost
    LOG_STALL_MS = 1000, // stderr counts as stalled if one write takes this long
    LOG_FLUSH_MS = 1000,
};

enum log_share { // the queues take turns, so writes barely delay administration
    LOG_SHARE_ADMINISTRATION,
    LOG_SHARE_WRITES,
    LOG_SHARE_EVENTS, // ordinary lines of the level info
    LOG_AUDIT_SHARES = LOG_SHARE_EVENTS,
};

struct audit_line {
    enum log_share share;
    uint64_t slot; // that is being applied, or the next one
    bool
        is_admitted; // this node has admitted its request, while the share was not behind
    const char *text; // begins with event=
};

struct audit_backlog {
    uint64_t first_slot; // no unwritten line has a lower one; 0: all are written
    uint64_t lost_count; // since the process began
    bool is_stalled;
    struct {
        uint64_t bytes;
        uint64_t queued_count; // lines, since the process began
        uint64_t written_count;
    } shares[LOG_AUDIT_SHARES];
};

/* Lines above this level are dropped. Default: info. */
void log_set_level(enum log_level level);

/* Adds the node's name ("n1") to each line, truncated to 31 characters. */
void log_set_name(const char *name);

struct log_term {
    const char *term; // NULL ends a list
    const char *meaning;
};

/* A warning, an error or a message that has such terms gets `key="for TERM, use MEANING"`. */
void log_set_glossary(const char *key, const struct log_term *terms);
/* True if the term begins within the first `bytes` of the string, and ends a word there. */
bool log_has_term(const char *text, size_t bytes, const char *term);

/* `rewrite` edits each plain message before masking, and returns its length. It must not log. */
void log_set_rewriter(size_t (*rewrite)(char text[LOG_LINE_BYTES]));

/*
 * If stderr is systemd's journal, each line begins with its syslog priority from now on. Call it
 * before any thread starts, and again after redirecting stderr.
 */
void log_detect_journal(void);

/*
 * Starts the writer thread, once per process. Returns 0 or the error of pthread_create(). Call
 * log_flush() before the process exits.
 */
int log_start_writer(void);

/* Waits until all lines are written, but at most LOG_FLUSH_MS. */
void log_flush(void);

/* `format` begins with event=... and has no newline. */
void log_line(enum log_level level, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/*
 * Like log_line(), but async-signal-safe: it bypasses the lock, the queue and the masking, and
 * blocks as long as stderr does.
 */
void log_error_in_handler(const char *text);

/*
 * Queues a line of the audit log. An admitted one may exceed LOG_AUDIT_BYTES unless stderr is
 * stalled. If a write fails, the lines stay queued, as if stderr were stalled.
 */
void log_audit(const struct audit_line *audited);
struct audit_backlog log_audit_backlog(void);
/* The unwritten audit lines up to this slot; it may count a few later ones. */
uint64_t log_count_unwritten(uint64_t slot);
/* Counts and reports audit lines that were lost with an earlier process. */
void log_count_lost(uint64_t count);

/*
 * Prints a plain message without timestamp and level, such as a startup error. It may quote
 * untrusted text: unsafe bytes (escape.h) other than newlines and tabs become '?'. The level
 * is only its priority in the journal.
 */
void log_text(enum log_level level, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
// NOLINTNEXTLINE(readability-identifier-naming): it is used as a function
#define log_message(...) log_text(LOG_LEVEL_ERROR, __VA_ARGS__)

#endif
