/*
 * nearby_data.h - recognizes data that a node was probably meant to serve: etcd's, or that of a
 * node in another layout.
 *
 * Thread: any. All functions wait for the disk.
 */
#ifndef CONSENS_NODE_START_NEARBY_DATA_H
#define CONSENS_NODE_START_NEARBY_DATA_H

#include "base/error.h"
#include "config/settings.h"

/* True if both paths exist, and lead to one file or directory. */
bool nearby_data_is_same(const char *left, const char *right);

/* True for the folder `member` of a data-dir, whatever its name. */
bool nearby_data_is_member(const char *directory);
/* True for etcd's data directory, its folder `member`, the folders in that, and its --wal-dir. */
bool nearby_data_is_etcd(const char *directory);

/* True if a node has formatted the directory. */
bool nearby_data_is_node(const char *directory);

/*
 * For a node without data of its own: true if its directory is directly inside or above one with
 * the data of a node or of etcd (C11). `out_why` then names that one, and the ways on.
 */
bool nearby_data_find(const struct settings *settings, struct error *out_why);

/* The directory of `consens server` that is also etcd's, or NULL. */
const char *nearby_data_find_etcd(const struct settings *settings);

#endif
