/*
 * internal.h - the private state of a replica, and the calls between the files of this folder.
 *
 * Each file has a section, which begins with the state that the file owns. A file calls only files
 * of later sections.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_INTERNAL_H
#define CONSENS_ENGINE_REPLICA_INTERNAL_H

#include "engine/paxos/member.h"
#include "engine/paxos/search.h"
#include "engine/replica/budget.h"
#include "engine/replica/catch_up.h"
#include "engine/replica/checkpoints.h"
#include "engine/replica/chores.h"
#include "engine/replica/history_chain.h"
#include "engine/replica/inflight.h"
#include "engine/replica/learner_admission.h"
#include "engine/replica/liveness.h"
#include "engine/replica/payloads.h"
#include "engine/replica/peer_addresses.h"
#include "engine/replica/replica.h"
#include "engine/replica/slot.h"
#include "engine/replica/takeover_order.h"
#include "protocol/wire/peer_message.h"

/* ---- proposals.c: submitted writes, and the cluster level ---- */

struct levels {
    cs_slot proposed_slot;      // of the last increase that this node proposed
    struct paxos_ballot ballot; // of that proposal
    uint32_t needed;            // a level in the log that this release lacks; else 0
};

/* When a leader must propose a slot to expire the next key; UINT64_MAX: it need not. */
uint64_t proposals_next_expiry_ms(const struct replica *replica);
/* When a leader must propose the small batch that it holds back; UINT64_MAX: it has none. */
uint64_t proposals_next_batch_ms(const struct replica *replica);

/* ---- forward.c: writes between nodes ---- */

struct origin_seen { // the newest FORWARD frame of a member
    uint64_t boot;
    uint64_t sequence;
    struct paxos_ballot highest;   // in all frames of this member that were new
    struct paxos_ballot forgotten; // frames up to this ballot may have been seen before
};

struct forwarding {
    // On a follower.
    uint64_t sequence;          // of the last FORWARD frame sent
    struct paxos_ballot ballot; // named in that frame
    uint64_t hold_until_ms;     // the leader of that ballot refused; retry then
    uint64_t overdue_ms;        // the last frame may be lost if it is unanswered then
    uint64_t check_ms;          // of the next forward_check_link()
    struct paxos_ballot probed; // the connection to its leader has closed, and has ...
    uint64_t probed_ms;         // ... returned none of the markers since then
    // On a leader.
    struct origin_seen seen[PAXOS_MEMBERS_MAX];
    struct paxos_ballot taken_ballot;      // of the foreign items in the queue
    struct paxos_ballot promised_at_start; // earlier runs led under no larger ballot
    struct wire_refused refused;           // scratch: the frame being filled
};

/* Sends the queue to the leader. While no leader is known, the queue waits. */
void forward_queue(struct replica *replica);
/* Since when no marker has returned over a connection to the leader that closed; or UINT64_MAX. */
uint64_t forward_disconnected_ms(const struct replica *replica);
/* Sends markers, and the last unanswered frame once the link has delivered or lost it. */
void forward_check_link(struct replica *replica);
/* Asks the leader for an empty slot. Returns false if no leader can be asked now. */
bool forward_ask_slot(struct replica *replica);
void forward_receive(struct replica *replica, const struct wire_forward *forward);
void forward_receive_refusal(struct replica *replica, const struct wire_refused *refused);
/* Return foreign items to their nodes: all, or those of a leadership that has ended. */
void forward_refuse_all(struct replica *replica);
void forward_refuse_orphans(struct replica *replica);

/* ---- renewal_results.c: results of renewals for followers that cannot apply them (T6) ---- */

/* Call for each command of another process, after it has been applied. */
void renewal_results_maybe_send(struct replica *replica, const struct slot_run *run);
void renewal_results_receive(struct replica *replica, const struct wire_renewed *renewed);

/*
 * ---- log_repair.c: decided slots that the disk has lost; engine/paxos/repair.c has the others
 * ----
 */

