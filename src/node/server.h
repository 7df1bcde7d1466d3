/*
 * server.h - runs one node, for `consens server` and for the nodes of `consens dev`.
 *
 * Thread: main only, before any other is started.
 */
#ifndef CONSENS_NODE_SERVER_H
#define CONSENS_NODE_SERVER_H

#include "config/settings.h"

/* Serves until a signal or a failure. Logs errors to stderr, and returns the exit code. */
int server_run(const struct settings *settings, const char *version);

/* Loads the secret and certificates as a start would. Logs problems, and returns an exit code. */
int server_check_files(const struct settings *settings);

/* After server_run(): true if it returned 0 because the node is no longer a member. */
bool server_was_removed(void);

#endif
