/*
 * pages.h - goes through the pages of an undo (wire/undo.h). Some node that has the history plans
 * each page, and any node takes its transaction.
 *
 * Functions that return an int return CLI_OK, or the exit code of a printed error.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ROLLBACK_PAGES_H
#define CONSENS_CLI_ROLLBACK_PAGES_H

#include "cli/remote/canvass.h"
#include "cli/rollback/backup_part.h"
#include "cli/rollback/report.h"

struct undo_pages {
    // The caller sets these, and opens the canvass.
    const struct remote *remote; // the range, and the options that all requests share
    const char *fence;
    uint64_t revision;      // the option; 0: none
    struct undoing undoing; // without a state; the first page sets a missing as_of
    struct backup backup;   // its kv is NULL without one
    struct canvass canvass;
    uint64_t cluster;

    consens_client_t *planner;   // of the canvass; NULL: any node
    enum consens_code last_code; // of the latest request for a page
    struct undo_page totals; // of pages_preview(); has_more: too much for one transaction
    uint64_t txn_count;
    uint64_t first_written; // revisions
    uint64_t last_written;
};

/* Sets `totals`, and passes each page to the report, which may be NULL. */
int pages_preview(struct undo_pages *pages, struct rollback_report *report);
/* After that: writes the pages, and passes them to the report. */
int pages_write(struct undo_pages *pages, struct rollback_report *report);
/* The command's range. */
struct key_range pages_range(const struct undo_pages *pages);

#endif
