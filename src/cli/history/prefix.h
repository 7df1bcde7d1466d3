/*
 * prefix.h - `consens history --prefix`: one line for each revision, and the commands that go back.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_HISTORY_PREFIX_H
#define CONSENS_CLI_HISTORY_PREFIX_H

#include "cli/history/walk.h"

/* After walk_choose_node(). Returns the exit code. */
int history_print_prefix(struct history_walk *walk);

#endif