#define LOG_REPAIR_COOKIE UINT64_MAX // of its reads of the log; serve.c counts from 1

struct log_repair {
    struct wal_fault fault; // the slots being searched for; first = 0: none
    struct search search;
    bool is_reading;    // the log is being read for the state machine
    bool was_behind;    // as last reported to the core
    bool was_too_small; // likewise
    struct paxos_entry
        entries[LIMIT_MESSAGE_ENTRIES]; // scratch: copies with their chains
};

/* A read of the log has found that these slots are lost. */
void log_repair_begin(struct replica *replica, const struct wal_fault *fault);
/* Takes decided entries that a member has sent. */
void log_repair_receive(struct replica *replica,
                        const struct paxos_message *message,
                        const struct cs_view *payloads);
/* `slice` is NULL if the log could not be read. */
void log_repair_take_slice(struct replica *replica, const struct wal_slice *slice);
void log_repair_tick(struct replica *replica);
/* Tells the core whether the state machine is fit to lead (E5) or to get a vote (S9). */
void log_repair_notify_core(struct replica *replica);
/* Slots that the new snapshot covers need no repair. */
void log_repair_note_compacted(struct replica *replica);

/* ---- effects.c: steps of the core ---- */

struct event_payloads {
    const struct cs_view *views; // one for each entry of the event
    struct shared *owner;        // of the only one; NULL: they must be copied
};

/* Passes an event to the core and carries out its effects. `payloads`: NULL without entries. */
void effects_step(struct replica *replica,
                  const struct paxos_event *given,
                  const struct event_payloads *payloads);
/*
 * Takes the memory of `batch`. Returns its slot, or 0 if the core accepts none now. `members` wait
 * for the decision.
 */
cs_slot
effects_propose(struct replica *replica, struct cs_buffer *batch, uint32_t members);
/* The same for a slot that raises the cluster level. */
cs_slot effects_propose_level(struct replica *replica, uint32_t level);

/* ---- renewals.c: log time stops for writes that wait (T5) ---- */

struct slot_limit {
    cs_slot slot;
    uint64_t time_ms;
};

struct renewals {                                  // of a leader; UINT64_MAX: no limit
    uint64_t queue_limit_ms;                       // the lowest of the queued writes
    bool has_proposed;                             // since that was computed
    struct slot_limit slots[LIMIT_WINDOW_ENTRIES]; // the undecided ones, by slot
};

/* Call before proposing: gives the newly queued writes their limits. */
void renewals_note_queued(struct replica *replica);
/* The first `count` queued writes are in this slot now. */
void renewals_note_proposed(struct replica *replica, cs_slot slot, uint32_t count);
/* Call after proposing. */
void renewals_note_left(struct replica *replica);
/* For struct paxos_event. */
uint64_t renewals_time_limit_ms(const struct replica *replica);

/* ---- serve.c: log slots for peers ---- */

enum { LOG_READS_MAX = 12 }; // at a time; further ones are dropped, and the peers retry

struct replica_log_read { // a Fetch that is served from disk
    uint64_t cookie;      // 0: free
    uint32_t to;
    struct paxos_ballot ballot;
    cs_slot first;
    cs_slot last;
    cs_slot decided; // when the read began: later slots may have been replaced since
    bool for_repair; // the peer wants a response even if the slots are lost here
};

struct log_reads {
    struct replica_log_read table[LOG_READS_MAX];
    uint64_t last_cookie;
};

void serve_fetch(struct replica *replica, const struct paxos_serve *serve);
/* Completes a read that serve_fetch() began. `slice` is NULL if the log could not be read. */
void serve_slice(struct replica *replica, uint64_t cookie, const struct wal_slice *slice);

/* ---- apply.c: decided slots into the state machine ---- */

STAILQ_HEAD(decided_slots, decided_slot);

