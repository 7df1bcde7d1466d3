/*
 * snapshot.h - opens a snapshot of etcd: a database (bolt.h) followed by its SHA-256.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCD_FILE_SNAPSHOT_H
#define CONSENS_ETCD_FILE_SNAPSHOT_H

#include "base/progress_bar.h"
#include "etcd/file/bolt.h"

/* True if the file has the magic of bbolt, in either meta page. */
bool etcd_snapshot_is_one(int descriptor);

/*
 * Opens the database of a file of this size, and verifies the hash if there is one. Without it, the
 * file is a bare database, whose data has no checksum. False: bolt->why has the cause.
 */
bool etcd_snapshot_open(struct bolt *bolt,
                        int descriptor,
                        uint64_t file_bytes,
                        struct progress_bar *progress,
                        bool *out_has_hash);

#endif
