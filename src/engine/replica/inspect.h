/*
 * inspect.h - the settings of a replica, and read-only queries of its state. Pointers into the
 * replica are valid until its next event.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_INSPECT_H
#define CONSENS_ENGINE_REPLICA_INSPECT_H

#include "engine/kv/kv.h"
#include "engine/replica/rejoin.h"
#include "engine/wal/wal.h"
#include "protocol/wire/exposition.h"
#include "protocol/wire/member_info.h"

#include <consens/paxos.h>

#define NO_MEMBER ((uint32_t)PAXOS_MEMBERS_MAX)

enum {
    QUORUM_PATIENCE_MS = 1000, // how long requests wait for a quorum that is not heard
    // The stored responses of idempotency keys may take the state this far past its limit, and
    // those of deletes twice as far.
    REPLICA_ANSWERS_BYTES = 2 * 1048576,
};

struct replica;

struct replica_settings {
    struct paxos_settings core;
    // Read only during replica_new(). It has this node's member info, which gets core.incarnation
    // and core.boot. A digest in core.names that is 0 is taken from that member's info.
    const struct address_book *address_book;
    // With core.has_moved: its info of the last run, if that ended with a clean stop (Z9).
    struct member_info stopped;
    // Limit the node's own requests, and separately the writes that peers have forwarded.
    uint32_t requests_waiting_max;
    uint64_t request_bytes_waiting_max;
    uint32_t batch_commands_max;
    uint64_t batch_bytes_max; // unless it has one command; at most LIMIT_ENTRY_BYTES
    uint32_t eager_slots_max; // in flight, before small batches wait to grow (A7); 0: any
    uint32_t turn_work;       // for decided commands, and for reads (Q1); 0: WORK_OF_TURN
    uint64_t history_bytes;   // of the state machine; 0: LIMIT_HISTORY_BYTES
    uint64_t history_min_bytes; // these three as in struct history_limits
    uint64_t history_retention_ms;
    uint64_t history_retention_revisions;
    uint64_t sessions_max;          // of the state machine; 0: LIMIT_SESSIONS
    uint64_t session_idle_ms;       // used only with sessions_max
    uint64_t responses_limit_bytes; // for tests: replaces the state's limit in X9; 0: no
    // A snapshot is taken when the log since the last one exceeds these bytes plus a part that
    // grows with the state (S1), or this number of slots. 0: no limit.
    uint64_t snapshot_log_bytes;
    uint64_t snapshot_slots;
    uint64_t absence_ms;    // the log keeps the slots of a silent member so long (S12)
    uint64_t segment_bytes; // of a log file, for the disk budget (S10)
    uint64_t snapshot_part_bytes; // sent to a peer in one frame: n * 4 KiB; 0: 1 MiB
    uint64_t state_bytes_max;     // the memory limit of kv_bytes() (S9); 0: none
    uint64_t quota_bytes; // etcd's limit, which excludes kv_etcd_quota_bytes(); 0: none
    uint32_t checkpoint_slots; // between comparisons of states; 0: CHECKPOINT_SLOTS
    // After an adoption the revision rises by `jump`, or else to a number from the clock (M8).
    bool has_jump;
    uint64_t jump;
    bool has_root_token;          // so an adoption suspends etcd's users too (U16)
    uint64_t (*wall_us)(void);    // Unix time. NULL: the clock counts as not set
    const struct wire_rank *rank; // during a takeover (C14); it outlives the replica
    const char *takeover_advice;  // why that waits, or ""; the node keeps it current
    struct rejoin rejoin;         // the replica updates its copy
    bool expects_returning; // server/rejoin: former members may start on old volumes
    bool awaits_bootstrap;  // it began empty, and waits for an order; for messages only
    bool is_unlisted;       // the list of founders omits this node; for messages only
    bool needs_entry;       // it was started as etcd (Z15)
    bool never_founds;      // ... with the state `existing`
};

const struct replica_settings *replica_settings_of(const struct replica *replica);
/* True on a leader that proposes nothing else until it has raised the revision (C10, M8). */
bool replica_must_jump(const struct replica *replica);
/* True if no client has changed a key yet. */
bool replica_is_unwritten(const struct replica *replica);
/* Never NULL; its name is "" while it is unknown. A vacated index keeps its last info. */
const struct member_info *replica_member_info(const struct replica *replica,
                                              uint32_t member);
