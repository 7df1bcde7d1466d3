/*
 * directory.h - opens a data directory by its path, settled (node/datadir/README.md), with the
 * messages and exit codes of all commands.
 *
 * Thread: any, while the log is closed.
 */
#ifndef CONSENS_NODE_START_DIRECTORY_H
#define CONSENS_NODE_START_DIRECTORY_H

#include "node/datadir/replace.h"
#include "node/run/engine.h"

/* A random id, for an incarnation or a cluster. */
struct paxos_id directory_draw_id(void);

/*
 * Creates DATA of DATA/NAME, but not its parents, so that a mistyped path is an error. If DATA
 * cannot be created, files_open_directory() reports the reason.
 */
enum engine_exit directory_make_parent(const struct settings *settings,
                                       struct error *out_error);
enum directory_user {
    FOR_NODE,
    FOR_RESCUE, // recover and restore, for which old files may be the last copy
};

/* Creates the directory if it is missing, and locks it. After a failure `out` is closed. */
enum engine_exit directory_open(struct files *out,
                                const char *path,
                                enum directory_user user,
                                struct error *out_error);
/*
 * For a caller that then only reads. It does nothing while the node's files are all in place, as
 * beside a stage, in which a node may be running.
 */
enum engine_exit
directory_settle(const char *path, enum directory_user user, struct error *out_error);

enum engine_exit directory_replace(const struct files *files,
                                   const char *path,
                                   struct datadir_change *change,
                                   struct error *out_error);
/* Tells the operator that this subdirectory has the files of an earlier cluster. */
void directory_log_kept(const char *path, const struct datadir_name *kept);
/* Replaces the files by nothing, and drops them. */
enum engine_exit
directory_drop(const struct files *files, const char *path, struct error *out_error);

/* ENGINE_EXIT_OK for the errno 0, and otherwise ENGINE_EXIT_DISK_FAILED with a message. */
enum engine_exit directory_check(const char *path, int error, struct error *out_error);

#endif
