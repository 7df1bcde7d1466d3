/*
 * history_file.h - the file `history-N`, which carries the history (engine/kv/history/history.h)
 * across a restart. It has the changes up to the snapshot of slot N; the log's replay adds the
 * later ones (V4).
 *
 * The file is a head and a series of blocks, the newest first, so that any beginning is of use.
 * Each begins at a multiple of 4 KiB. Fields are little endian, and have 8 bytes.
 *
 *   head   "cshist01"; the cluster's id (2); N; chain(N) (2); the snapshot's revision; digest
 *   block  floor; bytes of the records; their digest; digest; records
 *          (engine/kv/history/history_pack.h)
 *
 * `digest` is XXH3 of the fields before it, seeded with the previous `digest`. `floor` is the
 * revision of the change before the block's first. A block without records ends the file.
 *
 * A block is valid if the head matches the snapshot, and all digests up to its own do. Nothing is
 * synced: a file that is lost or torn only shortens the history.
 *
 * Thread: any, one at a time. In a node, the engine thread loads and the main thread saves.
 */
#ifndef CONSENS_NODE_START_HISTORY_FILE_H
#define CONSENS_NODE_START_HISTORY_FILE_H

#include "base/fs/files.h"
#include "engine/kv/kv.h"
#include "engine/replica/replica.h"

#include <consens/paxos.h>

struct history_anchor { // the snapshot at which the saved history ends
    struct paxos_id cluster_id;
    cs_slot slot;
    struct paxos_digest chain;
    uint64_t revision;
};

struct history_saving {
    struct history_anchor anchor;
    uint64_t reserve_bytes; // of the disk, which stay free
    uint64_t until_ms;      // no write begins later (clock_now_ms())
    size_t block_bytes; // a block ends with the record that reaches this size; 0: 1 MiB
};

struct history_file {
    uint64_t bytes;               // written or loaded; 0: none
    uint64_t floor;               // the history has all changes after this revision
    struct files_message problem; // why older changes are left out; "": none is
};

/*
 * Writes as many of the newest changes as fit. It keeps a file that exists, because that has all of
 * them: history_file_load() has accepted it. After an error no file is left.
 */
struct history_file history_file_save(const struct files *files,
                                      const struct history *history,
                                      const struct history_saving *saving);

/*
 * Fills the empty history of `kv`, which is the state of the anchor. Without a state, pass NULL.
 * Skips changes that would exceed `bytes_max`. Removes every file that has no use or is damaged.
 */
struct history_file history_file_load(const struct files *files,
                                      struct kv *kv,
                                      const struct history_anchor *anchor,
                                      uint64_t bytes_max);

/* ---- at a start and at a stop ---- */

/* The snapshot that the replica has loaded, or else the one that its next start will load. */
struct history_anchor history_file_anchor(const struct replica *replica);

/* Call it between replica_load(), if there is a snapshot, and the log's replay. */
void history_file_load_at_start(const struct files *files, struct replica *replica);

/*
 * Call it once the log's thread has stopped. False: the disk hangs, and a thread still uses
 * `files` and `replica`. They must then stay as they are until the process exits.
 */
bool history_file_save_at_stop(const struct files *files,
                               const struct replica *replica,
                               uint64_t stop_began_ms);

#endif