const struct rejoin *replica_rejoin(const struct replica *replica);
const struct address_book *replica_address_book(const struct replica *replica);
/* The address from which a silent member calls, if this node refuses to dial it (Z9); or NULL. */
const char *replica_refused_address(const struct replica *replica, uint32_t member);
/* The name in that info, or "?". */
const char *replica_name(const struct replica *replica, uint32_t member);
const char *replica_own_name(const struct replica *replica);
/* NULL: no leader is known. */
const char *replica_leader_name(const struct replica *replica);
int64_t replica_turn_work(const struct replica *replica);
uint64_t replica_now_ms(const struct replica *replica);

/* ---- consensus ---- */

const struct paxos_core *replica_core(const struct replica *replica);
const struct paxos_view *replica_view(const struct replica *replica);
/* True while the node prepares or leads under the ballot view.promised. */
bool replica_is_candidate(const struct replica *replica);
bool replica_is_stopping(const struct replica *replica);
/* True if this node or its leader hears a quorum, or the cluster is still forming. */
bool replica_hears_quorum(const struct replica *replica);
/* True after QUORUM_PATIENCE_MS without one: requests that need a quorum are refused. */
bool replica_lacks_quorum(const struct replica *replica);
/* True once a leader has served other nodes for a while, but not this one (H4). */
bool replica_is_cut_off(const struct replica *replica);
/*
 * The status for requests that need the leader, once the node has been cut off (CS_NO_LEADER) or
 * without a quorum (CS_NO_QUORUM) for `patience_ms`. CS_OK: they may wait.
 */
enum cs_status replica_refusal(const struct replica *replica, uint64_t patience_ms);

struct replica_liveness {
    uint64_t quorum_ms;   // when a quorum was last heard; the start counts, too
    uint64_t progress_ms; // when a slot was last decided, or none was waiting
    uint64_t fed_ms;      // when an entry last arrived, or none was due
    // A leader that has served other nodes but not this one since missed_ms (H4), or
    // PAXOS_MEMBERS_MAX.
    uint32_t missed_leader;
    uint64_t missed_ms;
    // A leader has been missed, and has not fed this node since. Heartbeats alone do not end that.
    bool is_in_outage;
    // The last missed leader, until a write of this node is applied or none waits; or
    // PAXOS_MEMBERS_MAX.
    uint32_t awaited_leader;
};

const struct replica_liveness *replica_liveness_of(const struct replica *replica);

static inline bool ballot_is(struct paxos_ballot left, struct paxos_ballot right)
{
    return left.epoch == right.epoch && left.round == right.round &&
           left.node == right.node;
}

/* ---- the state machine ---- */

const struct kv *replica_state(const struct replica *replica);
cs_slot replica_applied(const struct replica *replica);
/* While a command is reported to the observer: its place in the next slot, from 0. */
uint32_t replica_command_index(const struct replica *replica);
/* The last slot of which the state may hold a part: a slot can span several turns (Q1). */
cs_slot replica_newest_slot(const struct replica *replica);
/* The present log time, for the TTL that is left. A follower estimates it from its last slot. */
uint64_t replica_log_time_ms(const struct replica *replica);
/* The time since this log time, also while an idle cluster logs none. */
uint64_t replica_age_ms(const struct replica *replica, uint64_t time_ms);
/* The digest of the state after replica_applied(). */
struct cs_digest replica_digest(const struct replica *replica);
/* The state has all writes that were acknowledged longer ago (R4). UINT64_MAX: unknown. */
uint64_t replica_lag_ms(const struct replica *replica);
/* False while the state is older than the node's membership, so that its rights are void (U13). */
bool replica_has_caught_up(const struct replica *replica);
/* False if the snapshot is lost, so that nothing is known about any key. */
bool replica_has_state(const struct replica *replica);
/* True if the state is restored from a backup and has no revision in its cluster yet (C10). */
bool replica_awaits_cluster(const struct replica *replica);
/* True if the state machine waits for decided slots that are not in memory. */
bool replica_is_behind(const struct replica *replica);
/* True if this node cannot catch up without a peer's snapshot. */
bool replica_is_receiving(const struct replica *replica);
/*
 * A peer's snapshot that is durable here; slot 0: none. To use it, stop the node, call
 * wal_adopt_base() and restart it (S6).
 */
const struct wal_base *replica_received(const struct replica *replica);

// A state has outgrown a node if it exceeds the limit by more than this part of it (S9).
enum { STATE_OUTGROWN_PART = 8 };

struct state_limit {
    uint64_t bytes_max; // of kv_bytes(); UINT64_MAX: none
    bool is_for_disk;   // the disk sets the limit, not the memory
    bool is_confined;   // ... because other files have filled it (W9)
    uint32_t member_index;
};

