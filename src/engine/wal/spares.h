/*
 * spares.h - the space that a node owns for its snapshots (W9).
 *
 * A node keeps two files of its reserve's size. Each is a snapshot with space reserved after its
 * end, or a spare, which reads as zeros. While the volume has room, every snapshot is a new file.
 * Otherwise it overwrites a spare, and the snapshot that it replaces becomes the next spare.
 *
 * A spare is named like an unfinished snapshot of a slot that no log reaches. There are no spares
 * if files->reserve is NULL.
 *
 * Thread: the snapshot worker; spares_keep() also the log's helper.
 */
#ifndef CONSENS_ENGINE_WAL_SPARES_H
#define CONSENS_ENGINE_WAL_SPARES_H

#include "engine/wal/snapshot_files.h"

bool spares_has_slot(cs_slot slot); // true for the slot in a spare's name

/*
 * Opens the file `name` for a snapshot of about `bytes`: a new one, with `reserve_bytes` of space
 * if they are free, or else a spare; with 0 always a new one. Returns a handle or a negated errno.
 */
int spares_open(const struct files *files,
                const char *name,
                uint64_t bytes,
                uint64_t reserve_bytes);

/*
 * Turns an obsolete or unfinished snapshot into a spare if the node lacks one. Returns false if the
 * caller must remove the file instead. It takes as long as writing the file did.
 */
bool spares_keep(const struct files *files, const char *name);

/*
 * Grows the snapshot of `base_slot` (0: none) and the spares to `bytes` of space, and creates
 * missing spares, as far as the volume has room. Spares of more than `bytes_max` are cut.
 */
void spares_reserve(const struct files *files,
                    cs_slot base_slot,
                    uint64_t bytes,
                    uint64_t bytes_max);

/* True if a file owns so much more than `bytes_max` (0: no limit) that it should be cut. */
bool spares_is_excess(uint64_t owned_bytes, uint64_t bytes_max);

/*
 * Frees the space of a finished snapshot beyond `bytes_max`, unless its content needs more.
 * `content_bytes` must come from the file's own header. Call spares_reserve() afterwards.
 */
void spares_cut_snapshot(const struct files *files,
                         const char *name,
                         uint64_t content_bytes,
                         uint64_t bytes_max);

/* Frees the spares' space for other files of this node. */
void spares_remove(const struct files *files);

/* The larger of a file's size and its space on the disk, or a negated errno. */
int64_t spares_measure(const struct files *files, const char *name);

#endif
