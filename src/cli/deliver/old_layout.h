/*
 * old_layout.h - converts a directory that `sync` wrote up to release 0.10.0:
 *
 *   NAME -> .NAME.consens/v7
 *   .NAME.consens/lock, reload   as in target_dir.h
 *                 v7             a version, with the permissions of DIR
 *                 v7.manifest    the sorted digests (tree.h) of its entries
 *                 v7.origin      its last 4 bytes: the mode that --mode gave v7, or 0
 *
 * The current version gets the layout of target_dir.h in place, and then takes the name of the
 * link. It thus keeps its permissions, its readers and its watchers. Every step leaves all files
 * readable, unless the file system cannot exchange two names. The next call completes an
 * interrupted one.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_DELIVER_OLD_LAYOUT_H
#define CONSENS_CLI_DELIVER_OLD_LAYOUT_H

#include "cli/deliver/version.h"

/* Does nothing if there is no old layout. Returns 0 or an errno; EWOULDBLOCK: it is in use. */
int old_layout_convert(const char *path, const struct tree *tree, mode_t file_mode);

#endif
