/*
 * state.h - the state of one replica and its constants, shared by the files of this folder only.
 *
 * Thread: the core's caller.
 */
#ifndef CONSENS_ENGINE_PAXOS_STATE_H
#define CONSENS_ENGINE_PAXOS_STATE_H

#include "engine/paxos/search.h"

#include "engine/paxos/member.h"

#include <consens/paxos.h>

#define NO_MEMBER ((uint32_t)PAXOS_MEMBERS_MAX)

enum {
    UNSYNCED_MAX = 64,   // records not yet durable; further ones share the last element
    TAKEOVER_ROUNDS = 2, // E4: unhappy rounds before taking over
    PROMISE_GRACE_ROUNDS = 2, // P1: rounds for which a promise keeps a node happy
    FAST_ROUNDS = 4,      // short rounds after startup or loss of the leader's connection
    FAST_DIVISOR = 5,     // shortens those rounds
    IDLE_ROUNDS = 8,      // heartbeat-only rounds before rounds get longer
    CHUNKS_PER_STEP = 4,  // messages with entries per peer and step
    RESEND_DIVISOR = 2,   // resend timers are checked twice per resend_ms
    RESENDS_MAX = 10,     // without an ack; then a new stream starts
    SYNC_SAMPLES = 5,     // recent sync durations that are kept
    HELLO_OPEN_MS = 1000, // between Hellos after the startup check (G4)
    CLONE_ALIVE_MS = 3000,        // a process heard within this time is alive (G4)
    COOL_DOWN_MS = 1000,          // E5: after resigning
    STALL_DOUBLINGS_MAX = 5,      // E2, E6: while a node adopts a log
    HANDOVER_PAUSE_MS = 1000,     // E8: after a failed handover; doubles each time
    HANDOVER_PAUSE_MAX_MS = 3000, // E8: another node may be fit to lead by then
    PATIENCE_TRIPS = 4,           // E9: round trips that a round waits for a reply
    PATIENCE_MAX_MS = 2000,       // E9: ... at most
    QUEUE_WEIGHT = 4, // E9: how often the time in a queue is added to a round trip
    LARGE_MESSAGE_TRIP_MS =
        250,            // E9: added to a round trip while a large message is in flight
    MISSED_DIVISOR = 3, // E9: shrinks that wait after each timeout
    FAR_MS = 20,        // A8: from this round trip on, fetches are pipelined
    FETCH_PIECES = 8,   // A8: ... up to this many messages
    HEARD_VOTERS = 8,   // heard_now has a second mask from this bit on
    ASK_AGAIN_MS = 50,  // minimum interval between requests for Prepare
    ANSWER_FRESH_MS = 1000,  // a node that replied within this time is reachable
    MEMBER_SILENT_MS = 3000, // a member silent for this long may be replaced
};

#define SLOT_MAX (UINT64_MAX / 4) // larger slots are refused, so that sums cannot wrap
// A round that exceeds all known rounds by more than this is rejected (T1).
#define ROUND_LEAP_MAX (UINT32_MAX / 4)

struct slot_record { // one entry in memory
    struct paxos_entry entry;
    uint64_t cumulative_bytes; // of payloads, from the log's start to this slot
    uint32_t waiting_members;  // mask of members whose clients await the decision
    uint32_t unused;
};

/*
 * The log in memory: slots base+1..length, at ring[slot & mask].
 * base <= min(decided, durable) <= length, length - base <= ring_entries.
 * The log on disk: slots cut+1..length. A snapshot covers the others (S5).
 */
struct slot_log {
    struct slot_record *ring;
    uint64_t mask;
    cs_slot base;
    struct paxos_digest base_chain;
    uint64_t base_cumulative_bytes;
    uint64_t base_time_ms;
    cs_slot length;
    cs_slot durable;
    cs_slot decided;
    cs_slot cut;
    struct paxos_digest cut_chain;
};

/*
 * Entries that will atomically replace the log after slot `from` (A2, P3). A copy of lost slots
 * (P5) is staged without a ballot.
 */
