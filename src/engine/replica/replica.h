/*
 * replica.h - a replicated state machine: the Paxos core, the payloads of its entries, and the
 * key-value state. It has no socket, disk or clock, so the same calls in the same order give the
 * same results. The server (src/node) and the simulator drive the same code.
 *
 *   from the node:     peer frames, completed disk operations, time   -> struct replica_callbacks
 *   from the service:  writes, read barriers, reads of snapshots      -> struct replica_observer
 *
 * Other folders use only this header, inspect.h, origin.h and slot.h.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_REPLICA_H
#define CONSENS_ENGINE_REPLICA_REPLICA_H

#include "engine/replica/inspect.h"
#include "engine/snapshot/worker.h"
#include "engine/wal/queued.h"

struct write_item;

/* The replica's I/O. Views are valid only during the call. */
struct replica_callbacks {
    void *context;
    // Optional tracing of the core: at the start, and after each step before its effects.
    void (*begun)(void *context,
                  const struct paxos_settings *settings,
                  const struct paxos_recovered *recovered,
                  const struct paxos_core *core);
    void (*stepped)(void *context,
                    const struct paxos_core *core,
                    const struct paxos_event *event,
                    const struct paxos_effects *effects,
                    const struct paxos_view *view);
    // A finer clock than that of the events, only for metrics. Optional.
    uint64_t (*clock_us)(void);
    // The frame may be lost. The callee may take its memory and leave the buffer zeroed.
    void (*send_peer)(void *context, uint32_t member, struct cs_buffer *frame);
    // True if a payload of this size should be sent as an attachment. Optional.
    bool (*should_attach)(size_t payload_bytes);
    // Like send_peer, for a frame of wire_pack_head(). The callee may retain the attachment.
    void (*send_attached)(void *context,
                          uint32_t member,
                          struct cs_buffer *frame,
                          struct shared *attachment);
    // Sends a heartbeat, which should overtake other frames (E9). NULL: send_peer is used.
    void (*send_urgent)(void *context, uint32_t member, struct cs_view frame);
    // Sends a frame to the sender of the frame that is being handled (Z5). Optional.
    void (*reply_peer)(void *context, struct cs_view frame);
    // Frames for the member now go to this node; `address` NULL: nowhere. It is called at the first
    // tick and on each change, before the frames that need it. Optional.
    void (*route)(void *context, uint32_t member, const char *name, const char *address);
    // The address book has changed, and the node knows its cluster's members (Z9). Optional.
    void (*store_address_book)(void *context, const struct address_book *address_book);
    // Completed by replica_on_durable().
    void (*append_log)(void *context, struct queued_record **record);
    // Completed by replica_on_slice() with the same cookie.
    void (*read_log)(void *context,
                     cs_slot first,
                     cs_slot last,
                     uint32_t max_entries,
                     uint64_t max_bytes,
                     uint64_t cookie);
    // Completed by replica_on_snapshot(), in order. NULL: snapshots are disabled.
    void (*order_snapshot)(void *context, const struct snapshot_order *order);
    // Limits the disk space of the log (S10). NULL: the log has no limit.
    void (*limit_log)(void *context, const struct wal_limit *limit);
    // Compacts the log up to this snapshot. Completed by replica_on_compacted().
    void (*set_base)(void *context, const struct wal_base *base);
    // The first slot that has an unwritten line in the audit log, or 0. Compaction waits for it
    // (U30). Optional.
    cs_slot (*first_unaudited)(void *context);
    void (*trace)(void *context, const struct paxos_trace *trace);
};

struct read_barriers { // ids rise; 0: none
    uint64_t asked_id; // the id of the barrier that replica_ask_barrier() has just begun
    uint64_t ready_id; // barriers up to this id are passed once ready_slot is applied
    cs_slot ready_slot;
};

/* Reports to the layer above, which may submit, withdraw and destroy writes during a call. */
struct peer_note {         // a message between the services of two nodes; it may be lost
    uint32_t member_index; // of the other node
    uint64_t id;
    bool is_answer;
    struct cs_view body; // of a question: at most WIRE_RESULT_BYTES_MAX
};

