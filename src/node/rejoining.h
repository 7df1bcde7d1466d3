/*
 * rejoining.h - server/rejoin (Z14): a node whose directory was removed from its cluster runs on an
 * empty subdirectory until it is admitted, and then restarts within its process on those files.
 *
 * Thread: main between two runs; the engine thread during a run.
 */
#ifndef CONSENS_NODE_REJOINING_H
#define CONSENS_NODE_REJOINING_H

#include "fs/files.h"
#include "node/engine.h"

#include <consens/paxos.h>

enum rejoining_stage {
    REJOINING_NONE = 0,
    REJOINING_WANTED,   // the next run applies
    REJOINING_APPLYING, // the node runs on the subdirectory
    REJOINING_ADMITTED,
};

struct rejoining { // starts as zero, and lasts as long as the process
    enum rejoining_stage stage;
    bool has_taken_part; // so a removal is meant for this process, which then exits
    // From REJOINING_APPLYING on:
    struct paxos_id former;   // the cluster of the old files
    struct files old_files;   // read-only: `consens recover` may read them meanwhile
    struct settings settings; // of the run on the subdirectory
};

/* Before each run: finishes what a crash has interrupted, and takes the next step. */
enum engine_exit rejoining_prepare(struct rejoining *rejoining,
                                   const struct settings *settings,
                                   struct error *out_error);
/* The settings for that run. */
const struct settings *rejoining_choose(struct rejoining *rejoining,
                                        const struct settings *settings);
void rejoining_fini(struct rejoining *rejoining);

/* These take the settings of a run. */

bool rejoining_is_applying(const struct settings *settings);
/* The node has found that it is no member. True: its next run applies, so it must not exit. */
bool rejoining_begin(const struct settings *settings);
/* After each turn: ends the run with ENGINE_EXIT_AGAIN if a step is due. */
void rejoining_watch(struct engine *engine, uint64_t now_ms);

#endif
