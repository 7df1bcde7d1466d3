/*
 * offline_replay.h - replays the whole log of a stopped node, for `consens recover` (M7).
 *
 * Undecided slots are applied too, because the lost nodes may have decided and acknowledged them.
 * The data directory is not modified, except that it is settled (node/datadir/README.md).
 *
 * Thread: main, without an engine.
 */
#ifndef CONSENS_NODE_START_OFFLINE_REPLAY_H
#define CONSENS_NODE_START_OFFLINE_REPLAY_H

#include "base/error.h"
#include "engine/kv/kv.h"
#include "engine/snapshot/head.h"
#include "engine/wal/small_files.h"

struct offline_replay {
    struct kv *kv;             // the caller destroys it
    struct snapshot_head head; // for a snapshot of `kv`
    struct paxos_ballot accepted;
    cs_slot length;            // of the log; exceeds head.slot only if it is damaged
    cs_slot decided;           // highest slot that this node knew to be decided
    uint64_t decided_revision; // revision after that slot
    uint32_t members;          // mask, in its Config
    bool is_learner;           // the node was a non-voting learner (M1)
    bool is_torn;              // the last block was partly written and is ignored
    struct error damage;       // why `kv` lacks the end of the log, or ""
    char halted[HALTED_BYTES]; // why the node halted, or ""
};

/*
 * Reads a data directory. Returns 0, or sets out_error and returns 65 (nothing is readable) or 73
 * (the directory is missing, empty or in use).
 */
int offline_replay_read(const char *directory,
                        struct offline_replay *out_replay,
                        struct error *out_error);

/* Like offline_replay_read(), for a directory that the caller has opened and locked. */
int offline_replay_read_locked(const struct files *files,
                               const char *directory,
                               struct offline_replay *out_replay,
                               struct error *out_error);

/* Like offline_replay_read(), for open files. The error message does not name the directory. */
int offline_replay_read_files(const struct files *files,
                              struct offline_replay *out_replay,
                              struct error *out_error);

#endif
