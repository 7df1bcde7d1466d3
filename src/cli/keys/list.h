/*
 * list.h - `consens export` for other commands.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_KEYS_LIST_H
#define CONSENS_CLI_KEYS_LIST_H

#include "cli/remote/remote.h"

#include <stdio.h>

/* Returns CLI_OK, or the exit code of a printed error. The caller checks the file for errors. */
int list_export(struct remote *remote, FILE *file);

#endif
