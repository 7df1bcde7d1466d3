/*
 * consens/paxos.h - Multi-Paxos on whole logs, as a pure function.
 *
 * This header is internal: it is not installed, and may change in any release. To replicate your
 * own state machine, use libconsens as config/examples/c/state_machine.c does.
 *
 * A core is one replica of one group. paxos_step() takes an event and returns the effects that the
 * caller must carry out. The core uses no clock, disk, socket or random source, allocates nothing
 * and calls only mem* and the CHECK handler, so the same code runs in the server, the simulator and
 * the models.
 *
 * The core knows entries only by slot, time and digests; the caller keeps the payloads.
 * src/engine/paxos/rules.md explains rule ids such as A7. A parameter `member` is a member index.
 *
 * After every paxos_step() the caller must, in this order:
 *   1. BODIES   keep the payloads that the core now refers to: after PROPOSE, the proposed one if
 *               proposed_slot is not 0; after MESSAGE, those of the message's entries
 *               taken_first .. taken_first + taken_count - 1.
 *               Payloads of slots <= paxos_view_of().base may be dropped.
 *   2. PERSIST  if persist.kind is not NONE: append the record to the log, in token order.
 *               Once it and all earlier records are durable, step PAXOS_EVENT_PERSISTED with
 *               its token (one event may cover all tokens up to it).
 *   3. SEND     messages_now at any time; messages_after_sync once after_sync_token is durable
 *               (D1). Messages may be lost, duplicated or reordered. If paxos_is_reply(), one
 *               goes to the sender of the event's message, whatever `to` is. Any other message
 *               goes to the address of paxos_route_of(to), if one is known.
 *   4. APPLY    entries up to `decided`, in slot order, each once.
 *   5. ANSWER   reads up to read_ready_id once applied >= read_ready_slot.
 *   6. SERVE    if serve.wanted: send the given slots as PAXOS_ENTRIES (paxos_stamp()).
 *   7. PULL     while pull.slot is not 0: receive a snapshot of that slot or a later one from
 *               member pull.from, and restart with it (paxos_fate_of_log()). On failure,
 *               step PAXOS_EVENT_PULL_FAILED (S6).
 *   8. HALT     if halt is not NONE: stop sending, report the reason, end the process.
 *
 * Thread: any one at a time; a core belongs to its caller's thread.
 */
#ifndef CONSENS_PAXOS_H
#define CONSENS_PAXOS_H

#include <consens/paxos_message.h>

#include <stddef.h>
#include <stdint.h>

/* ---- limits ------------------------------------------------------------------------ */

enum {
    PAXOS_MESSAGES_MAX = 64, // per array and step; further ones are dropped
    PAXOS_TRACES_MAX = 16,   // per step
    PAXOS_LIVES_MAX = 64,    // earlier boots that a node's own disk records
};

/* ---- events ------------------------------------------------------------------------ */

enum paxos_event_type {
    PAXOS_EVENT_TICK = 1,  // time has passed; due at paxos_view_of().next_tick_ms
    PAXOS_EVENT_MESSAGE,   // `message`: decoded, frame digest verified
    PAXOS_EVENT_PERSISTED, // records up to `token` are durable; took `sync_us`
    PAXOS_EVENT_PROPOSE,   // `entry`: payload_bytes, type, digest are set
    PAXOS_EVENT_READ,      // a linearizable read arrived; see read_ready_id
    PAXOS_EVENT_PEER_LOST, // the connection to member `peer` closed: only a hint
    PAXOS_EVENT_DISK_SLOW, // the running sync has taken `sync_us` so far
    PAXOS_EVENT_DISK_ROOM, // `has_room` changed: whether growing writes fit (W6)
    PAXOS_EVENT_RESIGN,    // shutdown: transfer leadership, never lead again
    PAXOS_EVENT_BEHIND,    // `is_behind` (E5) or `is_too_small` changed
    PAXOS_EVENT_HAND_OVER, // a client asks for member `peer` to lead (E8)
    PAXOS_EVENT_CUT, // the log is compacted up to `cut`: a durable snapshot covers these
                     // slots, and they are no longer served (S6)
    PAXOS_EVENT_PULL_FAILED, // effects.pull failed; another offer may be taken
    PAXOS_EVENT_CHANGE,      // `change`: id, name, kind. Repeat it until it has a verdict
    PAXOS_EVENT_FOUND,     // member 0 founds `cluster_id`, if it has met all others (C11)
    PAXOS_EVENT_CONNECTED, // a connection to or from a peer has opened: only a hint
};

