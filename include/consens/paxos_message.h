/*
 * consens/paxos_message.h - the messages between cores, and their field types.
 *
 * Part of <consens/paxos.h>, which callers include. src/protocol/wire encodes the messages.
 *
 * Thread: any; this file only declares types.
 */
#ifndef CONSENS_PAXOS_MESSAGE_H
#define CONSENS_PAXOS_MESSAGE_H

#include <stdint.h>

enum {
    PAXOS_MEMBERS_MAX = 7, // per group; we recommend at most five
};

/* ---- identity ---------------------------------------------------------------------- */

typedef uint64_t cs_slot; // position in the log, from 1; 0 means "none"

struct paxos_id { // 128 random bits; all zero means "none"
    uint64_t high;
    uint64_t low;
};

struct paxos_digest { // XXH3-128
    uint64_t high;
    uint64_t low;
};

struct paxos_ballot { // compared in this order; all zero means "none" (T1)
    uint32_t epoch;
    uint32_t round;
    uint32_t node;
};

enum paxos_entry_type : uint32_t {
    PAXOS_ENTRY_BATCH = 1, // client commands
};

/*
 * An entry's metadata. `chain` is a hash over the previous slot's chain and this entry: two logs
 * with equal chains at a slot are equal up to that slot (T2).
 */
struct paxos_entry {
    cs_slot slot;
    uint64_t time_ms; // log time; never decreases from slot to slot (T3)
    uint32_t payload_bytes;
    enum paxos_entry_type type;
    struct paxos_digest digest; // of the payload; computed by the caller
    struct paxos_digest chain;  // set by the core; ignored in entries of events
};

/*
 * The members of the group. A founder's member index is its position in the sorted list of
 * their names; a later member takes a vacant one. The member is the data directory with this
 * incarnation (G1). Node numbers are never reused: a founder has index + 1, later members have
 * larger numbers.
 */
struct paxos_config {
    struct paxos_id cluster_id; // none: the cluster has not formed yet (C8)
    uint32_t epoch;             // 1 once formed
    uint32_t member_count;      // the highest index in use, plus one
    uint32_t started;           // 1 once START is durable; no voting before that (C8)
    uint32_t is_joining;        // 1: this node is a learner and does not vote (M1)
    uint32_t is_adopted;        // 1: this node may lack decided entries, but votes (M8)
    uint32_t unused;
    uint32_t node[PAXOS_MEMBERS_MAX];  // by member index
    uint32_t named[PAXOS_MEMBERS_MAX]; // 0; in old data, the appointing round (Z19)
    struct paxos_id incarnation[PAXOS_MEMBERS_MAX]; // by member index
    // All of the following are 0 until the first change of members (Z1).
    uint32_t generation; // the number of changes
    uint32_t vacant;     // mask: indexes below member_count without a member
    uint32_t learners;   // mask: members without a vote that the leader will promote
    uint32_t replicas;   // mask: members that stay without a vote
    uint64_t founders;   // digest of their incarnations: tells copies of a cluster apart
    uint64_t name[PAXOS_MEMBERS_MAX]; // digests of the members' names; never 0
};

struct paxos_watermark { // the highest values that a peer has reported of itself (G3)
    uint64_t boot;
    uint64_t block; // of its log on disk
    struct paxos_ballot promised;
    uint32_t unused;
};

// Boot numbers start here and increase by random steps. Old directories count from 1.
#define PAXOS_BOOT_RANDOM ((uint64_t)1 << 32)

struct paxos_life { // an earlier run of this node, from its own disk (G2)
    uint64_t boot;
    uint64_t block; // the last block written in that run
};

/* ---- messages between cores -------------------------------------------------------- */