/* The decided slots after `applied`. Each retains its payload, which the core may drop. */
struct backlog {
    struct decided_slots slots;
    cs_slot count;
    uint64_t bytes;                    // of their memory
    struct paxos_digest applied_chain; // of slot `applied`, if this process applied it
    int64_t work;                      // left in this turn
    // The first of the slots.
    bool is_begun;
    bool spans_turns;
    uint32_t command_index; // of the present command, from 0
    uint64_t reported_id;   // the own request whose result is being reported; 0: none
    uint64_t work_before;   // kv_work() before the present command
    struct slot_run run;
    struct cs_digest digest_before;
    uint64_t revision_before; // likewise
};

void apply_init(struct replica *replica);
void apply_fini(struct replica *replica);
/*
 * Applies the next slot at once, during a start or a repair. Returns false and halts the replica if
 * this release cannot apply it.
 */
bool apply_entry(struct replica *replica,
                 const struct paxos_entry *entry,
                 struct cs_view payload);
/* Applies decided slots while the turn has work left, unless the replica is behind. */
void apply_decided(struct replica *replica);
/* Renews the work budget and continues to apply. */
void apply_flush(struct replica *replica);
/* Gives a restored state its first revision, as soon as there is a Config (C10). */
void apply_enter_cluster(struct replica *replica);

/* ---- write_quota.c: writes that make the state larger (S9) ---- */

struct growth {
    struct store_shares shares;
    uint64_t refused_bytes; // the growth of the last write that the limit refused
    uint64_t expire_at_ms;  // a refusal may ask for an empty slot again then
};

/* Like write_item_new() and write_item_destroy(). The item is charged with its growth. */
struct write_item *write_quota_new_item(struct replica *replica,
                                        const struct command_origin *origin,
                                        const struct command *command);
void write_quota_end_item(struct replica *replica, struct write_item **item);
void write_quota_flush(struct replica *replica);
/* On a leader: checks the queued writes that this node has received as a follower (S18). */
void write_quota_admit_queued(struct replica *replica);

/* ---- snapshot_receiver.c: a snapshot from a peer ---- */

// As the slot and offset of a request: the sender has stored a range (S14).
#define RANGE_COPIED WIRE_SLOT_SAVING

enum receive_stage {
    RECEIVE_NONE = 0,
    RECEIVE_ASKING,   // a peer for the next range
    RECEIVE_WRITING,  // the range
    RECEIVE_CHECKING, // the whole file
    RECEIVE_PAUSE,    // no peer has a snapshot now
    RECEIVE_DONE,     // the node must restart with it
};

struct receiver {
    enum receive_stage stage;
    uint32_t member_index;  // asked last
    uint32_t asked_members; // mask, of this round
    uint32_t repeats;       // of the request
    uint64_t asked_ms;
    cs_slot least; // the lowest acceptable slot, after a damaged copy; 0: any
    // The file being copied.
    cs_slot slot; // 0: none
    uint32_t slot_member;
    uint64_t offset; // of the next range
    uint64_t file_bytes;
    uint64_t full_until_ms; // it did not fit, so the next request waits for space
    struct wal_base done;
};

void receiver_tick(struct replica *replica);
void receiver_take_part(struct replica *replica, const struct wire_snapshot_part *part);
void receiver_note_lost(struct replica *replica, uint32_t member);
/* The member's directory has left, and its snapshot with it. */
void receiver_forget(struct replica *replica, uint32_t member);
/* Takes the notices whose cookie is 0. */
void receiver_take_notice(struct replica *replica, const struct snapshot_notice *notice);

/* ---- snapshot_sender.c: snapshots for peers and backups ---- */

struct sender {
    bool is_verifying;        // the worker has an ORDER_VERIFY
    uint32_t reading_members; // mask: a range is being read for these peers
    uint32_t backup_count; // backups that have read their first range but not their last
};