struct paxos_event {
    uint32_t type;
    uint32_t peer;
    uint64_t now_ms; // monotonic; set in every event
    uint64_t token;
    uint64_t block; // PERSISTED: number of the last durable block
    uint64_t sync_us;
    uint32_t has_room;
    struct paxos_entry entry;
    bool is_behind;    // the state machine waits for lost slots (P4)
    bool is_too_small; // the state exceeds this node's limit (S9)
    cs_slot cut;
    struct paxos_digest cut_chain; // chain(cut)
    uint32_t waiting_members;      // PROPOSE: mask of members with waiting clients (A6)
    const struct paxos_message *message;
    struct paxos_change change;
    struct paxos_id cluster_id;
    uint64_t time_limit_ms; // set in every event: log time stops there (T5); 0: nowhere
};

/* ---- effects ----------------------------------------------------------------------- */

// PROMISE, SYNC and CONFIG also change the superblock.
enum paxos_persist_kind {
    PAXOS_PERSIST_NONE = 0,
    PAXOS_PERSIST_PROMISE, // `promised` increased; no entries
    PAXOS_PERSIST_APPEND,  // entries extend the log
    PAXOS_PERSIST_SYNC,    // entries replace the log from first_slot on, and accepted =
                           // promised, atomically
    PAXOS_PERSIST_FETCHED, // decided entries replace the log from first_slot on;
                           // `accepted` is unchanged (A8)
    PAXOS_PERSIST_CONFIG,  // paxos_config_of() changed
    PAXOS_PERSIST_REPAIR,  // lost entries, rewritten (P4, P5). The log's ballots, length
                           // and chain are unchanged
    PAXOS_PERSIST_NOTE,    // written by the caller, without a token: watermarks (G3)
};

struct paxos_persist {
    uint32_t kind;
    uint32_t entry_count; // entries first_slot .. first_slot+entry_count-1
    uint64_t token;       // increases by one per record
    cs_slot first_slot;
    struct paxos_ballot promised; // the state after this record
    struct paxos_ballot accepted;
    cs_slot decided; // a hint: a lower bound of the decided slot
    cs_slot length;
    struct paxos_digest chain; // chain(length)
};

enum paxos_refusal : uint32_t { // why an entry was definitely not proposed
    PAXOS_REFUSED_NOT = 0,
    PAXOS_REFUSED_NOT_LEADER,
    PAXOS_REFUSED_WINDOW_FULL,  // too many slots are undecided (A7)
    PAXOS_REFUSED_HANDING_OVER, // another node is about to lead (E8)
};

enum paxos_halt : uint32_t {
    PAXOS_HALT_NONE = 0,
    PAXOS_HALT_DIVERGED,    // two decided prefixes differ
    PAXOS_HALT_AMNESIA,     // a peer remembers more of this node than its disk has (G2)
    PAXOS_HALT_CLONE,       // the member runs on another copy of this directory (G6)
    PAXOS_HALT_WIPED,       // empty, but peers know this node; `joins` is not set
    PAXOS_HALT_LOST,        // a slot that may have been chosen has no copy left (P4)
    PAXOS_HALT_UNREADABLE,  // set by the caller: a decided payload cannot be decoded
    PAXOS_HALT_REPLACED,    // another directory now has this member index (Z7)
    PAXOS_HALT_STATE,       // set by the caller: the state in memory is corrupt
    PAXOS_HALT_OUTVOTED,    // set by the caller: a quorum of peers has another state (S8)
    PAXOS_HALT_REMOVED,     // this node is no longer a member; not an error (Z7)
    PAXOS_HALT_NEW_INDEX,   // a learner must restart with the member index halt_peer (Z6)
    PAXOS_HALT_CALLED,      // a cluster of one is a member of another cluster (Z8)
    PAXOS_HALT_APPOINTMENT, // old directories disagree about a member (Z19)
};