enum paxos_message_type {
    PAXOS_HELLO = 1, // asks for the sender's watermark (G2); also before forming (C8)
    PAXOS_HELLO_REPLY,
    PAXOS_FORM, // member 0 sends the first Config (C8)
    PAXOS_FORM_REPLY,
    PAXOS_START,
    PAXOS_HEARTBEAT,
    PAXOS_HEARTBEAT_REPLY,
    PAXOS_PREPARE,
    PAXOS_PROMISE,
    PAXOS_NACK,
    PAXOS_PREPARE_REQUEST,
    PAXOS_ACCEPT_SYNC,
    PAXOS_ACCEPT,
    PAXOS_ACCEPTED,
    PAXOS_ROUND_ACK, // acknowledges a read round (R1)
    PAXOS_READ,      // asks the leader for a read's slot (R3)
    PAXOS_READ_REPLY,
    PAXOS_FETCH,
    PAXOS_ENTRIES,
    PAXOS_HANDOVER,
    PAXOS_UNUSED,  // keeps the following numbers
    PAXOS_MEMBERS, // shows which directory replies at an address (Z6)
    PAXOS_OFFER,   // the slots of a FETCH remain only in a snapshot (S6)
    PAXOS_CONFIG,  // the sender's Config, or its application to join (Z5)
    PAXOS_CHANGE,  // asks the leader to change a member (Z6)
    PAXOS_CHANGE_REPLY,
    PAXOS_MESSAGE_TYPES,
};

struct paxos_hello {             // from the author, directly or through one relay (G2)
    uint32_t author;             // member that wrote this Hello
    uint32_t relayed;            // 1: relayed by header.from
    struct paxos_id incarnation; // the author's
    struct paxos_id cluster_id;  // the author's; none if it has no history
    uint64_t boot;
    uint64_t nonce; // of the author's process (G4)
    uint64_t block;
    struct paxos_ballot promised;
};

struct paxos_hello_reply {
    uint32_t author; // member that replies
    uint32_t about;  // member whose Hello is answered
    struct paxos_id author_incarnation;
    struct paxos_id author_cluster_id;
    uint64_t about_boot;         // echo of the Hello
    uint64_t about_nonce;        // echo of the Hello
    struct paxos_watermark seen; // highest seen of `about`, before this Hello
    uint64_t clone_nonce;        // of a second live process with that boot (G4), or 0
    struct paxos_id known_incarnation; // of `about`, as far as the author knows (G2)
};

struct paxos_form { // FORM, FORM_REPLY and START
    struct paxos_config config;
    uint64_t nonce; // of the process that sent FORM, echoed in FORM_REPLY
    // Only in FORM, and not for the core. 1: release 0.11.0 would misread the cluster's id (C10).
    uint32_t has_new_id;
};

enum paxos_problem : uint32_t { // why a member cannot be relied on to store writes (Z12)
    PAXOS_PROBLEM_NONE = 0,
    // A member reports these of itself.
    PAXOS_PROBLEM_SMALL,     // the state exceeds its limit (S9)
    PAXOS_PROBLEM_FULL,      // its disk (W6)
    PAXOS_PROBLEM_REPAIRING, // its state machine waits for lost data (P4, S7)
    PAXOS_PROBLEM_SNAPSHOT,  // its log cannot continue without one (S6)
    PAXOS_PROBLEM_STOPPING,
    // The others find these. A member reports STUCK, too, if its sync is (E10).
    PAXOS_PROBLEM_STUCK = 7, // its log lacks decided slots and does not grow
    PAXOS_PROBLEM_LAGGING,   // its log grows, but is seconds behind
    PAXOS_PROBLEM_ABSTAINS,  // it has lost slots (P5) or has no leader's log yet (M1)
    PAXOS_PROBLEM_STARTING,  // (G2)
    PAXOS_PROBLEM_DOWN,
};

struct paxos_heartbeat_reply {
    uint64_t round;
    struct paxos_ballot my_ballot;
    struct paxos_ballot leader;
    struct paxos_ballot promised;
    cs_slot durable;
    cs_slot decided;                   // as far as it is durable at the sender
    struct paxos_digest decided_chain; // chain(decided)
    uint64_t block;
    uint32_t happy;
    uint32_t recovering;
    uint32_t disk_us;  // median of recent syncs; UINT32_MAX: unfit as transferee (E6)
    uint32_t abstains; // 1: has lost slots (P5) or is a learner (M1)
    enum paxos_problem problem;
    uint32_t unused;
};