struct staging {
    bool is_active;
    struct paxos_ballot ballot;
    uint64_t stream;
    cs_slot sync_length; // S_b: entries up to here are needed
    struct paxos_digest sync_chain;
    cs_slot decided;            // the leader's; adopted together with the log
    struct paxos_config config; // likewise (Z1), unless its generation is 0
    uint64_t fetch_sent_ms;
    cs_slot from;
    struct paxos_digest from_chain;
    uint32_t count;
    struct paxos_entry *entries; // ring_entries of them
};

struct unsynced { // a record that is not durable yet, and the node's state after it
    uint64_t token;
    cs_slot length;
    struct paxos_ballot promised;
    struct paxos_ballot accepted;
};

struct peer_link {          // round_trips.c
    uint32_t round_trip_ms; // of heartbeats; 0: short or unknown
    uint64_t sample_count;
    uint32_t sample_ms;        // the latest round trip
    uint32_t shortest_ms;      // on this connection
    uint32_t recent_ms;        // the shortest in the present series of samples
    uint32_t queue_ms;         // by which the latest round trips exceed the shortest
    cs_slot large_slot;        // the last one of a large message to or from the peer
    uint64_t timed_round;      // its reply gives the next sample; 0: none
    uint64_t timed_ms;         // when that round began
    uint64_t answers_until_ms; // the peer counts as responsive until then
    uint64_t marked_ms;        // when the last marker was sent
    uint64_t drained_ms;       // send time of the last marker that came back
};

struct sync_peak {    // the longest sync that a member has reported (E10)
    uint64_t period;  // of time: sync_times.c has its length
    uint32_t now_us;  // in that period
    uint32_t last_us; // in the one before
};

struct peer_pace {     // how a member's log follows the decided slots (member_health.c)
    cs_slot durable;   // its length ...
    uint64_t grown_ms; // ... since then, while it lacked decided slots
    cs_slot goal;      // the slot that was decided ...
    uint64_t goal_ms;  // ... when it reached the previous goal
};

struct applicant { // a directory that asks the leader for a member index (Z6)
    struct paxos_id incarnation;
    uint64_t name;
    uint64_t since_ms;
    uint64_t until_ms; // it has stopped asking by then
    bool joins;        // it is called at the address that it states (Z9)
    bool may_join;     // it may take a vacant index
    bool is_replica;
};

// a process with a contact's incarnation and another boot number (G5)
struct unconfirmed_process {
    struct paxos_hello hello;
    uint64_t round;          // of the election, at its first Hello
    uint64_t until_ms;       // it counts as running until then
    uint64_t greet_again_ms; // of the next Hello that another message may cause
    uint64_t copy_since_ms;  // a learner with the member's name has called since then ...
    uint64_t copy_until_ms;  // ... and counts as running until then
    bool is_clone;           // two processes have run at once for this index (G6) ...
    uint64_t clone_ms;       // ... last at this time
};

