/*
 * takeover.h - looks at the directory of a node that was started as etcd, and chooses its members:
 * those of the settings for a new directory, etcd's for etcd's, and the stored ones otherwise.
 * takeover_import.h goes on from there.
 *
 * Thread: main, before the node runs; then the engine.
 */
#ifndef CONSENS_NODE_TAKEOVER_TAKEOVER_H
#define CONSENS_NODE_TAKEOVER_TAKEOVER_H

#include "config/settings.h"
#include "etcd/file/directory.h"
#include "node/run/engine.h"
#include "node/takeover/takeover_log.h"
#include "protocol/wire/peer_message.h"

#define TAKEOVER_UNCHANGED ". etcd's files are unchanged"
#define TAKEOVER_REPLACE                                                                 \
    START_ETCD_AGAIN "all. If it fails here too, replace this member in etcd. If no "    \
                     "other has the data, restore a snapshot, which loses later writes"

enum takeover_stage {
    TAKEOVER_OPEN,    // there are no files of etcd, but it could start here
    TAKEOVER_PENDING, // etcd's files are in place, and locked
    TAKEOVER_MOVING,  // a crash has interrupted their move
    TAKEOVER_CLOSED,
};

struct takeover { // lasts as long as the process
    enum takeover_stage stage;
    char member[ETCD_PATH_BYTES / 2 + 16]; // DATA-DIR/member
    struct etcd_directory etcd;            // open while it is pending
    struct wire_rank rank;                 // of that log, after the import
    struct cs_digest data;                 // likewise, of its data
    struct takeover_alarm corrupt;         // likewise
    struct takeover_replay replay;         // likewise
    bool has_dropped_members;              // by force-new-cluster
    // As NAME=URL,NAME=URL; "": etcd's members could not be read.
    char founders[SETTINGS_NODES_MAX * 2 * ETCD_MEMBER_TEXT_BYTES + 1];
    char given_name
        [SETTINGS_NAME_BYTES]; // of the settings; a stored name replaces it there
    // The advertised peer address of the settings, if etcd's data has another; or "-".
    char outdated_url[SETTINGS_TEXT_BYTES];
};

/* The settings have only the own node. Returns 0, or an exit code with a message. */
int takeover_prepare(struct settings *settings, struct error *out_error);

/* True until the cluster has formed from etcd's files. The node is not ready meanwhile. */
bool takeover_is_pending(const struct settings *settings);

/* True while it takes over files that may lack writes: a restore's, or those of a forced member. */
bool takeover_may_lack_writes(const struct settings *settings);
/* True if the cluster's id must then take the revision from the clock (C10). */
bool takeover_jumps_by_clock(const struct settings *settings);
/* True if the node runs under its stored name, and was started with another. */
bool takeover_has_other_name(const struct settings *settings);
/* Between two runs: the node takes that other name, for a new cluster. */
void takeover_rename(struct settings *settings);

#endif