struct paxos_prepare {
    cs_slot decided;
    struct paxos_ballot accepted;
    cs_slot length;
};

struct paxos_members {
    struct paxos_config config; // is_joining: no Config lists the sender yet (M1)
    uint64_t asks;              // not 0: the receiver echoes it in `answers`
    uint64_t answers;           // 0: not a reply
};

/* Of a learner that starts as etcd, and needs an entry (Z15). */
enum paxos_ticket : uint32_t {
    PAXOS_TICKET_NONE = 0, // it needs none; from a member: no verdict
    PAXOS_TICKET_WANTED,   // the leader's caller clears this if the learner has its entry
    // The leader's caller sets these in its reply.
    PAXOS_TICKET_NO_ENTRY,
    PAXOS_TICKET_NAME_TAKEN,
};

/*
 * The header's ballot is the accepted ballot that `config` belongs to, or none if the sender cannot
 * vouch for that. Unlike a stored Config, this one has `founders` and `name` in generation 0, too.
 */
struct paxos_config_message {
    struct paxos_config config; // is_joining: the sender applies for the index `from`
    uint64_t name;              // digest of the sender's
    uint32_t answering;         // mask: members that reply to the sender's heartbeats
    uint32_t is_settled; // 1: a quorum has accepted the ballot, and still has a leader
    uint32_t is_reply;   // 1: it travels back on the connection of the step's message
    uint32_t joins;      // 1: the sender was started with --join
    uint32_t is_replica; // 1: ... and with --replica
    enum paxos_ticket ticket; // the core sends none
};

enum paxos_change_kind : uint32_t {
    PAXOS_CHANGE_REMOVE = 1,
    PAXOS_CHANGE_PROMOTE, // gives a learner or a replica a vote
    PAXOS_CHANGE_DEMOTE,  // makes a voter or a learner a replica
};

enum paxos_verdict : uint32_t { // of a settled leader. All but DONE mean: nothing changed
    PAXOS_VERDICT_NONE = 0,     // not known yet: the request must be repeated
    PAXOS_VERDICT_DONE,         // the settled Config is as requested
    PAXOS_VERDICT_UNKNOWN,      // no member has this name
    PAXOS_VERDICT_LAST,         // it is the only voter
    PAXOS_VERDICT_DOWN,         // the others would need voter `about`, which is unfit
    PAXOS_VERDICT_BEHIND,       // the member is unfit or has not caught up
    PAXOS_VERDICT_UNREACHED,    // the member and voter `about` do not hear each other
};

struct paxos_change { // CHANGE and CHANGE_REPLY, under the leader's ballot
    uint64_t id;      // of the request: not 0, and not used again by this member
    uint64_t name;    // digest of the name of the member to change
    enum paxos_change_kind kind;
    enum paxos_verdict verdict;
    uint32_t about;   // member index
    uint32_t problem; // of `about`
};

struct paxos_promise {
    struct paxos_ballot accepted;
    cs_slot length;
    struct paxos_digest length_chain;
    cs_slot decided;
    struct paxos_digest decided_chain;
    uint32_t abstains;          // 1: no vote (P5, M1); only `decided` counts
    uint32_t is_adopted;        // 1: its log may lack decided entries (M8)
    struct paxos_config config; // of `accepted`; all zero in generation 0 (Z1)
};

struct paxos_nack {
    struct paxos_ballot promised;
    struct paxos_ballot leader; // hint
};

struct paxos_accept_sync {
    uint64_t stream;
    cs_slot from; // the entries follow this slot
    struct paxos_digest from_chain;
    cs_slot sync_length;            // S_b
    struct paxos_digest sync_chain; // chain(S_b); compared before the log is replaced
    cs_slot decided;
    uint32_t more; // 1: the entries end below S_b, and the receiver fetches the rest
    uint32_t unused;
    struct paxos_config config; // of the ballot; all zero in generation 0 (Z1)
};