/* This node's state for one peer. */
struct peer {
    struct peer_link link;
    struct sync_peak sync_peak; // at this node's own index, too
    struct peer_pace pace;      // also kept for this node itself
    // identity and startup check
    struct paxos_watermark seen;
    struct unconfirmed_process unconfirmed;
    uint64_t direct_until_ms; // the process with seen.boot counts as connected until then
    struct paxos_id nonce_incarnation; // G4: the directory of these processes
    uint64_t nonce;
    uint64_t nonce_boot;
    uint64_t nonce_heard_ms;
    uint64_t relayed_nonce; // of the process whose Hello was relayed last (G2)
    uint64_t relayed_ms;    // when it was relayed
    bool has_met;           // C8, C9: it replied to Hello and can form with us
    struct paxos_id met_incarnation;
    struct paxos_peer_status status;
    bool has_formed; // C8: its Config is durable
    bool vouched;    // G2: it remembers no more of this node than the disk has
    // members and learners
    uint64_t heard_ms;       // last message of the member
    struct paxos_id learner; // incarnation that replied at this peer's address
    uint64_t learner_heard_ms;
    uint64_t asked_round; // of its last heartbeat; shows its level (K3)
    // changes of members
    struct applicant applicant;
    bool has_same_founders;       // by its last Config message (Z19)
    uint32_t answering;           // from its last Config message
    struct paxos_ballot accepted; // from the same; it counts ...
    uint64_t accepted_until_ms;   // ... until this time (Z13)
    uint64_t config_sent_ms;      // to it
    struct paxos_change refused;  // its last request that this node refused
    // election
    bool has_replied;                   // in this round, or it is skipped (E12)
    uint64_t replied_ms;                // when that last became true by a reply
    struct paxos_heartbeat_reply reply; // the latest
    // phase 1
    bool has_promised;
    struct paxos_promise promise;
    uint64_t promise_boot; // of the process that sent it
    uint64_t prepare_sent_ms;
    // phase 2
    bool is_streaming; // a stream to it is open
    uint64_t stream;
    uint64_t sequence;
    cs_slot sent;    // the last slot sent
    bool must_fetch; // its log ended below this node's base when the stream began
    bool has_begun;  // AcceptSync has been sent in this stream
    bool is_syncing; // it is still fetching entries up to S_b
    cs_slot acked;
    cs_slot received; // counts as received; later slots up to `sent` are in flight
    bool has_acked;   // it has acked in this stream
    uint64_t read_round_acked;
    cs_slot decided_told;    // last `decided` reported to it
    cs_slot vote;            // it has this node's vote up to here (A12) ...
    uint64_t vote_boot;      // ... in this process
    uint64_t reads_until_ms; // its clients count as reading until then (A12)
    uint64_t sent_ms;
    uint64_t progress_ms; // last advancing ack, or first entry sent after it
};

// In flight. A read then waits an eighth of a round at most (R8).
enum { READ_ROUNDS_MAX = 16 };

struct read_group { // reads that share one round (R1), or one request to the leader (R3)
    cs_slot slot;   // leader: served once this slot is applied
    uint64_t read_id; // this node's own reads up to this id
    uint64_t began_ms;
    cs_slot vote;            // no node had decided more; 0: a follower does not know (R9)
    uint32_t holders;        // leader: the peers that may have decided more than `slot`
    uint32_t asking_members; // leader: the peers that have a request here
    struct paxos_read requests[PAXOS_MEMBERS_MAX];
};

struct reads {                                 // a follower's rounds are its requests
    uint64_t last_id;                          // id of the newest read
    uint64_t asked_id;                         // reads up to here have a round
    uint64_t done_id;                          // reads up to here are confirmed
    uint64_t round;                            // rounds begun under this ballot
    uint64_t confirmed;                        // the later ones are in flight
    uint64_t sent_ms;                          // when the newest was sent or repeated
    uint64_t duration_ms;                      // of the last confirmed round
    uint32_t spare_members;                    // members that this one did not need (R6)
    struct read_group flying[READ_ROUNDS_MAX]; // a ring, by round
    struct read_group open;                    // they wait for the next round
    uint64_t counter_base; // a request's number is this plus its round
    struct paxos_ballot asked_ballot;
};

enum paxos_phase {     // of phase 1
    PHASE_COLLECT = 1, // promises
    PHASE_FETCH,       // entries of the best log that are missing here
};

struct log_clock {          // of a leader (T3)
    uint64_t time_ms;       // log time at confirmed_ms
    uint64_t confirmed_ms;  // last reply of a quorum, or the end of phase 1
    uint64_t runs_until_ms; // without another reply by then, the gap does not count
    uint64_t limit_ms;      // it stops at this log time (T5); 0: nowhere
};

struct pending_change { // the change of members for which a leader took this ballot (Z4)
    struct paxos_ballot parent; // its settled ballot; none: no change is pending
    struct paxos_config config;
    uint64_t until_ms; // the new quorum must have promised by then (Z6); 0: not set yet
};

struct probe { // a slot that is newer than a request, and so tests the disks (Z12)
    cs_slot slot;
    uint64_t round;    // of the first heartbeats after the request
    uint64_t until_ms; // unless the request is repeated
};