/*
 * True if the halt means that this data directory is stale (it may not be the newest). The caller
 * then restarts the node as a learner (M1).
 */
bool paxos_halt_is_stale(uint32_t halt);

enum paxos_trace_kind {     // role changes and similar, for logs and tests
    PAXOS_TRACE_FORMED = 1, // Config durable here
    PAXOS_TRACE_STARTED,    // START durable here
    PAXOS_TRACE_CHECK_PASSED,
    PAXOS_TRACE_TAKE_OVER, // ballot
    PAXOS_TRACE_PROMISED,  // ballot
    PAXOS_TRACE_LEADING,   // ballot, slot = S_b (not yet decided)
    PAXOS_TRACE_STEP_DOWN, // ballot = the one that ended the leadership (A10)
    PAXOS_TRACE_SYNCED,    // follower: ballot, slot = length
    PAXOS_TRACE_FETCHED,   // slot = new decided
    PAXOS_TRACE_OVERTAKEN, // ballot = abandoned by its proposer (P2)
    PAXOS_TRACE_HANDOVER,  // peer = target
    PAXOS_TRACE_NACKED,    // ballot
    PAXOS_TRACE_FAULTY,    // slot = first lost one: this node abstains (P5)
    PAXOS_TRACE_REPAIRED,  // slot = end of the repaired range
    PAXOS_TRACE_WHOLE,     // slot = length: no lost slots remain, the node votes again
    PAXOS_TRACE_DAMAGED,   // set by the caller: slot = first lost decided slot (P4)
    PAXOS_TRACE_MEMBER,    // this learner became a member; slot = length (M4)
    PAXOS_TRACE_PULL,      // this node needs a snapshot of this slot from `peer` (S6)
    PAXOS_TRACE_ADMITTED,  // peer = member that this node's new Config has added ...
    PAXOS_TRACE_PROMOTED,  // ... given a vote
    PAXOS_TRACE_DEMOTED,   // ... made a replica
    PAXOS_TRACE_REMOVED,   // ... dropped
    PAXOS_TRACE_ALONE,     // a stale directory goes on as a cluster of one (Z8)
};

struct paxos_trace {
    uint32_t kind;
    uint32_t peer;
    struct paxos_ballot ballot;
    cs_slot slot;
};

struct paxos_serve {
    bool wanted;
    uint32_t to;
    struct paxos_ballot ballot; // for the ENTRIES message
    uint32_t for_repair;        // 1: if `first` is lost here too, send an empty ENTRIES
    cs_slot first;
    cs_slot last; // send as many from `first` on as fit in one message. Slots above
                  // view.length are on disk only
};

struct paxos_pull { // a snapshot that this node needs from a peer (S6)
    cs_slot slot;   // of this slot or a later one; 0: none is needed
    uint32_t from;  // member that offered it
};

struct paxos_effects {
    struct paxos_persist persist;
    uint32_t taken_first; // the event's entries whose payloads to keep: see BODIES
    uint32_t taken_count;
    uint32_t now_count;
    uint32_t after_sync_count;
    uint64_t after_sync_token; // messages_after_sync wait for this token
    struct paxos_message messages_now[PAXOS_MESSAGES_MAX];
    struct paxos_message messages_after_sync[PAXOS_MESSAGES_MAX];
    cs_slot decided;         // always set
    bool has_entries;        // a member sent ENTRIES without a ballot
    uint64_t read_id;        // READ: the id assigned to this read
    uint64_t read_ready_id;  // reads with an id <= this are confirmed ...
    cs_slot read_ready_slot; // ... at this slot
    cs_slot proposed_slot;   // PROPOSE: 0 if refused
    enum paxos_refusal refusal;
    enum paxos_halt halt;
    uint32_t halt_peer; // member whose message caused the halt
    struct paxos_change
        answer; // to a CHANGE event of this or an earlier step; id 0: none
    struct paxos_serve serve;
    struct paxos_pull pull; // always set
    uint32_t trace_count;
    struct paxos_trace traces[PAXOS_TRACES_MAX];
};

