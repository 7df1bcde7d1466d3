/*
 * at.h - the option --at: resolves a time to a revision, once for a command.
 *
 * Both functions return CLI_OK, or the exit code of a printed error.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_AT_H
#define CONSENS_CLI_REMOTE_AT_H

#include "cli/remote/remote.h"

/*
 * Asks the nodes in turn, with a read of the command's key or prefix, and reports the time and the
 * revision on stderr. remote_connect() then prefers the node that could read that revision.
 */
int at_resolve(struct remote *remote, const char *text, uint64_t *out_revision);
/* If --at is given, resolves it and sets --revision. */
int at_apply(struct remote *remote);

#endif
