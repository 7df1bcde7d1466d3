/*
 * hints.h - prints the commands that undo or resume a change, ready to be pasted into a shell.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ROLLBACK_HINTS_H
#define CONSENS_CLI_ROLLBACK_HINTS_H

#include "cli/remote/remote.h"

/* These print to stderr, with the cluster and the keys of `remote`, but no token or password. */
void hints_print_undo(const struct remote *remote, uint64_t revision);
void hints_print_resume(const struct remote *remote,
                        const char *directory,
                        const char *fence);
/* Tells a terminal whether, and how, a successful `clear` can be undone. */
void hints_explain_clear(const struct remote *remote,
                         consens_client_t *client,
                         const struct consens_answer *cleared);

/* Lists the first key of the command's range at this revision; 0 is the current one. */
consens_future_t *hints_try_revision(const struct remote *remote,
                                     consens_client_t *client,
                                     uint64_t revision);

#endif