/* ---- a core ------------------------------------------------------------------------ */

struct paxos_settings {
    uint32_t member_index;
    // of the founders; after a change of members, any above its index
    uint32_t member_count;
    uint64_t names[PAXOS_MEMBERS_MAX]; // digests, not 0: the founders' and this node's
    struct paxos_id incarnation;       // of the data directory; new for a learner (M1)
    struct paxos_id fresh_cluster_id;  // random; used if this node forms the cluster (C8)
    uint64_t boot;                     // durable before init
    uint64_t nonce;                    // random, per process; never 0
    uint64_t seed;                     // of the jitter generator
    uint64_t now_ms;
    uint32_t heartbeat_ms;      // length of an election round; 50
    uint32_t idle_heartbeat_ms; // in an idle group; 0: same as heartbeat_ms
    uint32_t patience_min_ms;   // a round's wait for a silent, connected peer (E9); 150
    uint32_t resend_ms;         // until an unanswered message is resent; 100
    uint32_t stall_ms;          // timeout for lack of progress; 1,000
    uint32_t read_retry_ms;     // until a read request is resent (R3); 150
    uint32_t window_entries;    // proposed but undecided slots (A7); >= 1
    uint64_t window_bytes;      // the same in payload bytes; one entry always fits
    uint32_t ring_entries;    // power of two >= 4 x window_entries: slots kept in memory
    uint64_t ring_bytes;      // payload bytes kept for decided slots in the ring
    uint32_t message_entries; // per Accept or AcceptSync chunk; >= 1
    uint64_t message_bytes;   // the same in payload bytes; one entry always fits
    bool joins;               // --join: peers may fill an empty directory (M1)
    bool has_moved;           // it last was a member at another address (G6)
    bool is_replica;          // --replica: it asks to be admitted without a vote (Z6)
    bool is_restored;         // the cluster began with a backup: it ignores calls (Z8)
    bool awaits_order;        // it founds a cluster only on PAXOS_EVENT_FOUND (C11)
    bool probes;      // the caller proposes an entry while view.wants_entry is set (Z12)
    bool adopts;      // --adopt: directories are trusted as is, and all must promise (M1)
    uint32_t tell_ms; // idle time before decisions are reported (A6); 2. 0: resend_ms
    uint32_t read_widen_ms; // until a read round goes to all members (R6); 2. 0: at once
    uint32_t vote_trip_ms;  // round trips count as at least this long for votes (A12); 0
    struct paxos_id origin; // identifies the restored backup (C9); otherwise none
};

/* The state recovered from disk. All zero for a new directory. */
struct paxos_recovered {
    struct paxos_config config;
    struct paxos_ballot promised;
    struct paxos_ballot accepted;
    cs_slot decided;       // hint; <= length
    cs_slot decided_whole; // with lost slots: `decided` once they are repaired
    cs_slot length;
    uint64_t block; // number of the last durable block with records
    uint64_t token; // last token used; the next record gets token + 1
    // The log on disk holds the slots after `cut`. Earlier slots are deleted or lost, and covered
    // by a snapshot (S5). 0: there are none.
    cs_slot cut;
    struct paxos_digest cut_chain;  // chain(cut)
    cs_slot base;                   // tail holds slots base+1 .. length; base <= decided
    struct paxos_digest base_chain; // chain(base)
    uint64_t base_time_ms;          // log time of base; needed only if base == decided
    struct paxos_digest length_chain; // chain(length)
    uint32_t tail_count;              // at most ring_entries
    const struct paxos_entry *tail;   // the entries after base, in order, with chains.
                                      // Slots missing among them are lost (P5); all of
                                      // those are > decided
    struct paxos_watermark watermarks[PAXOS_MEMBERS_MAX];
    struct paxos_life lives[PAXOS_LIVES_MAX]; // newest last; unused ones are zero
};

