/*
 * pages.h - goes through the pages of an undo (protocol/wire/undo.h). Some node that has the
 * history plans each page, and any node takes its transaction.
 *
 * Functions that return an int return CLI_OK, or the exit code of a printed error.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ROLLBACK_PAGES_H
#define CONSENS_CLI_ROLLBACK_PAGES_H

#include "cli/remote/cluster_query.h"
#include "cli/rollback/backup_part.h"
#include "cli/rollback/report.h"

struct undo_pages {
    const struct remote *remote; // the range, and the options that all requests share
    const char *fence;
    // The caller sets these.
    uint64_t revision;      // the option; 0: none
    struct undoing undoing; // without a state; the first page sets a missing as_of
    struct backup backup;   // its kv is NULL without one
    bool has_state;
    struct backup_items state; // the wanted keys, in place of a backup
    struct cluster_query query;
    uint64_t cluster;

    consens_client_t *planner;   // of the query; NULL: any node
    enum consens_code last_code; // of the latest request
    // The sum of undo_pages_preview(). With has_more it exceeds one transaction, and lacks changes.
    struct undo_page whole;
    struct cs_buffer changes;
    size_t change_bytes;
    uint32_t change_count;
    bool has_object; // of Kubernetes
    uint64_t txn_count;
    uint64_t first_written; // revisions
    uint64_t last_written;
};

/*
 * Checks the options, and connects. Fills `remote` with those of `given` that all requests share.
 * Call undo_pages_fini() in any case.
 */
int undo_pages_open(struct undo_pages *pages,
                    struct remote *remote,
                    const struct remote *given,
                    char **prefix);

typedef void undo_pages_visitor(void *context, const struct undo_page *page);

/* Sets `whole`, and passes each page to `visit`, which may be NULL. */
int undo_pages_preview(struct undo_pages *pages,
                       undo_pages_visitor *visit,
                       void *context);
/* After that: writes the pages, and passes them to the report. */
int undo_pages_write(struct undo_pages *pages, struct rollback_report *report);

enum { UNDO_PAGES_OUTDATED = -100 }; // beside exit codes

/* Or write one page: makes its transaction, to which the caller may add conditions. */
consens_request_t *undo_pages_make_txn(const struct undo_page *page);
/* Sends and destroys it. With `may_repeat`, a failed condition is UNDO_PAGES_OUTDATED. */
int undo_pages_send(struct undo_pages *pages, consens_request_t *txn, bool may_repeat);

/* Prints the command that takes the written transactions back, if there is one. */
void undo_pages_print_way_back(const struct undo_pages *pages);
void undo_pages_fini(struct undo_pages *pages);
/* The command's range. */
struct key_range undo_pages_range(const struct undo_pages *pages);

#endif
