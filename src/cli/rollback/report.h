/*
 * report.h - the output of `rollback` and `undo`: a line for each key, and the totals.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ROLLBACK_REPORT_H
#define CONSENS_CLI_ROLLBACK_REPORT_H

#include "cli/remote/remote.h"
#include "protocol/wire/undo.h"

struct rollback_report { // zero at first, except for `remote`
    const struct remote *remote;
    unsigned long long counts[UNDO_SKIP_CHANGED + 1]; // the last: all skips
    size_t shown_bytes[UNDO_SKIP_CHANGED];
    uint64_t unshown_count; // values whose lines were left out
};

/* Counts the keys, and prints them. With --yes it prints only the skipped keys. */
void rollback_report_page(struct rollback_report *report, const struct undo_page *page);
/* `revision` is that of the last transaction, or 0. */
void rollback_report_totals(const struct rollback_report *report,
                            uint64_t revision,
                            uint64_t as_of);

#endif
