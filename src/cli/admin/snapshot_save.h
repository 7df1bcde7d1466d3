/*
 * snapshot_save.h - `consens snapshot save`, with its parsed options.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_SNAPSHOT_SAVE_H
#define CONSENS_CLI_ADMIN_SNAPSHOT_SAVE_H

#include "cli/remote/remote.h"

struct save_options { // NULL: not given
    const char *keep;
    const char *keep_days;
    const char *keep_hours;
    const char *then;
    bool keeps_nonempty;
    bool leaves_space;
};

/* Returns the exit code. */
int cli_save_snapshot(const struct remote *given, const struct save_options *options);

#endif