void sender_take_ask(struct replica *replica, const struct wire_snapshot_ask *ask);
void sender_take_verdict(struct replica *replica, const struct snapshot_notice *notice);
/* Takes a range that the snapshot worker has read. */
void sender_take_bytes(struct replica *replica, const struct snapshot_notice *notice);

/* ---- saves.c: snapshots of this node's state ---- */

enum save_stage {
    SAVE_NONE = 0,
    SAVE_WALKING,    // through the state, one slice per turn
    SAVE_WRITING,    // the worker has all records; the file is not durable yet
    SAVE_DURABLE,    // compaction waits for the history's file, and for readers
    SAVE_COMPACTING, // set_base() was called
};

struct saving {
    // The snapshot in progress.
    enum save_stage stage;
    uint64_t number; // counts snapshots since the start; the cookie of their orders
    struct snapshot_head head;
    uint64_t begun_ms;
    uint64_t state_bytes;        // kv_bytes() when it began
    uint64_t walked_bytes;       // of the state
    struct cs_buffer records;    // not sent to the worker yet
    uint64_t ordered_bytes;      // of records sent to the worker
    uint64_t unwritten_bytes;    // of those, not written yet
    uint64_t written_ms;         // when the worker last reported progress
    uint64_t log_bytes_at_begin; // log_bytes when it began
    // When to begin the next one.
    uint64_t log_bytes;   // of the log since the last snapshot
    uint64_t retry_at_ms; // after a failure
    bool is_wanted;
    bool is_hurried;     // a peer needs the next snapshot more than it needs the log
    cs_slot applied;     // at the end of the last turn
    uint64_t applied_ms; // when that changed
    // Readers that delay compaction.
    uint64_t held_until_ms;                        // a peer reads the last snapshot
    uint64_t fetching_until_ms[PAXOS_MEMBERS_MAX]; // the member reads the log from disk
    uint64_t backup_from_ms;                       // backups read the last snapshot
    uint64_t backup_until_ms;
    uint64_t durable_ms; // when the snapshot in progress and its history became durable
    struct catch_up catch_up;
    // The last snapshot, which a restart loads.
    struct wal_base base; // slot 0: none
    uint64_t base_revision;
    uint64_t base_bytes; // 0: unknown
    uint64_t base_ms;    // when it was finished; 0: before this start
    cs_slot compacted;   // the last slot that the log no longer has
    cs_slot first_slot;  // wal_first_slot()
    bool is_flawed;      // it is damaged, or a file has vanished, so it must be replaced
    char damage[SNAPSHOT_ERROR_BYTES]; // why a restart could not load it; or ""
    struct history_chain history;
    // Back-pressure: the last sync of the log, while it is withheld from the core.
    struct paxos_event sync;
    uint64_t sync_until_ms; // it is reported then at the latest; 0: none is withheld
};

/* Begins a snapshot if one is due, and continues it. */
void saves_flush(struct replica *replica, bool is_busy);
bool saves_is_writing(const struct saving *saving);
/* True while writes should wait, because the old values that they save fill memory (S3). */
bool saves_is_congested(const struct replica *replica);
/* True if erased values call for a snapshot now (S17). */
bool saves_is_erasure_due(const struct replica *replica);
/* Requests a snapshot that begins after this call. */
void saves_want(struct replica *replica);
/* The same for a peer that is blocked without it: ends all holds, and retries a full disk soon. */
void saves_hurry(struct replica *replica);
/* Keeps the last snapshot and the log after it for a while, because a peer reads it. */
void saves_hold(struct replica *replica);
/* Keeps the log for a while, as far as this lagging member needs it (S11). */
void saves_hold_for_fetch(struct replica *replica, uint32_t member);
/* The member has stored a range of a snapshot, and needs the log after it (S14). */
void saves_note_copied(struct replica *replica, uint32_t member);
/* Like saves_hold(), but limited in total, because the log grows while a slow backup reads. */
void saves_hold_for_backup(struct replica *replica);
/* Aborts the snapshot in progress: the worker writes one file at a time. */
void saves_abandon(struct replica *replica);
/* True if the log grows too quickly for the snapshot in progress, and must wait for it (S1). */
bool saves_is_outrun(const struct replica *replica);
/* When there is more to save. UINT64_MAX: never, or not before the disk responds. */
uint64_t saves_next_ms(const struct replica *replica, bool is_busy);
void saves_note_compacted(struct replica *replica);
/* Takes the notices whose cookie is not 0. */
void saves_take_notice(struct replica *replica, const struct snapshot_notice *notice);