struct proposer {
    uint32_t phase;
    struct paxos_ballot ballot;
    uint64_t progress_ms;
    bool own_promise_durable;
    uint32_t adopted; // mask: members that promised as adopted directories (M8)
    uint32_t best_member;
    struct pending_change pending_change;
    struct paxos_config config; // of this ballot, once the best log is chosen
    cs_slot sync_length;        // S_b
    struct paxos_digest sync_chain;
    cs_slot earlier_length; // of the best log that an earlier ballot of this node chose
    uint64_t fetch_sent_ms;
    bool fetch_waits;     // for the disk to catch up
    cs_slot durable_seen; // of the log: while it grows, the disk is making progress
    // leading
    struct log_clock clock;
    struct probe probe;
    uint64_t stream_counter;
    cs_slot vote; // the highest that any peer has got (A12)
    uint64_t commit_progress_ms;
    uint64_t settled_ms;      // when a quorum had acknowledged this ballot
    uint32_t departed;        // mask: the member that this ballot has removed
    uint32_t handover_target; // NO_MEMBER: none
    uint64_t handover_began_ms;
    uint64_t handover_sent_ms;
};

struct fetch {
    bool is_active;
    bool is_waiting; // for the disk to catch up before fetching more
    uint32_t member_index;
    cs_slot goal;
    uint32_t streak;        // in-order replies from a distant peer
    uint32_t piece_entries; // per Fetch, if several are in flight
    uint64_t promise_token; // the last Promise is sent once this record is durable
    cs_slot asked;          // last slot of the pipelined requests; 0: none
    uint64_t sent_ms;
};

struct repair { // of lost slots (P5)
    bool is_active;
    bool tail_may_differ;             // above log.decided, from the decided log
    cs_slot last;                     // slots log.length + 1 .. last are lost
    cs_slot length;                   // of the log on disk, lost slots included
    struct paxos_digest length_chain; // chain(length)
    cs_slot decided;                  // slots known decided before the loss
    struct paxos_entry *rest;         // entries after `last`, in order; ring_entries
    uint32_t rest_count;
    uint32_t rest_at;
    bool is_traced;
    struct search search; // for a copy
    bool is_waiting;      // for the local disk, before the next request
    // For a partly staged copy:
    uint32_t part_members; // mask: peers that supplied pieces
    uint32_t part_lacking; // mask: peers that cannot continue it
    uint32_t start_asked;  // mask: asked for all of it, as they know it is decided
    uint64_t part_grew_ms;
};

struct follower_stream {
    uint64_t id;
    uint64_t expected;   // sequence
    uint64_t read_round; // highest seen under this ballot
    uint64_t round_acked;
    cs_slot sync_length; // S_b
    cs_slot decided;     // the highest that its leader has reported, and this log holds
    cs_slot vote;        // the leader's log is on its disk up to here (A12)
    bool wants_ack;      // send Accepted as soon as that is allowed
    uint64_t asked_ms;   // last request for Prepare
    uint64_t asked_id;   // the stream at that time
};

struct election {
    struct paxos_ballot my_ballot; // claimed as this node's own; round 0: none yet (E0)
    struct paxos_ballot leader;    // the ballot that this node follows (E1)
    bool is_happy;
    uint32_t unhappy_rounds; // in a row
    uint32_t due_rounds;     // in a row in which it could have taken over (E4)
    uint32_t grace_rounds;   // in which a new promise keeps the node happy (P1)
    uint32_t fast_rounds;    // short rounds remaining
    uint32_t idle_rounds;    // with heartbeats only
    bool is_quiet;           // all nodes are happy, and at most a few slots pass (E12)
    cs_slot idle_length;     // of the log, at the last long round
    uint64_t asked_all_ms;   // when the last round began that skipped no peer
    uint64_t round;
    uint64_t round_began_ms;
    uint64_t round_end_ms;
    bool is_overtime;        // the round is extended for distant peers (E9)
    uint64_t heard_since_ms; // when heard_now began
    uint32_t heard_now;      // member masks: heard in this period and the last two
    uint32_t heard_last;     // ... and from bit HEARD_VOTERS on: heard to vote
    uint32_t heard_before;
    bool is_told; // a leader has reported its decided slot since startup
    cs_slot told_decided;
    uint64_t cool_until_ms;
    uint64_t back_off_until_ms; // after a stalled phase 1, others stand first (E4)
    bool is_resigning;          // shutting down: the node never leads again
    bool has_handed_over;       // and the transferee has sent nothing as leader yet
    uint64_t handover_pause_ms;
    uint64_t handover_again_ms; // no disk-related handover before this time (E8)
    cs_slot stalled_decided;    // log.decided when it last resigned in a stall (E6)
    uint32_t stall_doublings;   // how often it has resigned at that slot
    cs_slot lag_progress; // log.decided + log.length at the last round end (fetch_tick)
    uint32_t lag_rounds;
    uint64_t lag_since_ms; // the end of the first of them
};