/* A snapshot's position in the log, from its file header. */
struct paxos_snapshot {
    cs_slot slot;              // it holds the state after this decided slot
    struct paxos_digest chain; // chain(slot)
    uint64_t time_ms;          // log time of slot
};

enum paxos_log_fate { // the effect of a snapshot on the log (S6)
    PAXOS_LOG_STAYS = 1,
    PAXOS_LOG_BEGINS_ANEW, // it is now empty and continues after the snapshot's slot
    PAXOS_LOG_DIVERGED,    // it has decided other entries: PAXOS_HALT_DIVERGED
};

enum paxos_role {
    PAXOS_FORMING = 1, // no durable START yet (C8)
    PAXOS_RECOVERING,  // recovering: the startup check has not passed yet (G2)
    PAXOS_FOLLOWER,
    PAXOS_PREPARING,
    PAXOS_LEADER,
};

struct paxos_view {
    uint32_t role;
    uint32_t leader_index; // PAXOS_MEMBERS_MAX: none known
    struct paxos_ballot promised;
    struct paxos_ballot accepted;
    struct paxos_ballot leader;
    cs_slot base; // slots <= base are not in memory; read them from the log
    cs_slot length;
    cs_slot durable;
    cs_slot decided;
    cs_slot sync_length; // leader: S_b
    bool can_propose;    // leader, phase 1 done, window open, not handing over
    bool wants_entry;    // leader: any entry, to test the members' disks (Z12)
    bool needs_jump;     // leader: its next entry must raise the revision (M8)
    bool knows_members;  // it has had a leader, or has heard a member that had one
    uint32_t members;    // mask, in paxos_latest_of(); before forming, the founders
    uint32_t voters;     // those of them that have a vote
    uint32_t peers;      // mask: other nodes that messages are exchanged with
    bool quorum_heard;   // of voters, self included, in the last two heartbeat rounds; or
                         // its leader hears one
    uint32_t heard_mask; // members heard in those rounds, self included
    uint32_t voter_mask; // those that vote: no learner, not recovering, no lost slots
    bool happy;
    cs_slot lost_first; // the first range of lost slots (P5); 0: none
    cs_slot lost_last;
    cs_slot held; // length of the log on disk, lost slots included; >= length
    uint64_t next_tick_ms;
    uint64_t last_token; // of the newest persist record
    uint64_t durable_token;
};

struct paxos_core;

/* The memory that a core with these settings needs, in bytes. */
size_t paxos_core_bytes(const struct paxos_settings *settings);

/*
 * True if a directory with this Config matches the member index and cluster of the settings.
 * `config` may hold any bytes.
 */
bool paxos_config_fits(const struct paxos_settings *settings,
                       const struct paxos_config *config);

/*
 * Decides what a start does with the log under this node's snapshot, whether written locally (S5)
 * or received from a peer (S6). Reads only the log's slots and chains. The caller carries the
 * decision out, also on disk, and counts the snapshot's slot as decided, before paxos_init().
 */
enum paxos_log_fate paxos_fate_of_log(const struct paxos_recovered *log,
                                      const struct paxos_snapshot *snapshot);

/*
 * Creates a core in `memory`: aligned to 16, paxos_core_bytes() long, owned by the caller and valid
 * while the core is used. `recovered` is read only during the call; its Config is none or passes
 * paxos_config_fits(). The first event is a TICK.
 */
struct paxos_core *paxos_init(void *memory,
                              const struct paxos_settings *settings,
                              const struct paxos_recovered *recovered);

