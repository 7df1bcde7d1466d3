/*
 * nearby_data.h - finds data that a node was probably meant to serve: etcd's, and that of stopped
 * nodes near its own directory.
 *
 * A node that founds a cluster lists such directories in its file `founded-beside`, so that later
 * starts still know them. Each line is a path relative to the data directory; zeros may follow.
 *
 * Thread: any. All functions wait for the disk.
 */
#ifndef CONSENS_NODE_START_NEARBY_DATA_H
#define CONSENS_NODE_START_NEARBY_DATA_H

#include "base/fs/files.h"
#include "config/settings.h"
#include "protocol/wire/member_info.h"

#define NEARBY_DATA_NAME "founded-beside"

enum {
    NEARBY_DATA_MAX = 7,          // a whole cluster; further ones are not reported
    NEARBY_DATA_PATH_BYTES = 544, // ../../ and two names
};

struct nearby_directory {
    char path[NEARBY_DATA_PATH_BYTES]; // relative to the node's own data directory
    bool is_etcd;
    struct paxos_id
        cluster_id; // none: etcd's, not yet formed after a restore, or unreadable
};

struct nearby_data {
    uint32_t count;
    struct nearby_directory items[NEARBY_DATA_MAX];
};

/* True for the folder `member` of a data-dir. */
bool nearby_data_is_member(const char *directory);
/* True for etcd's data directory, its folder `member`, the folders in that, and its --wal-dir. */
bool nearby_data_is_etcd(const char *directory);

/* True if a node has formatted the directory. */
bool nearby_data_is_node(const char *directory);

/* True if the directory, or one in it, has present or earlier files of a node. */
bool nearby_data_has_node(const char *directory);
/* The directory of `consens server` that is also etcd's, or NULL. */
const char *nearby_data_find_etcd(const struct settings *settings);

/*
 * Searches around the data directory, which must exist. Directories in use are left out, and so is
 * that of a single node to which no client has ever written.
 */
void nearby_data_find(const struct settings *settings, struct nearby_data *out);

/* True if the neighbor is still there, and no process uses it. */
bool nearby_data_is_unused(const struct settings *settings,
                           const struct nearby_directory *neighbor);

/* Replaces the file durably, or removes it if the list is empty. Returns 0 or an errno. */
int nearby_data_store(const struct files *files, const struct nearby_data *nearby);
/* The stored neighbors that still hold data. */
void nearby_data_load(const struct settings *settings, struct nearby_data *out);
/* False once the operator has deleted the file. */
bool nearby_data_are_stored(const struct settings *settings);

#endif
