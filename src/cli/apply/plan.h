/*
 * plan.h - the changes that make a prefix equal to the wanted keys, and their transactions.
 *
 * A node compares the keys, as for a rollback to a backup (rollback/pages.h). Unlike a rollback,
 * `apply` spares the temporary keys (key_list.h), and writes nothing if a permanent one has changed
 * since the listing.
 *
 * Functions that return an int return CLI_OK, or the exit code of a printed error.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_APPLY_PLAN_H
#define CONSENS_CLI_APPLY_PLAN_H

#include "cli/apply/key_list.h"
#include "cli/rollback/pages.h"

struct apply_plan {
    // The caller sets these, and opens the pages.
    struct undo_pages pages;
    struct key_list wanted; // the plan adds the keys that it spares
    struct key_list listed; // the prefix, without values
    bool is_from_directory;
    bool spares_invalid; // keys that cannot be files
    bool needs_values;   // the current ones, in `changes`

    struct cs_buffer changes;             // packed, with the skips
    size_t counts[UNDO_SKIP_CHANGED + 1]; // of the actions; the last: all skips
    size_t permanent_count;               // of the listed keys that are not spared
    size_t invalid_count;                 // of the deleted keys
};

int apply_plan_make(struct apply_plan *plan);
bool apply_plan_is_atomic(const struct apply_plan *plan);
/* Writes as few transactions as possible. `pages` counts them, also after an error. */
int apply_plan_write(struct apply_plan *plan);
void apply_plan_fini(struct apply_plan *plan);

/* CLI_CONFLICT if the two listings differ in a permanent key. */
int apply_plan_check_unchanged(const struct key_list *old,
                               const struct key_list *current);

#endif
