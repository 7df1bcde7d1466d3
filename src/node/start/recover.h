/*
 * recover.h - makes a stopped node a new cluster of one, for `consens recover --force`,
 * `consens bootstrap --from-node` and force-new-cluster (Z10).
 *
 * A superblock with the new Config and a snapshot of the state replace its files, which are kept.
 *
 * Thread: any, while the log is closed.
 */
#ifndef CONSENS_NODE_START_RECOVER_H
#define CONSENS_NODE_START_RECOVER_H

#include "config/settings.h"
#include "node/datadir/inspect.h"
#include "node/start/offline_replay.h"
#include "protocol/wire/bootstrap.h"

struct recover_chance {
    struct paxos_id incarnation; // both are random
    struct paxos_id cluster;
    uint64_t wall_us;
};

struct recover_job {
    const struct settings *settings;
    const struct files *files; // locked and settled
    struct offline_replay *replay;
    struct recover_chance chance;
    const struct bootstrap_order *order; // or NULL
    bool renames;             // the settings' name is meant to replace the directory's
    uint64_t jump;            // of the revision, after recover_read()
    struct datadir_name kept; // the old files, after recover_write()
};

struct recover_chance recover_draw_chance(void);
/* Reads the old log into the survivor, and chooses the jump. Returns 0 or an exit code. */
int recover_read(struct recover_job *job, struct error *out_error);
/* Replaces the files, and raises the survivor's revision. Returns 0, or 74 with a message. */
int recover_write(struct recover_job *job, struct error *out_error);

#endif
