/*
 * logging.h - a node's log thread over its simulated disk.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_LOGGING_H
#define CONSENS_TESTS_SIM_LOGGING_H

#include "base/bytes.h"
#include "engine/wal/wal.h"

struct node;
struct world;

enum { LOG_READS_MAX_SIM = 16 };

struct log_read {
    bool is_taken;
    uint64_t life;
    cs_slot first;
    cs_slot last;
    uint32_t max_entries;
    uint64_t max_bytes;
    uint64_t cookie;
    bool is_read;
    struct wal_slice slice;
    bool is_before; // the log has lost that slot since, and begins behind this one:
    cs_slot cut;
    struct paxos_digest cut_chain;
};

struct log_thread {
    struct wal *wal;
    struct cs_buffer queued; // records
    uint32_t *queued_bytes;  // of each
    size_t queued_count;
    size_t queued_capacity;
    struct cs_buffer in_flight; // the block being written
    bool is_busy;
    bool is_sealing;         // the block under way is empty
    bool is_waiting_segment; // WAL_FULL: the block waits for the helper
    bool is_out_of_room;     // as the engine was told
    uint64_t commit_number;  // of the block under way or the last one, in all lives
    uint64_t commit_begun_us;
    uint64_t commit_ends_us;
    uint64_t last_block;  // durable
    bool is_preparing;    // a segment
    uint64_t preparation; // number of the last one begun, in all lives
    uint64_t segment_number;
    uint32_t slowness; // sync times this
    uint64_t slow_change;
    bool is_disk_full;
    bool is_start_full; // the last start found no room
    uint64_t room_change;
    struct wal_base base; // to begin behind; slot 0: none
    cs_slot cut;          // as the engine is told
    struct paxos_digest cut_chain;
    cs_slot first_slot; // likewise
};

struct beginning { // of the log on a disk
    struct wal_base base;
    cs_slot cut;  // slots up to this one are not in the log
    bool is_hurt; // the snapshot: with one more damage it may be lost
    bool is_lost; // ... it cannot be loaded
};

bool logging_open(struct world *world, struct node *node, struct wal_recovery *recovery);
/* The process ends before it serves, and says why; it will be started again. */
void logging_refuse(struct world *world, struct node *node, const char *sentence);
/* The node is up: its log thread begins. */
void logging_begin(struct world *world, struct node *node);
void logging_close(struct node *node);
/* The process ends while it starts, its log open. */
void logging_die_early(struct world *world, struct node *node);
struct cs_buffer logging_pack(struct queued_record **record);
void logging_append(struct world *world, struct node *node, struct cs_view records);
void logging_read(struct world *world, struct node *node, const struct log_read *read);
void logging_commit_done(struct world *world, struct node *node, uint64_t commit_number);
void logging_commit_slow(struct world *world, struct node *node, uint64_t commit_number);
void logging_seal(struct world *world, struct node *node, uint64_t commit_number);
void logging_segment_done(struct world *world, struct node *node, uint64_t preparation);
void logging_read_done(struct world *world, struct node *node, uint32_t index);
void logging_retry_segment(struct world *world, struct node *node, uint64_t preparation);
void logging_set_base(struct world *world,
                      struct node *node,
                      const struct wal_base *base);
/* The log begins behind its base, or an old file of it is removed. */
void logging_cut(struct world *world, struct node *node, uint64_t life);
/* No file of the node grows any more, or they may again. */
void logging_set_room(struct node *node, bool has_room);
void logging_fill_disk(struct world *world, struct node *node, uint64_t for_us);
void logging_make_normal(struct world *world, struct node *node);
void logging_slow_down(struct world *world,
                       struct node *node,
                       uint32_t times,
                       uint64_t for_us);

#endif
