/*
 * cluster.h - the result of the operation `cluster`: what etcd's member list and status need.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_CLUSTER_H
#define CONSENS_PROTOCOL_WIRE_CLUSTER_H

#include "base/bytes.h"

#include <consens/paxos.h>

struct cluster_member {
    uint64_t id;
    struct cs_view name;      // empty: no node has claimed its reservation
    struct cs_view peer;      // tcp://host:port
    struct cs_view url;       // its announcement (announcement.h)
    bool is_learner;          // or a replica, as far as this node knows
    bool is_reserved;         // it is no member yet
    bool is_unstarted;        // it has not announced itself yet
    struct cs_view peer_urls; // these two from its entry (member_entry.h); or empty
    struct cs_view client_urls;
};

// Members without an entry, and reservations.
enum { CLUSTER_MEMBERS_MAX = 2 * PAXOS_MEMBERS_MAX };

enum cluster_problem { // of this node; health checks tell them to anybody
    PROBLEM_FULL = 1 << 0,
    PROBLEM_NO_VOTE = 1 << 1,    // it is a learner or a replica
    PROBLEM_JOINING = 1 << 2,    // it is a learner that is not ready for that reason
    PROBLEM_UNREADABLE = 1 << 3, // it serves no serializable read
    PROBLEM_UNREADY = 1 << 4,    // it serves no linearizable read; never in a report
    PROBLEMS_ALL = (1 << 5) - 1,
};

struct cluster_report {    // views are borrowed
    struct cs_view leader; // its name; empty: unknown, or this node has no quorum
    uint64_t decided;      // slots
    uint64_t applied;
    uint64_t state_bytes;
    uint64_t state_bytes_max; // the quota; UINT64_MAX: none
    bool is_full;             // writes that need space are refused
    uint32_t problems;
    uint64_t compaction_mark;
    uint32_t member_count;
    struct cluster_member members[CLUSTER_MEMBERS_MAX];
};

/* The id of a founder, or of a member without an entry: positive, and the same on every node. */
uint64_t cluster_member_id(struct cs_view name);

void cluster_report_pack(struct cs_buffer *out, const struct cluster_report *report);
bool cluster_report_unpack(struct cs_view bytes, struct cluster_report *out_report);

#endif
