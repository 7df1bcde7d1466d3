/*
 * refound.h - makes a stopped node a new cluster of one, for `consens recover --force` (Z10).
 *
 * The data directory itself stays, because it may be a mount point. These steps follow, each
 * durable before the next:
 *   1  The subdirectory `recovering` is created. No node starts while it exists.
 *   2  The node's files move into it, the superblock last.
 *   3  A superblock with the new Config and a snapshot of the state are written.
 *   4  The subdirectory is renamed to before-recovery-N.
 * After an interruption the same calls finish step 2 and repeat the rest.
 *
 * Thread: any, while the log is closed.
 */
#ifndef CONSENS_NODE_REFOUND_H
#define CONSENS_NODE_REFOUND_H

#include "config/settings.h"
#include "node/survivor.h"

#define REFOUND_KEPT_FORMAT "before-recovery-%u"

enum { REFOUND_GENERATION = 1 }; // of the new cluster's first Config

enum {
    REFOUND_PATH_BYTES =
        sizeof((struct settings *)0)->data_directory + (size_t)2 * FILES_NAME_BYTES
};

struct refound {
    const struct settings *settings;
    struct files files;
    bool is_begun;                 // step 2 is done
    char kept[REFOUND_PATH_BYTES]; // the old files, after refound_write()
};

/*
 * Locks the directory and reads the old log. Changes nothing, unless it resumes a recovery. Returns
 * 0 or an exit code, like survivor_read(). Call refound_close() in any case.
 */
int refound_open(struct refound *out_refound,
                 const struct settings *settings,
                 struct survivor *out_survivor,
                 struct error *out_error);

/* The same for a directory that the caller has locked, and has put into `refound` with settings. */
int refound_read(struct refound *refound,
                 struct survivor *out_survivor,
                 struct error *out_error);

/* Takes the steps, and raises the revision of survivor->kv. Returns 0, or 74 with a message. */
int refound_write(struct refound *refound,
                  const struct survivor *survivor,
                  struct error *out_error);

void refound_close(struct refound *refound);

#endif
