/*
 * list.h - loads a backup, for the commands that take --from.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_KEYS_LIST_H
#define CONSENS_CLI_KEYS_LIST_H

#include "node/start/backup.h"

/* Returns CLI_OK, or the exit code of a printed error. Call backup_fini() in any case. */
int list_load_backup(const char *command, const char *path, struct backup *out_backup);

#endif
