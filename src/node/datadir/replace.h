/*
 * replace.h - the one way to replace a node's files: stage, commit, settle (README.md).
 *
 * Thread: one at a time, while the log is closed. Functions that return an int return 0 or an
 * errno. All need the directory's lock.
 */
#ifndef CONSENS_NODE_DATADIR_REPLACE_H
#define CONSENS_NODE_DATADIR_REPLACE_H

#include "base/error.h"
#include "node/datadir/inspect.h"

enum datadir_fate { // of the old files
    FATE_DROP,      // they have never voted
    FATE_RECOVERY,  // they are kept as before-recovery-N
    FATE_REJOIN,    // as before-rejoin-N, unless the new files are of the same cluster
};

/* The directory must be settled. The caller fills the stage durably, and closes it. */
int datadir_stage(const struct files *files, struct files *out_stage);
/* After a failure, either the old files or the new ones are valid. */
int datadir_commit(const struct files *files, enum datadir_fate fate);
/* Discards a stage, or finishes a commit. `out_kept` is "" unless this call has kept old files. */
int datadir_settle(const struct files *files, struct datadir_name *out_kept);
/* The same if the cluster may be lost: it keeps the old files of every rejoin. */
int datadir_salvage(const struct files *files, struct datadir_name *out_kept);

struct datadir_change {
    enum datadir_fate fate;
    // Writes the new files. NULL: there are none.
    bool (*fill)(const struct files *stage, void *context, struct error *out_why);
    void *context;
    struct datadir_name kept; // the result of datadir_settle()
};

/* All three steps. A stage that fails is discarded at once, which frees its space. */
bool datadir_replace(const struct files *files,
                     struct datadir_change *change,
                     struct error *out_why);

#endif
