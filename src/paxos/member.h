/*
 * member.h - what a core knows of the other members, for people who look at a cluster.
 *
 * Thread: the core's caller.
 */
#ifndef CONSENS_PAXOS_MEMBER_H
#define CONSENS_PAXOS_MEMBER_H

#include <consens/paxos.h>

struct paxos_member {
    uint64_t heard_ms;  // last message of the member, or this node's start
    bool is_guest;      // the last that answered there was a guest without a vote (M1)
    bool is_known;      // what follows; of others from their last heartbeat
    bool is_gated;      // it does not vote: it has just started, or it abstains
    bool abstains;      // for lost slots (P5) or as a guest (M1)
    bool has_snapshots; // its release knows them (S6)
    uint32_t level;     // the highest that its release supports (K3); 0 until it is heard
    bool is_answering;  // it has answered a heartbeat within the stall time
    uint32_t round_trip_ms; // of heartbeats (E9)
    cs_slot durable;        // length of its log on disk
    cs_slot decided;        // as far as it knew
    bool has_behind;        // a leader has told what is decided
    cs_slot behind;         // how many decided slots it lacked then
};

/* The own seat has an answer, too. */
struct paxos_member paxos_member_of(const struct paxos_core *core, uint32_t seat);

/* The data directory that last answered at a seat's address, member or not. It decides nothing. */
struct paxos_sight {
    bool is_seen;
    bool is_guest;   // it has no vote in the cluster that it names
    bool is_forming; // it has a Config without START (C8); known from MEMBERS only
    bool names_us;   // its Config names this node's directory
    uint64_t seen_ms;
    struct paxos_id incarnation;
    struct paxos_id cluster_id; // without a Config: its origin (C9), or none
};

struct paxos_sight paxos_sight_of(const struct paxos_core *core, uint32_t seat);

#endif