struct replica_observer {
    void *context;
    // Called from within the state machine.
    void (*key_changed)(void *context, const struct kv_change *change);
    // `request_id` is 0 unless the command is a write of this process. The observer may change
    // the response.
    void (*command_applied)(void *context,
                            const struct command *command,
                            struct response *response,
                            uint64_t request_id);
    // The leader has applied a write of this process, which this node may never reach (T6).
    void (*leader_applied)(void *context,
                           uint64_t request_id,
                           const struct key_result *result);
    // The write is withdrawn. It was not applied, and never will be (I15).
    void (*write_refused)(void *context, uint64_t request_id, enum cs_status status);
    // More slots may have been applied, or barriers confirmed.
    void (*advanced)(void *context, const struct read_barriers *barriers);
    // Completes replica_read_snapshot(); without data if the range does not exist. `revision` is
    // that of the snapshot. Returns false if the reader has given up.
    bool (*snapshot_read)(void *context,
                          uint64_t request_id,
                          const struct snapshot_notice *part,
                          uint64_t revision);
    // The verdict on a replica_change() with this id. It may come during that call, and more
    // than once. Optional.
    void (*change_judged)(void *context, const struct paxos_change *change);
    void (*note_received)(void *context, const struct peer_note *note); // optional
};

/* ---- start ---- */

/*
 * `recovery` comes from wal_open() and is read only during the call. The next calls are
 * replica_observe(), replica_load() if there is a snapshot, replica_replay() and replica_on_tick().
 */
struct replica *replica_new(const struct replica_settings *settings,
                            const struct replica_callbacks *callbacks,
                            const struct wal_recovery *recovery);
/* All writes must have been destroyed. */
void replica_destroy(struct replica **replica);
void replica_observe(struct replica *replica, const struct replica_observer *observer);
/* See kv_hold_history(). Loading a snapshot ends the hold. */
void replica_hold_history(struct replica *replica,
                          uint64_t revision,
                          uint64_t extra_bytes);
/* Likewise for kv_hold_changes(). */
void replica_hold_changes(struct replica *replica,
                          uint64_t revision,
                          uint64_t extra_bytes);

/*
 * Takes the state of the snapshot recovery.base. Without this call the replica requests a snapshot
 * from its peers, and has no state until it restarts with that one.
 */
void replica_load(struct replica *replica, struct kv **kv);
/* That state, to fill its history before the replay. NULL: there is none, or a restore wrote it. */
struct kv *replica_loaded_state(struct replica *replica);
/* To list the files from which that history came. */
struct history_chain *replica_loaded_chain(struct replica *replica);
/* Records the size of that snapshot's file. One that needed repairs is replaced soon. */
void replica_note_snapshot(struct replica *replica,
                           uint64_t file_bytes,
                           uint64_t repaired_count);

/*
 * Replays one entry. Pass all slots after recovery.base in order, except those that are lost on
 * disk. Slots up to recovered.decided are applied. Returns false if the payload does not decode: a
 * newer release wrote it, or it was corrupted before it was written.
 */
bool replica_replay(struct replica *replica,
                    const struct paxos_entry *entry,
                    struct cs_view payload);
/* Skips slots that are lost on disk. Returns the next slot to replay. */
cs_slot replica_replay_past(struct replica *replica, const struct wal_fault *fault);

/* ---- events of the network and the disk ---- */

/* The replica may retain the frame's attachment (wire_pack_head()). NULL: it has none. */
void replica_on_frame(struct replica *replica,
                      struct cs_view bytes,
                      struct shared *attachment,
                      uint64_t now_ms);
void replica_on_peer_lost(struct replica *replica, uint32_t member, uint64_t now_ms);
/* A connection to or from a peer has opened. */
void replica_on_connected(struct replica *replica, uint64_t now_ms);
/* The record with this token and all earlier ones are durable. */
void replica_on_durable(struct replica *replica,
                        const struct wal_commit *done,
                        uint64_t sync_us,
                        uint64_t now_ms);
/* `slice` is NULL if the log could not be read. */
void replica_on_slice(struct replica *replica,
                      uint64_t cookie,
                      const struct wal_slice *slice,
                      uint64_t now_ms);
void replica_on_snapshot(struct replica *replica,
                         const struct snapshot_notice *notice,
                         uint64_t now_ms);
/* `slot` is the last one that the log no longer has. `first_slot` is wal_first_slot(). */
void replica_on_compacted(struct replica *replica,
                          cs_slot slot,
                          struct paxos_digest chain,
                          cs_slot first_slot,
                          uint64_t now_ms);
/*
 * A read found that the log no longer has the slots up to `slot`. Unless set_base() was called,
 * they are damaged. The snapshot covers them, and peers that need them receive it instead.
 */
