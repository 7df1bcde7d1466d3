/*
 * takeover_files.h - the directory DATA-DIR/member, which a node that starts as etcd shares with
 * etcd's files (C13).
 *
 *   snap, wal        etcd's. Once `snap` is a plain file, no release of etcd starts here.
 *   before-consens   has those two after a takeover
 *   consens          the node's data directory
 *
 * Thread: any. Functions that return an int return 0 or an errno.
 */
#ifndef CONSENS_NODE_TAKEOVER_TAKEOVER_FILES_H
#define CONSENS_NODE_TAKEOVER_TAKEOVER_FILES_H

#include "base/error.h"

#define TAKEOVER_KEPT_NAME "before-consens"

struct member_files {
    bool is_closed;  // `snap` is a plain file
    bool has_snap;   // ... or a directory that is not empty
    bool has_wal;    // likewise
    bool has_kept;   // before-consens has a database
    bool has_nested; // a whole `member` of etcd was moved into this one
};

int takeover_files_look(const char *member, struct member_files *out_files);

/* False, with a message: this user could not move etcd's files. */
bool takeover_files_check(const char *member, struct error *out_error);

/* Moves etcd's files, if any are left, and makes `snap` a plain file. Durable, and repeatable. */
int takeover_files_close(const char *member);

#endif
