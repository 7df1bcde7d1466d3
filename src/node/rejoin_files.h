/*
 * rejoin_files.h - replaces the files of a removed member with those of its successor (Z14).
 *
 *   1  The successor runs in the subdirectory `rejoining`. The old files are not touched.
 *   2  Once it is admitted, the subdirectory is renamed to `rejoin-admitted`.
 *   3  The old files move to `rejoin-old`, which becomes `rejoin-dropped` if they are of the same
 *      cluster. `rejoin-admitted` is renamed to `rejoin-moving`.
 *   4  Its files move up, and it is removed.
 *   5  `rejoin-dropped` is deleted, and `rejoin-old` is renamed to before-rejoin-N.
 *
 * Each step is durable before the next begins. After a crash in step 1 the successor is discarded,
 * which is the loss of a learner's disk. After a later one, the next start goes on.
 *
 * Thread: main, while no engine exists. Functions that return an int return 0 or an errno.
 */
#ifndef CONSENS_NODE_REJOIN_FILES_H
#define CONSENS_NODE_REJOIN_FILES_H

#include "fs/files.h"

#include <consens/paxos.h>

#define REJOIN_SUCCESSOR_NAME "rejoining"

enum { REJOIN_PATH_BYTES = 4096 };

struct rejoin_path {
    char text[REJOIN_PATH_BYTES]; // "", which does not exist, if it is too long
};

struct rejoin_path rejoin_path_of(const char *directory, const char *name);

/* False: the superblock cannot be read. The id is none if the node never had a Config. */
bool rejoin_read_cluster_id(const struct files *files, struct paxos_id *out_id);

/* True if the directory has one of the subdirectories above. It need not be locked. */
bool rejoin_is_begun(const char *directory);

/* The remaining functions need the lock of `directory`; a shared one suffices for step 2. */

/* Step 1: makes the subdirectory. */
int rejoin_make_successor(const char *directory);
/* Step 2. ENOENT: the successor's Config has not reached its disk, and nothing was changed. */
int rejoin_commit(const char *directory);
/*
 * Steps 3 to 5, or discards the successor of step 1. `out_kept` names the directory with the old
 * files, or is "".
 */
int rejoin_finish(const char *directory, struct rejoin_path *out_kept);

#endif