void replica_on_truncated(struct replica *replica,
                          cs_slot slot,
                          struct paxos_digest chain,
                          uint64_t now_ms);
/* `error` is a clause that says why the log cannot grow, or NULL if it can. */
void replica_on_space(struct replica *replica, const char *error);
/* A file of the log has vanished from its directory; "": all files are back. */
void replica_on_vanished(struct replica *replica, const char *name);
void replica_on_disk_slow(struct replica *replica, uint64_t sync_us, uint64_t now_ms);

/* ---- a turn, in this order ---- */

/* Sets the time for the calls that have no such parameter. */
void replica_set_time(struct replica *replica, uint64_t now_ms);
void replica_on_tick(struct replica *replica, uint64_t now_ms);
/* Applies the slots that earlier turns have left. Returns false if the replica has halted. */
bool replica_flush_slots(struct replica *replica, uint64_t now_ms);
/* Begins a read barrier (R1). */
void replica_ask_barrier(struct replica *replica);
/* Proposes or forwards the submitted writes. Without a quorum it refuses them. */
void replica_flush_writes(struct replica *replica);
/* False: this node has halted, or the note's member is no peer. */
bool replica_send_note(struct replica *replica, const struct peer_note *note);
/* Founds that cluster, if this is member 0 and it has met all others (C11). */
void replica_found(struct replica *replica, struct paxos_id cluster_id);
/* The leader acts on the next two only in a request that follows its probe (Z12). */
enum { REPLICA_ASK_AGAIN_MS = 5 };
/* Transfers leadership, or asks the leader to. The request may be lost. */
void replica_hand_over(struct replica *replica, uint32_t member);
/* Asks the leader to change a member (Z6). Repeat it until it is judged. */
void replica_change(struct replica *replica, const struct paxos_change *change);
/* Works on snapshots, the disk budget and reports; more slowly while requests wait. */
void replica_flush_background(struct replica *replica, bool is_busy);
uint64_t replica_next_tick_ms(const struct replica *replica, bool is_busy);
/* Resigns the leadership, and accepts no further forwarded writes. */
void replica_stop(struct replica *replica, uint64_t now_ms);
/* Logs the decided slot, so that the next start applies all that this run has applied (N4). */
void replica_note_decided(struct replica *replica);

/* ---- writes ---- */

/* True while submitted writes stay queued, because the log may still be below LEVEL_BASE (K3). */
bool replica_awaits_level(const struct replica *replica);
/* False if the write needs a level above LEVEL_BASE that the state has not reached (K3). */
bool replica_supports(const struct replica *replica, const struct command *command);
/* True if the state is so near its limit that it refuses writes, although small ones may fit. */
bool replica_lacks_room(const struct replica *replica);
/* For the command as it is logged: CS_OK, CS_DISK_FULL, CS_MEMORY_FULL or CS_QUOTA_EXCEEDED. */
enum cs_status replica_check_space(struct replica *replica,
                                   const struct command *command);
/*
 * Copies the command. `request_id` is unique and not 0. Writes that a lost leader has left
 * undecided are resubmitted in the order of their ids.
 */
struct write_item *replica_new_write(struct replica *replica,
                                     const struct command *command,
                                     uint64_t request_id);
/* Queues the write. It is applied at most once for each call. */
void replica_submit(struct replica *replica, struct write_item *item);
/* Stops tracking the write, if it is submitted. One that is in flight may still be applied. */
void replica_withdraw(struct replica *replica, struct write_item *item);
/* Withdraws the write and frees it. */
void replica_end_write(struct replica *replica, struct write_item **item);
bool replica_has_queued_writes(const struct replica *replica);

/* The views point into the item. */
struct command write_item_command(const struct write_item *item);
uint32_t write_item_bytes(const struct write_item *item);
/* True if the write is proposed or forwarded: its outcome is unknown until it is applied. */
bool write_item_is_in_flight(const struct write_item *item);
/* The client has given up the write: if its frame is lost, it is not sent again. */
void write_item_cancel(struct write_item *item);

/* ---- snapshots for backups ---- */

/* The slot of a readable snapshot that is at least this new. 0: none yet, and one is begun. */
cs_slot
replica_find_snapshot(struct replica *replica, cs_slot min_slot, uint64_t min_revision);
/* Reads one range, and keeps the snapshot for a while so that the next one can be read. */
void replica_read_snapshot(struct replica *replica,
                           cs_slot slot,
                           uint64_t offset,
                           uint64_t request_id);

#endif