/* Handles one event and overwrites `effects`. The caller's duties are listed at the top. */
void paxos_step(struct paxos_core *core,
                const struct paxos_event *event,
                struct paxos_effects *effects);

struct paxos_view paxos_view_of(const struct paxos_core *core);

/* The decided slot that the leader last reported; 0: none since startup. */
cs_slot paxos_leader_told(const struct paxos_core *core);

/* Every write that was acknowledged before at_ms is in a slot up to `slot`. */
struct paxos_proof {
    bool is_given; // false: none since startup
    cs_slot slot;  // it may never be decided
    uint64_t at_ms;
};

/* The proof that came last (R4). An earlier one may have a later time. */
struct paxos_proof paxos_proof_of(const struct paxos_core *core);

/* The log time that an entry proposed now would get; 0: this node is not the leader. */
uint64_t paxos_log_time(const struct paxos_core *core, uint64_t now_ms);

/* The entry at a slot in (base, length]. Valid until the next step. */
const struct paxos_entry *paxos_entry_at(const struct paxos_core *core, cs_slot slot);

/* chain(slot) for slot in [base, length]. */
struct paxos_digest paxos_chain_at(const struct paxos_core *core, cs_slot slot);

/* Both are stored in the superblock. Valid until the next step. */
const struct paxos_config *paxos_config_of(const struct paxos_core *core);
const struct paxos_watermark *paxos_watermarks_of(const struct paxos_core *core);

/*
 * The Config of the latest ballot among this node and those that it hears (Z5). Generation 0 may
 * lack the names. Valid until the next step.
 */
const struct paxos_config *paxos_latest_of(const struct paxos_core *core);

/* Masks of member indexes. Pure. */
uint32_t paxos_config_members(const struct paxos_config *config);
uint32_t paxos_config_voters(const struct paxos_config *config);

/* True if a Config after a change of members is consistent. It may hold any bytes. Pure. */
bool paxos_config_is_valid(const struct paxos_config *config);

/* The index of the member with this name digest; PAXOS_MEMBERS_MAX: none. Pure. */
uint32_t paxos_config_find(const struct paxos_config *config, uint64_t name);

struct paxos_route {             // the node to which messages for a member index go
    uint64_t name;               // digest; 0: the index is vacant
    struct paxos_id incarnation; // none before the cluster has formed
    bool is_applicant; // it is no member yet, and has asked the leader with --join
};

struct paxos_route paxos_route_of(const struct paxos_core *core, uint32_t member);

/* Fills in type and header of a message that the caller sends itself (SERVE). */
void paxos_stamp(const struct paxos_core *core,
                 uint32_t type,
                 uint32_t to,
                 struct paxos_message *out_message);

/* True if the message goes back on the connection of the step's message (Z5, G6). */
bool paxos_is_reply(const struct paxos_message *message);

/* True if the message should overtake others on its link (E9): a heartbeat or its reply. */
bool paxos_is_urgent(const struct paxos_message *message);

/*
 * False while messages that the peer sent before `since_ms` may still be in flight. A heartbeat
 * with PAXOS_ROUND_MARKER, sent after that time, settles the question (A11).
 */
bool paxos_is_drained(const struct paxos_core *core, uint32_t member, uint64_t since_ms);

/* chain(slot) from chain(slot-1). Pure. */
struct paxos_digest paxos_chain_next(struct paxos_digest previous,
                                     const struct paxos_entry *entry);

/* -1, 0 or 1. */
int paxos_ballot_compare(struct paxos_ballot left, struct paxos_ballot right);

/* q1 and q2: every phase 1 quorum intersects every phase 2 quorum (T4). */
uint32_t paxos_quorum_promise(uint32_t member_count);
uint32_t paxos_quorum_accept(uint32_t member_count);

/* Names for logs, tests and status: "leader", "amnesia", ... Never NULL. */
const char *paxos_role_name(uint32_t role);
const char *paxos_halt_name(uint32_t halt);
const char *paxos_trace_name(uint32_t kind);

#endif
