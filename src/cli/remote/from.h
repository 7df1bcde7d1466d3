/*
 * from.h - the option --from with a directory: chooses one of the cluster's backups in it.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_REMOTE_FROM_H
#define CONSENS_CLI_REMOTE_FROM_H

#include "cli/remote/remote.h"

/*
 * If --from is a directory, replaces it, --at and --revision by the newest intact backup that is
 * later than neither, and names that on stderr. Returns the exit code.
 */
int from_apply(struct remote *remote);

#endif
