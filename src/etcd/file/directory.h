/*
 * directory.h - opens the data directory of a stopped etcd: locks its database, scans its WAL, and
 * finds its members. It changes no file.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCD_FILE_DIRECTORY_H
#define CONSENS_ETCD_FILE_DIRECTORY_H

#include "etcd/file/members.h"

enum { ETCD_PATH_BYTES = 2048 };

enum etcd_opening {
    ETCD_OPENED,
    ETCD_INACCESSIBLE, // etcd runs, or this user cannot read the files
    ETCD_INCOMPLETE,   // they are damaged, or may lack acknowledged writes
};

struct etcd_directory { // starts zeroed, but for the two paths
    char snap_path[ETCD_PATH_BYTES];
    char wal_path[ETCD_PATH_BYTES];
    char database_path[2 * ETCD_PATH_BYTES];
    struct bolt bolt; // etcd cannot start while its descriptor is open
    struct raft_log log;
    struct etcd_members members;
    uint64_t fingerprint;
};

bool etcd_directory_has_segments(const char *wal_path);

/* Any result but ETCD_OPENED has a message. Call etcd_directory_close() in either case. */
enum etcd_opening etcd_directory_open(struct etcd_directory *directory,
                                      struct error *out_error);

/* False if the database or a segment was written, replaced, added or removed meanwhile. */
bool etcd_directory_is_unchanged(const struct etcd_directory *directory);

void etcd_directory_close(struct etcd_directory *directory);

#endif