/* ---- space.c: the disk budget ---- */

struct space {
    uint64_t ask_at_ms;
    uint64_t asked_bytes; // the state's size at the last measurement
    bool is_asking;
    bool has_fitted;             // the next snapshot did, at some time since the start
    struct snapshot_usage usage; // as last measured
    uint64_t free_bytes;         // likewise
    uint64_t measured_bytes;     // the most usage and free space until ...
    uint64_t confirm_at_ms;      // ... this time
    uint64_t capacity_bytes;     // the larger of the last two of those; 0: unknown
    struct replica_budget budget;
    struct wal_limit log_limit; // as last sent to the log
};

/* Has the volume measured periodically, and passes the log its limit. */
void space_flush(struct replica *replica);
void space_take_notice(struct replica *replica, const struct snapshot_notice *notice);
/* Compaction has made the last measurement obsolete. */
void space_note_compacted(struct replica *replica);
/* False if a snapshot of this size is known not to fit. */
bool space_fits_snapshot(const struct replica *replica, uint64_t bytes);
/* The size that the log's share lets its records reach; 0 if the capacity is unknown. */
uint64_t space_log_room(const struct replica *replica);
/* The space that the history's files may take (S16). */
uint64_t space_history_room(const struct replica *replica);
/* False if the volume needs a snapshot that is due without delay. */
bool space_allows_delay(const struct replica *replica);
/* True if the log is out of space, so that readers may no longer delay compaction. */
bool space_ends_holds(const struct replica *replica);
/* True if the log cannot be compacted and has begun its last segment. */
bool space_is_for_deletes(const struct replica *replica);

/* ---- peer_stats.c ---- */

void peer_stats_note_sent(struct replica *replica, const struct paxos_message *message);
/* Of replica.frame. */
void peer_stats_note_received(struct replica *replica, size_t frame_bytes);
void peer_stats_note_leader(struct replica *replica);

/* ---- reports.c: digests and size limits of the nodes' states (S8, S9) ---- */

struct reports {
    struct checkpoints checkpoints;
    struct state_limit
        limits[PAXOS_MEMBERS_MAX];        // as last reported, this node's included
    uint64_t heard_ms[PAXOS_MEMBERS_MAX]; // when each node was last heard
    uint64_t boots[PAXOS_MEMBERS_MAX];    // of the runs that have reported last
    // This node's last report, its time and its recipients.
    cs_slot reported_slot;
    struct state_limit reported_limit;
    uint64_t reported_ms;
    uint32_t reported_mask;
    uint64_t saving_ms;      // when this node last reported its snapshot (S13) ...
    uint64_t peer_saving_ms; // ... and when another voter did
};

void reports_init(struct replica *replica);
/* Call after each applied slot. Halts the replica if its state proves to be wrong. */
void reports_note_slot(struct replica *replica);
/* Sets the largest state that the disk allows. */
void reports_set_disk(struct replica *replica, uint64_t bytes_max);
/* The member's directory has left, so its reports no longer count. */
void reports_forget(struct replica *replica, uint32_t member);
/* True if the state exceeds this node's limit. With a vote, it stops the state from growing. */
bool reports_is_too_small(const struct replica *replica);
uint64_t reports_least_limit(const struct replica *replica);
void reports_receive(struct replica *replica, const struct wire_report *report);
/* Sends a report if one is due. */
void reports_flush(struct replica *replica);

/* ---- output.c: frames to peers, records to the log ---- */

