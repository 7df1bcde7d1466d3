/*
 * report.h - the output of `rollback`, `undo` and `apply`: a line for each key, and the totals.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ROLLBACK_REPORT_H
#define CONSENS_CLI_ROLLBACK_REPORT_H

#include "cli/remote/remote.h"
#include "protocol/wire/undo.h"

struct rollback_options { // also of `undo`; those of `apply` begin with them
    bool is_confirmed;
    bool shows_values;
};

static inline const struct rollback_options *
rollback_options_of(const struct remote *remote)
{
    return remote->own;
}

// clang-format off
#define ROLLBACK_OPTIONS                                                                 \
    {"yes", nullptr, REMOTE_OWN(struct rollback_options, is_confirmed),                \
     .help = "write the changes instead of showing them"},                               \
    {"values", nullptr, REMOTE_OWN(struct rollback_options, shows_values),             \
     .help = "show the values, even in a pipe or a CI log"}
// clang-format on

struct rollback_report {
    const struct remote *remote;
    bool shows_values; // otherwise it prints nothing that depends on a value
    bool lists_writes; // otherwise only the skipped keys
    // Zero at first:
    unsigned long long counts[UNDO_SKIP_CHANGED + 1]; // the last: all skips
    size_t shown_bytes[UNDO_SKIP_CHANGED];
    uint64_t unshown_count; // values whose lines were left out
};

/* Counts the keys, and prints them. */
void rollback_report_page(struct rollback_report *report, const struct undo_page *page);
/* The keys so far that are created, updated or deleted. */
uint64_t rollback_report_writes(const struct rollback_report *report);
/* `revision` is that of the last transaction, or 0. */
void rollback_report_totals(const struct rollback_report *report,
                            uint64_t revision,
                            uint64_t as_of);

#endif
