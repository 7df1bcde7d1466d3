/*
 * report.h - the messages of `sync` and `env`: failures with their back-off, and skipped keys.
 * A blocked stderr loses messages, so that it delays neither signals nor changes.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_REPORT_H
#define CONSENS_CLI_DELIVER_REPORT_H

#include "base/bytes.h"
#include "base/error.h"

enum { REPORT_REPEAT_MS = 60 * 1000 }; // between two equal messages

/* Prints "consens COMMAND: TEXT". */
void report_line(const char *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

struct retry { // of one kind of work. Times are of clock_now_ms().
    const char *command;
    uint64_t pause_max_ms;
    uint64_t due_ms;   // the next attempt begins no earlier
    uint64_t pause_ms; // after the last failure; 0: the last attempt succeeded
    // Private:
    uint64_t reported_ms;
    uint64_t reported_digest;
};

/* Doubles the pause. Reports the failure, but the same text only once a minute. */
void retry_fail(struct retry *retry, const struct error *failure);
/* The input has changed: the next attempt is due now, and its failure is reported. */
void retry_hasten(struct retry *retry);
/* Ends the back-off. Reports `recovery`, unless it is NULL, if the last attempt had failed. */
void retry_reset(struct retry *retry, const char *recovery);

struct skipped { // the keys of one revision that cannot be delivered
    const char *command;
    const char *prefix;
    bool is_allowed; // --skip-invalid
    size_t count;
    // Private:
    struct cs_buffer lines;
    uint64_t digest; // of all keys and reasons
    uint64_t reported_digest;
};

void skipped_begin(struct skipped *skipped);
/* `name` is the key without the prefix. */
void skipped_add(struct skipped *skipped, struct cs_view name, const char *reason);
/* Prints the list, unless it equals the last one. False: the other keys must not be delivered
 * either, because the program would get an incomplete configuration. */
bool skipped_report(struct skipped *skipped, struct error *out_error);
void skipped_fini(struct skipped *skipped);

#endif