enum { HELD_FRAMES_MAX = 1024 }; // frames that wait for a sync; further ones are dropped

struct held_frame {
    uint64_t token; // the frame is sent once this is durable
    uint32_t member_index;
    struct cs_buffer bytes;
};

struct noted_watermarks { // the peers' watermarks, as last written to the log
    uint64_t at_ms;
    struct paxos_watermark members[PAXOS_MEMBERS_MAX];
};

struct replica_output {
    struct held_frame *held; // a ring of HELD_FRAMES_MAX, ordered by token
    uint32_t held_first;
    uint32_t held_count;
    struct noted_watermarks noted;
    // Scratch.
    struct paxos_entry *entries; // ring_entries of them, or LIMIT_MESSAGE_ENTRIES if more
    struct shared **payloads;    // as many
    struct cs_view views[LIMIT_MESSAGE_ENTRIES];
    struct cs_buffer frame;
};

void output_init(struct replica_output *output, const struct paxos_settings *settings);
void output_fini(struct replica_output *output);
/* Sends the frame that the caller has packed into output.frame. */
void output_send_frame(struct replica *replica, uint32_t member);
/* Sends a message of the core. Its entries must be in memory. */
void output_send(struct replica *replica, const struct paxos_message *message);
/*
 * True if `due_ms` has passed, and no frame that the member had sent by then is still in transit.
 * Sends a marker to find that out (A11), so call it once per tick.
 */
bool output_is_overdue(struct replica *replica, uint32_t member, uint64_t due_ms);
/* Sends a heartbeat that the peer only echoes. It overwrites output.frame. */
void output_send_marker(struct replica *replica, uint32_t member, uint64_t round);
/* Sends a message once the token is durable. */
void output_hold(struct replica *replica,
                 const struct paxos_message *message,
                 uint64_t token);
void output_send_held(struct replica *replica);
void output_drop_held(struct replica *replica);
/* Append a record to the log. Its entries are in memory, or are given. */
void output_append(struct replica *replica, const struct paxos_persist *record);
void output_append_slots(struct replica *replica,
                         const struct paxos_persist *record,
                         const struct paxos_entry *entries,
                         const struct cs_view *payloads);
/* Writes the peers' watermarks to the log from time to time. */
void output_note_watermarks(struct replica *replica);

/* ---- members.c: names and addresses (Z9) ---- */

enum trial_ground { // for dialing an address that a process has stated
    TRIAL_KNOWN,    // the process is the member, or the address is the stored one
    TRIAL_PROVEN,   // the member is silent, and has stopped cleanly or is listed there
    TRIAL_SILENT,   // the member is silent, and the silent voters are no quorum
};

struct trial {
    struct member_info info; // without a name: the trial is over
    enum trial_ground ground;
    uint64_t until_ms; // of the trial, then of the pause after it
};

struct address_refusal { // of the address that a process has stated for a silent member
    char address[MEMBER_ADDRESS_BYTES];
    uint64_t since_ms;
    uint64_t until_ms;
};

struct told { // see replica_tell_address()
    char address[MEMBER_ADDRESS_BYTES];
    uint64_t until_ms;
    uint64_t own_until_ms; // the member itself has told it, which outweighs the others
};

struct contact {
    struct paxos_route route;     // as last seen in the core
    struct paxos_id directory;    // of the member, which an applicant does not change
    struct member_info applicant; // of the last one for this member
    uint64_t farewell_ms;         // the route of a vacated index closes then; 0: never
    struct trial trial;
    struct address_refusal refusal;
    struct told told;
    bool uses_fallback;   // the member's stated address is dialed, not the settings' one
    uint64_t turn_ms;     // when the turn of the dialed one began
    uint64_t called_ms;   // when the member last stated its address to this node
    uint64_t answered_ms; // when the member last counted as responding, or the first tick
    uint64_t
        outage_until_ms; // the member was silent with a quorum, and may still be starting
    struct paxos_trace admission; // it waits for the member's info; all zero: none does
    // As last passed to the route callback; "": closed.
    char name[MEMBER_NAME_BYTES];
    char address[MEMBER_ADDRESS_BYTES];
};

