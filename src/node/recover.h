/*
 * recover.h - makes a stopped node a new cluster of one, for `consens recover --force` (Z10).
 *
 * A superblock with the new Config and a snapshot of the state replace its files, which are kept.
 *
 * Thread: any, while the log is closed.
 */
#ifndef CONSENS_NODE_RECOVER_H
#define CONSENS_NODE_RECOVER_H

#include "config/settings.h"
#include "node/survivor.h"

enum {
    REFOUND_PATH_BYTES =
        sizeof((struct settings *)0)->data_directory + (size_t)2 * FILES_NAME_BYTES
};

struct refound {
    const struct settings *settings;
    struct files files;
    char kept[REFOUND_PATH_BYTES]; // the old files, after refound_write()
};

/*
 * Locks and settles the directory, and reads the old log. Returns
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

/* Replaces the files, and raises the revision of survivor->kv. Returns 0, or 74 with a message. */
int refound_write(struct refound *refound,
                  const struct survivor *survivor,
                  struct error *out_error);

struct refound_chance {
    struct paxos_id incarnation; // both are random
    struct paxos_id cluster;
    uint64_t wall_us;
};

/* The same with time and chance passed in, for the simulator. */
int refound_write_with(struct refound *refound,
                       const struct survivor *survivor,
                       const struct refound_chance *chance,
                       struct error *out_error);

void refound_close(struct refound *refound);

#endif