struct paxos_accept {
    uint64_t stream;
    uint64_t sequence; // in its stream, from 1
    cs_slot previous;  // the entries follow this slot
    struct paxos_digest previous_chain;
    cs_slot decided;
    uint64_t read_round;
};

struct paxos_accepted { // from a follower, or as the leader's vote (A12)
    uint64_t stream;
    cs_slot durable;
    uint64_t read_round; // in a vote: the counter of the READ that it answers, or 0 (R9)
    cs_slot decided;     // as known to the follower; the leader resends its own if higher
};

// READ's `slot` is 0, or this: it confirms the ballot (R7), and a vote may be its reply (R9).
enum { PAXOS_READ_CONFIRMS_VOTES = 2 };

struct paxos_read {   // READ and READ_REPLY
    uint64_t boot;    // of the requester
    uint64_t counter; // of the requester, strictly increasing within a boot
    cs_slot slot;     // READ_REPLY: respond once this slot is applied
};

// Requests decided slots, or any slots if it carries the ballot that the receiver has promised.
struct paxos_fetch {
    cs_slot first;
    cs_slot last;
    uint32_t for_repair; // 1: requests lost slots (P4, P5), decided or not. A receiver
                         // that lacks `first` replies without entries
    uint32_t unused;
};

// A node counts its heartbeat rounds from the highest cluster level that it supports (K3).
#define PAXOS_ROUNDS_PER_LEVEL      ((uint64_t)1 << 40)
#define PAXOS_ROUND_OF_LEVEL(level) (((uint64_t)(level) + 1) * PAXOS_ROUNDS_PER_LEVEL)

// A heartbeat with this bit is a marker (A11): it starts no round, and the other bits are its send
// time. The reply echoes the number.
#define PAXOS_ROUND_MARKER ((uint64_t)1 << 62)
// A marker on the connection of the heartbeats, which announces a large message (E9).
#define PAXOS_ROUND_NOTICE ((uint64_t)7 << 60)

struct paxos_offer {
    cs_slot slot; // the sender's log begins after this decided slot; it has a snapshot of
                  // this slot or a later one
    struct paxos_digest chain; // chain(slot)
};

struct paxos_entries {
    cs_slot from; // entries follow this slot
    struct paxos_digest from_chain;
    cs_slot decided;
};

/*
 * One message. All types have the same header; `ballot` is none in types without a ballot. An
 * incoming message carries its entries in `entries`, valid during the step. An outgoing one refers
 * to the `entry_count` slots after `from` or `previous`: see paxos_entry_at().
 */
struct paxos_message {
    uint32_t type;
    uint32_t from; // member index
    uint32_t to;   // member index
    uint32_t epoch;
    struct paxos_id cluster_id;
    struct paxos_id from_incarnation;
    struct paxos_id to_incarnation;
    uint64_t boot; // of the sender
    struct paxos_ballot ballot;
    uint32_t entry_count;
    const struct paxos_entry *entries;
    union {
        struct paxos_hello hello;
        struct paxos_hello_reply hello_reply;
        struct paxos_form form;
        struct { // HEARTBEAT
            uint64_t round;
        } heartbeat;
        struct paxos_heartbeat_reply heartbeat_reply;
        struct paxos_prepare prepare;
        struct paxos_promise promise;
        struct paxos_nack nack;
        struct paxos_accept_sync accept_sync;
        struct paxos_accept accept;
        struct paxos_accepted accepted;
        struct { // ROUND_ACK
            uint64_t read_round;
        } round_ack;
        struct paxos_read read;
        struct paxos_fetch fetch;
        struct paxos_entries log;
        struct { // HANDOVER
            uint32_t target;
        } handover;
        struct paxos_members members;
        struct paxos_config_message config_message;
        struct paxos_change change;
        struct paxos_offer offer; // `ballot` is that of the FETCH
    };
};

#endif
