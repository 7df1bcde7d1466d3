/*
 * nearby_data.h - recognizes data that a node was probably meant to serve: etcd's, or that of a
 * node in another layout.
 *
 * Thread: any. All functions wait for the disk.
 */
#ifndef CONSENS_NODE_START_NEARBY_DATA_H
#define CONSENS_NODE_START_NEARBY_DATA_H

#include "config/settings.h"

/* True if both paths exist, and lead to one file or directory. */
bool nearby_data_is_same(const char *left, const char *right);

/* True for the folder `member` of a data-dir. */
bool nearby_data_is_member(const char *directory);
/* True for etcd's data directory, its folder `member`, the folders in that, and its --wal-dir. */
bool nearby_data_is_etcd(const char *directory);

/* True if a node has formatted the directory. */
bool nearby_data_is_node(const char *directory);

/* True if the directory, or one in it, has present or earlier files of a node. */
bool nearby_data_has_node(const char *directory);
/* True if only a directory in it has such files. */
bool nearby_data_is_around_node(const char *directory);

/* The directory of `consens server` that is also etcd's, or NULL. */
const char *nearby_data_find_etcd(const struct settings *settings);

#endif