struct sync_sample {
    uint64_t sync_us;
    cs_slot durable_before; // of the log, before the syncs became about this slow
};

struct disk {
    struct sync_sample samples[SYNC_SAMPLES];
    uint64_t sample_count;
    uint64_t finished_ms; // of the latest
    uint64_t in_flight_us;
    uint64_t block;
    bool is_full; // growing writes are refused (507)
};

/* The Config of a ballot above `accepted`, as long as its holder is heard (Z5). */
struct reported_config {
    struct paxos_ballot ballot; // none: there is none
    struct paxos_config config;
    uint64_t until_ms;
};

struct config_exchange {
    struct reported_config reported;
    struct paxos_ballot settled; // the largest ballot known to be settled
    uint64_t led_until_ms;       // a member has reported a settled ballot lately
    uint64_t next_ms;            // of config_exchange_tick()
    uint32_t answering;          // mask: the peers that answered at the last one
    uint64_t change_again_ms;    // after a change that was dropped
    bool is_called;              // a member has sent a Config message since startup (Z8)
    struct paxos_standing standing;
    struct paxos_news foreign; // without has_leader
    uint64_t foreign_until_ms;
    uint64_t
        conflict_until_ms;   // without a leader by then, the node halts (Z19); 0: never
    uint32_t conflict_index; // the peer that has shown other founders
};

struct paxos_core {
    struct paxos_settings settings;
    struct paxos_effects *effects; // during a step only
    uint64_t now_ms;
    uint64_t started_ms; // of the first step: no message was heard before it
    uint64_t random;
    uint32_t role;
    uint32_t halt;
    uint32_t halt_peer;

    uint32_t index_count; // no higher member index has been used since startup
    struct config_exchange exchange;
    struct paxos_config config;
    bool has_synced; // since startup: settings.adopts no longer applies
    bool config_is_durable;
    bool is_start_durable;

    struct paxos_ballot promised;
    struct paxos_ballot accepted;
    struct paxos_ballot promised_durable;
    struct paxos_ballot accepted_durable;
    uint64_t last_token;
    uint64_t durable_token;
    uint64_t promise_token;  // of the record that set `promised`
    uint64_t accepted_token; // of the record that set `accepted`
    uint64_t config_token;
    uint64_t form_nonce; // of the FORM to reply to once Config is durable
    struct unsynced unsynced[UNSYNCED_MAX]; // a ring, in token order
    uint32_t unsynced_first;
    uint32_t unsynced_count;

    struct slot_log log;
    struct repair repair;
    bool is_behind;    // the state machine waits for lost slots (P4, E5)
    bool is_too_small; // the state exceeds this node's limit (S9)
    struct paxos_pull pull;
    cs_slot drop_limit; // slots up to here may be evicted in this step
    struct staging staging;
    struct follower_stream stream;
    struct proposer proposer;
    struct fetch fetch;
    struct reads reads;
    struct paxos_proof proof;
    struct election election;
    struct disk disk;
    struct paxos_life lives[PAXOS_LIVES_MAX];
    uint64_t next_resend_ms;
    uint64_t next_hello_ms;
    struct peer peers[PAXOS_MEMBERS_MAX];
    struct paxos_watermark watermarks[PAXOS_MEMBERS_MAX]; // of the members in `config`
    struct paxos_message scratch; // sink for messages beyond PAXOS_MESSAGES_MAX

    // values of the previous step, for check_invariants()
    struct paxos_ballot last_promised;
    struct paxos_ballot last_accepted;
    cs_slot last_decided;
};

#endif