struct members {
    struct address_book address_book;
    struct address_book first_address_book; // as it was at the start
    bool is_stored; // the address book has not changed since store_address_book()
    struct contact contacts[PAXOS_MEMBERS_MAX];
    struct cs_buffer infos;     // scratch
    struct frame_sender sender; // of the last frame
    uint32_t roaming;           // see replica_note_roaming()
    uint32_t too_old;           // see replica_note_too_old()
    uint64_t led_ms;            // when this node first had a leader
    bool is_in_touch;           // H2 has been met, or has timed out
};

void members_init(struct replica *replica);
void members_fini(struct members *members);
/*
 * Call after a step of the core, before its messages are sent. Returns the mask of the members
 * whose directory has left.
 */
uint32_t members_note_step(struct replica *replica, const struct paxos_event *event);
/* Passes a trace on. That of an admission waits until the new member's name is known. */
void members_trace(struct replica *replica, const struct paxos_trace *trace);
/* The member info for a Config message to this peer. They are valid until the next call. */
struct cs_view members_pack_infos(struct replica *replica, uint32_t to);
/* True while the member's frames go to an address that is not in the address book yet. */
bool members_is_on_trial(const struct replica *replica, uint32_t member);

/* ---- the replica ---- */

struct replica {
    struct replica_settings settings;
    struct replica_callbacks callbacks;
    struct replica_observer observer;
    struct replica_stats stats;
    uint64_t now_ms; // of the current call
    bool has_ticked;
    bool awaits_cluster;
    bool is_stopping;
    bool has_space; // for the log to grow
    char space_error[512];
    char snapshot_error[SNAPSHOT_ERROR_BYTES]; // "": none
    char vanished[FILES_NAME_BYTES];           // "": none
    enum wire_status other_release; // why its last frame was refused; WIRE_OK: none was
    uint64_t other_release_ms;
    enum paxos_halt halt; // nothing is sent once it is set
    uint32_t halt_peer;
    // old_cluster_calls.c: this node's voter serves another cluster
    uint64_t old_cluster_until_ms;
    uint64_t old_cluster_calls_until_ms; // such a node has called this one

    void *core_memory;
    struct paxos_core *core;
    struct paxos_view view;       // after the last step
    struct paxos_effects effects; // of the last step
    struct payloads payloads;
    struct kv *kv;
    cs_slot applied;
    uint64_t applied_time_ms; // the log time of that slot
    uint64_t applied_at_ms;   // when it was applied
    struct backlog backlog;
    uint64_t compacted_ms; // the last slice of compaction of the state (Q7)

    struct write_queue writes;
    uint64_t gather_until_ms; // a small batch may wait until then (A7)
    struct renewals renewals;
    struct forwarding forwarding;
    struct inflight inflight;
    struct log_repair repair;
    struct log_reads log_reads;
    struct saving saving;
    struct sender sender;
    struct receiver receiver;
    struct takeover_order takeover;
    struct space space;
    struct chores chores;
    struct growth growth;
    struct reports reports;
    struct levels levels;
    struct replica_liveness liveness;
    struct freshness freshness;
    struct replica_output output;
    struct members members;
    struct learner_admission learner_admission;
    uint64_t closed_ms[PAXOS_MEMBERS_MAX]; // when a connection to the peer last closed

    struct wire_frame frame; // the one being received; too large for the stack
};

static inline void set_halt(struct replica *replica, uint32_t reason, uint32_t peer)
{
    replica->halt = reason;
    replica->halt_peer = peer;
}

/* True if a restore wrote the last snapshot (C9). */
static inline bool has_restored_base(const struct replica *replica)
{
    return replica->saving.base.origin.low != 0;
}

#endif
