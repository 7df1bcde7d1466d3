/*
 * inspect.h - the contents of a data directory. README.md explains the names.
 *
 * Thread: any, while the log is closed. Functions that return an int return 0 or an errno.
 */
#ifndef CONSENS_NODE_DATADIR_INSPECT_H
#define CONSENS_NODE_DATADIR_INSPECT_H

#include "engine/wal/superblock.h"
#include "engine/wal/wal.h"

#define AUDIT_NAME "audited" // node/start/audit_file.h
#define TIMES_NAME "times"   // node/start/times_file.h

enum datadir_part {
    PART_STAGE,
    PART_COMMITTED,
    PART_MOVING,
    PART_OLD,
    PART_DROPPED,
    PART_RECOVERING, // these three are only read, in old directories
    PART_ASIDE,
    PART_RESTORING,
    PARTS_UNSETTLED, // those above
    PART_MARK_DROP = PARTS_UNSETTLED,
    PART_MARK_RECOVERY,
    PART_SUPERBLOCK,
    PARTS,
};

extern const char *const DATADIR_NAMES[PARTS];

enum datadir_kept { KEPT_RECOVERY, KEPT_REJOIN, KEPT_KINDS };

struct datadir_name {
    char text[FILES_NAME_BYTES];
};

/* "" for the number 0. */
struct datadir_name datadir_kept_name(enum datadir_kept kind, uint32_t number);

struct datadir_listing {
    bool has[PARTS];
    bool has_node_file;
    uint32_t kept[KEPT_KINDS]; // the highest number of each; 0: none
};

int datadir_list(const struct files *files, struct datadir_listing *out);
bool datadir_is_settled(const struct datadir_listing *listing);
/* The last subdirectory of old files that a recovery has kept, or else a rejoin, or "". */
struct datadir_name datadir_find_kept(const struct files *files);

/* True if a node creates files of this name. */
bool datadir_is_node_file(const char *name);

/* False: there is none that can be read. */
bool datadir_read_superblock(const struct files *files, struct superblock *out);
/* Like wal_inspect(), which needs no settings of the node. */
enum wal_status datadir_open_log(struct wal **out_wal,
                                 const struct files *files,
                                 struct wal_recovery *out);

enum datadir_usage {
    USAGE_UNKNOWN,
    USAGE_STARTED, // it has been part of a cluster
    USAGE_NONE,    // it has not; and no cluster can start with it unless it runs again
};

/* Fills in `out`, unless the superblock has START or is unreadable. */
enum datadir_usage datadir_find_usage(const struct files *files,
                                      struct wal_recovery *out);

#endif