/* The smallest limit among the voters that are heard (S9). */
struct state_limit replica_state_limit(const struct replica *replica);
/* The limit of this node alone. */
struct state_limit replica_own_state_limit(const struct replica *replica);

/* ---- statistics ---- */

struct peer_stats {
    uint64_t received_bytes;
    struct timings round_trips; // of heartbeats
    uint64_t least_us;          // of them; 0: none
    uint64_t timed_round;       // its reply gives the next one; 0: none
    uint64_t timed_us;          // when it was sent
};

struct replica_stats {
    uint64_t writes_applied;
    uint64_t batches_applied;
    uint64_t frames_dropped;   // malformed, wrong digest, wrong address
    uint64_t slots_repaired;   // decided slots that were lost on disk and rewritten
    uint64_t entries_replaced; // undecided entries that a new leader did not have
    cs_slot replaced_first;    // the range that was replaced last
    cs_slot replaced_last;
    uint64_t snapshots;      // taken of this node's state
    struct timings syncs;    // of the log
    uint64_t log_bytes;      // written
    uint64_t leader_changes; // the first leader counts
    uint32_t leader_index;   // of the last one
    struct peer_stats peers[PAXOS_MEMBERS_MAX];
};

const struct replica_stats *replica_stats_of(const struct replica *replica);
/* A sync plus a round trip to the farthest voter, as far as possible without waits for a CPU. */
uint64_t replica_commit_ms(const struct replica *replica);
/* This node's own writes that are submitted, and have no outcome yet. */
uint32_t replica_count_pending(const struct replica *replica);

struct replica_storage {
    const char *space_error;    // why the log cannot grow; NULL: it can
    const char *snapshot_error; // why the last snapshot failed; NULL: it did not
    const char *damage; // why a restart could not load the snapshot; NULL: none is known
    const char *vanished;    // a log file that has vanished; NULL: none
    uint64_t capacity_bytes; // of the volume, for this node; 0: unknown
    // These three are measured with it, about once a second.
    uint64_t used_bytes; // by all files of the node, with the space that it has reserved
    uint64_t free_bytes; // on the volume
    uint64_t log_file_bytes; // of the segments in use
    uint64_t needed_bytes;   // the capacity for two snapshots and the log (S10)
    // The state's limit on a volume that other files have filled (W9); 0 on any other.
    uint64_t confined_bytes;
    cs_slot log_first_slot;
    uint64_t log_bytes;      // written since the last snapshot
    cs_slot snapshot_slot;   // of the last snapshot; 0: there is none
    uint64_t snapshot_bytes; // 0: unknown
    uint64_t snapshot_ms;    // when it was finished; 0: before this start
    uint64_t history_bytes;  // of the history's files
    bool is_saving;
    bool is_saving_paused; // after a failure
    cs_slot receive_slot;  // of the snapshot that is being received; 0: none
    uint32_t receive_member;
    uint64_t receive_offset;
    uint64_t receive_bytes;
};

struct replica_storage replica_storage_of(const struct replica *replica);
/* True while the log or the snapshot may hold a value that was erased (S17). */
bool replica_owes_erasure(const struct replica *replica);
/* The free disk space that optional files must leave (S10). UINT64_MAX: the disk is full. */
uint64_t replica_reserve_bytes(const struct replica *replica);
/* The snapshot from which a start would continue, once the log has taken all orders. */
struct wal_base replica_next_base(const struct replica *replica);
const struct history_chain *replica_history_chain(const struct replica *replica);

/* ---- faults ---- */

/* The mask of the peers that count as down because their release is too old. */
uint32_t replica_too_old(const struct replica *replica);
/* Why a frame of another release was recently refused, or NULL. Its sender is unknown. */
const char *replica_other_release(const struct replica *replica);
/* The members whose state differed from this node's at the last comparison (S8). */
uint32_t replica_differing(const struct replica *replica);
/* The slots that are lost on disk and under repair, or that caused PAXOS_HALT_LOST; 0: none. */
void replica_lost_slots(const struct replica *replica,
                        cs_slot *out_first,
                        cs_slot *out_last);
uint32_t replica_halt(const struct replica *replica); // enum paxos_halt
uint32_t replica_halt_peer(const struct replica *replica);
/* The cluster level that caused PAXOS_HALT_UNREADABLE; 0: the cause was another. */
uint32_t replica_needed_level(const struct replica *replica);

#endif
