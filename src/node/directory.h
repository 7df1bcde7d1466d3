/*
 * directory.h - opens a data directory by its path, settled (datadir/README.md), with the messages
 * and exit codes of all commands.
 *
 * Thread: any, while the log is closed.
 */
#ifndef CONSENS_NODE_DIRECTORY_H
#define CONSENS_NODE_DIRECTORY_H

#include "datadir/replace.h"
#include "node/engine.h"

/* Creates it if it is missing, and locks it. After a failure `out` is closed. */
enum engine_exit
directory_open(struct files *out, const char *path, struct error *out_error);
/*
 * For a caller that then only reads. It does nothing while the node's files are all in place, as
 * beside a stage, in which a node may be running.
 */
enum engine_exit directory_settle(const char *path, struct error *out_error);

/* Returns ENGINE_EXIT_DISK_FAILED with a message. */
enum engine_exit
directory_fail(const char *path, const char *why, struct error *out_error);
/* The same, or ENGINE_EXIT_OK for the errno 0. */
enum engine_exit directory_check(const char *path, int error, struct error *out_error);

#endif
