/*
 * takeover_log.h - executes the entries of etcd's WAL that follow its database (C12).
 *
 * An entry holds the bytes of a client's request, so it takes the way of one: through plan.c into
 * the state. The WAL also has the requests that etcd refused when it applied them. etcd 3.4 stores
 * its index only with a change of keys or accounts, so others may be executed a second time.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_NODE_TAKEOVER_TAKEOVER_LOG_H
#define CONSENS_NODE_TAKEOVER_TAKEOVER_LOG_H

#include "etcd/file/import.h"
#include "etcd/file/members.h"
#include "etcd/file/raft_log.h"

struct takeover_alarm { // the ids for which it is raised; 0 stands for an unknown member
    uint64_t members[ETCD_MEMBERS_MAX];
    uint32_t count;
};

struct takeover_state { // an imported database
    struct kv *kv;
    struct bolt *bolt;
    const struct survey *survey;
    struct etcd_limits limits;
    int64_t lease_min_s;                // etcd raises a shorter TTL to this one
    struct takeover_alarm *out_corrupt; // as etcd would list it afterwards
};

struct takeover_replay {
    uint64_t index;              // of the last entry that was begun
    uint64_t revision;           // after the last one that was executed
    uint64_t committed_revision; // ... and that this member knew as committed
};

/*
 * Returns NULL, or why the entry out->index cannot be executed; the text completes "the entry ...".
 * The state is then incomplete.
 */
const char *takeover_log_execute(const struct raft_log *log,
                                 const struct takeover_state *state,
                                 struct takeover_replay *out);

#endif
