/*
 * recover_newest.h - `consens recover --newest`: names the newest of several survivors (M7).
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_RECOVER_NEWEST_H
#define CONSENS_CLI_ADMIN_RECOVER_NEWEST_H

#include "cli/admin/recover_position.h"
#include "cli/options.h"

/* Returns the newest of one or more, or NULL if their positions do not decide. Says why. */
const struct log_position *
recover_choose(const struct log_position *all, size_t count, struct error *out_why);

/* Compares one or more reports or backups, and prints the result. Returns an exit code. */
int recover_print_newest(const struct cli_arguments *files,
                         bool is_json,
                         struct error *out_error);

#endif
