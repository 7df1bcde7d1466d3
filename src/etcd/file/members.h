/*
 * members.h - the members of an etcd cluster, as one member's directory knows them.
 *
 * The newest snapshot and the WAL's changes after it say who is a member. The bucket `members`
 * (the id in hexadecimal -> JSON) only adds names and URLs: a restore by etcd 3.4 leaves the rows
 * of the former cluster in it, and writes none for the new one.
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

/* The members in the contents of a file TERM-INDEX.snap, as in raft_snapshot. Empty: damaged. */
struct cs_view etcd_members_of_snap(struct cs_view file);

/* False, with a message: they cannot be determined. */
bool etcd_members_read(struct bolt *bolt,
                       const struct raft_log *log,
                       struct etcd_members *out_members,
                       struct error *out_error);

/* NULL: there is no such member. */
struct etcd_member *etcd_members_find(struct etcd_members *members, uint64_t id);

#endif
