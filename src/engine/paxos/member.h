/*
 * member.h - sets of members, ids, and a core's view of the other members for status output.
 *
 * Thread: the core's caller.
 */
#ifndef CONSENS_ENGINE_PAXOS_MEMBER_H
#define CONSENS_ENGINE_PAXOS_MEMBER_H

#include <consens/paxos.h>

/* A set of members is a bit mask of their indexes. */
static inline bool mask_has(uint32_t mask, uint32_t member)
{
    return (mask >> member & 1u) != 0;
}

uint32_t mask_count(uint32_t mask);

static inline bool id_equal(struct paxos_id left, struct paxos_id right)
{
    return left.high == right.high && left.low == right.low;
}

static inline bool digest_equal(struct paxos_digest left, struct paxos_digest right)
{
    return left.high == right.high && left.low == right.low;
}

static inline bool id_is_none(struct paxos_id id)
{
    return id.high == 0 && id.low == 0;
}

// An empty directory that waits for an order shows this in place of a cluster id (C11). It has the
// mark of an origin (engine/replica/origin.h).
#define PAXOS_ORIGIN_AWAITED ((struct paxos_id){.low = (uint64_t)0x6f726967 << 32})

static inline bool id_is_awaited(struct paxos_id id)
{
    return id.high == 0 && id.low == PAXOS_ORIGIN_AWAITED.low;
}

struct paxos_member {
    uint64_t heard_ms;   // the member's last message, or this node's startup
    uint64_t replied_ms; // likewise, its last reply to a round that had not ended
    uint64_t boot;       // the highest that it has shown
    bool is_joining;     // the last reply at its address came from a learner (M1)
    bool is_known;       // the fields below are set; for peers, from the last heartbeat
    bool is_recovering;  // it does not vote: it is recovering, or it abstains
    bool abstains;       // it has lost slots (P5) or is a learner (M1)
    uint32_t level;    // the highest that its release supports (K3); 0 until it is heard
    bool is_answering; // it replied to a heartbeat within the stall time
    uint32_t round_trip_ms; // of heartbeats (E9)
    cs_slot durable;        // length of its log on disk
    cs_slot decided;        // as far as it knew
    bool has_behind;        // a leader has reported its decided slot
    cs_slot behind;         // how many decided slots it lacked then
    bool has_clone;    // a second process has run on a copy of its directory (G6) ...
    uint64_t clone_ms; // ... last at this time
};

/* Also works for this node's own index. */
struct paxos_member paxos_member_of(const struct paxos_core *core, uint32_t member_index);

/* The mask of the members that respond to this one's heartbeats; a peer's as it last said, or 0. */
uint32_t paxos_answering_of(const struct paxos_core *core, uint32_t member);

/* The data directory that last replied at a peer's address, member or not. Informational. */
struct paxos_peer_status {
    bool is_seen;
    bool is_joining; // it has no vote in the cluster that it reports
    bool is_forming; // it has a Config without START (C8); known from MEMBERS only
    bool names_us;   // its Config lists this node's directory
    uint64_t seen_ms;
    uint64_t learner_ms; // when a learner last responded at its address (M1); 0: never
    struct paxos_id incarnation;
    struct paxos_id cluster_id; // without a Config: its origin (C9), or none
};

struct paxos_peer_status paxos_peer_status_of(const struct paxos_core *core,
                                              uint32_t member);

struct paxos_news {             // from the Config messages of the last 3 seconds
    struct paxos_id foreign_id; // of another cluster that has replied or called; or none
    bool is_called;             // that cluster has a member with this node's name
    bool has_leader;            // a member of this node's own cluster has a leader
    uint32_t foreign_members;   // how many members the other cluster has
    uint64_t foreign_name;      // of its node
    bool foreign_has_leader;
    bool is_reply;   // it has responded at an address that this node dials
    bool has_config; // paxos_latest_of() is a Config that a member still reports
};

struct paxos_news paxos_news_of(const struct paxos_core *core);
/*
 * The accepted ballot in a peer's Config message of the last 3 seconds. Round 0: it has shown none.
 */
struct paxos_ballot paxos_accepted_of(const struct paxos_core *core, uint32_t member);

/*
 * False for a Config message from an unconfirmed process (G5), and from a stranger while this node
 * hears a quorum (G7).
 */
bool paxos_trusts_config(const struct paxos_core *core,
                         const struct paxos_message *message);

/* Another node that a recently heard peer follows happily, or is; PAXOS_MEMBERS_MAX: none. */
uint32_t paxos_leader_of_peers(const struct paxos_core *core);

/* True if this node leads, and a quorum has acknowledged under its ballot (Z4). */
bool paxos_is_settled(const struct paxos_core *core);

struct paxos_move {   // the conditions for trying another address of a member (Z9)
    bool is_silent;   // no node has heard it for 3 seconds
    bool is_minority; // it has no vote, or the voters that do not answer are no quorum
};

struct paxos_move paxos_move_of(const struct paxos_core *core, uint32_t member);
/*
 * True if the sender of this Config message hears a quorum, or has a ballot that is unknown here.
 */
bool paxos_has_other_quorum(const struct paxos_core *core,
                            const struct paxos_message *message);

/* To the admission of a learner that is no member yet (Z6). */
enum paxos_obstacle : uint32_t {
    PAXOS_OBSTACLE_NONE = 0,
    PAXOS_OBSTACLE_NO_LEADER, // members have replied, but lately none that has a leader
    PAXOS_OBSTACLE_FULL,      // no member index is vacant
    PAXOS_OBSTACLE_NAME,      // a running member has its name
    PAXOS_OBSTACLE_UNREACHED, // no member has reached it at its address
};

struct paxos_standing {
    uint32_t obstacle;   // by the last reply; NONE also before the first one
    uint64_t since_ms;   // without a change
    uint64_t reached_ms; // when a member last sent a message to its address; 0: never
};

struct paxos_standing paxos_standing_of(const struct paxos_core *core);

#endif
