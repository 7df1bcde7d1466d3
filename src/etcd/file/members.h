/*
 * members.h - the members of an etcd cluster, as one member's directory knows them.
 *
 * The newest snapshot and the WAL's changes after it say who is a member. Names and URLs come from
 * these sources, of which a later one overrides what it has:
 *
 *   1. The bucket `members` (the id in hexadecimal -> JSON). etcd 3.5.1 to 3.5.19 never update a
 *      row, and a restore by 3.4 leaves the rows of the former cluster and writes none.
 *   2. The WAL up to the .snap file. Only it has the names in a directory that was just restored.
 *   3. The v2 store in the .snap file, from which etcd up to 3.5 loads its members. It is a tree
 *      of {"Path": ..., "Value": JSON in a string, "Children": ...}. /0/members/ID/raftAttributes
 *      has the peer URLs, and /0/members/ID/attributes the name and the client URLs.
 *   4. The rest of the WAL.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_ETCD_FILE_MEMBERS_H
#define CONSENS_ETCD_FILE_MEMBERS_H

#include "etcd/file/bolt.h"
#include "etcd/file/raft_log.h"

enum { ETCD_MEMBERS_MAX = 32, ETCD_MEMBER_TEXT_BYTES = 1024 };

struct etcd_member {
    uint64_t id;
    bool is_learner;
    char name[ETCD_MEMBER_TEXT_BYTES];      // "": it was added, and has not started
    char peer_urls[ETCD_MEMBER_TEXT_BYTES]; // separated by commas
    char client_urls[ETCD_MEMBER_TEXT_BYTES];
};

struct etcd_members {
    uint32_t count;
    bool lacks_names; // a member may have run, but its name is in none of the files
    struct etcd_member items[ETCD_MEMBERS_MAX]; // by id
};

struct etcd_snap { // a file TERM-INDEX.snap; all zero: there is none
    uint64_t index;
    struct cs_view members; // as in raft_snapshot
    struct cs_view store;
};

/* Points into the file's contents. All zero: it is damaged. */
struct etcd_snap etcd_members_unpack_snap(struct cs_view file);

/* `snap` is not newer than the log's snapshot. False, with a message: they cannot be determined. */
bool etcd_members_read(struct bolt *bolt,
                       const struct raft_log *log,
                       const struct etcd_snap *snap,
                       struct etcd_members *out_members,
                       struct error *out_error);

/* NULL: there is no such member. */
struct etcd_member *etcd_members_find(struct etcd_members *members, uint64_t id);

#endif
