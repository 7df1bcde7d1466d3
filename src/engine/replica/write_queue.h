/*
 * write_queue.h - the writes that wait to be proposed or forwarded, and their packing into the
 * payload of one slot.
 *
 * The queue is first in, first out. On a leader it also holds foreign items: writes that other
 * nodes have forwarded. An item leaves it when it is proposed, forwarded, refused or withdrawn.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_WRITE_QUEUE_H
#define CONSENS_ENGINE_REPLICA_WRITE_QUEUE_H

#include "base/fair_table.h"
#include "engine/replica/replica.h"
#include "engine/replica/store_shares.h"
#include "protocol/wire/command.h"

#include <bsd/sys/queue.h>

enum write_state {
    WRITE_IDLE = 0, // not submitted
    WRITE_QUEUED,
    WRITE_SENT, // to the leader
    WRITE_PROPOSED,
};

struct write_item {
    union {
        TAILQ_ENTRY(write_item) in_queue;
        LIST_ENTRY(write_item) in_flight; // SENT, PROPOSED: see inflight.h
        struct write_item *next_spare;
    };
    enum write_state state;
    bool is_foreign;            // the queue owns it
    bool is_small;              // it has the size of a spare item
    bool may_renew;             // kv_may_renew()
    bool is_timed;              // QUEUED on a leader: it has the limits below
    bool is_admitted;           // this node, as a leader, has found space for it
    bool is_cancelled;          // write_item_cancel()
    struct paxos_ballot ballot; // SENT, PROPOSED: of the leader that received it
    uint32_t command_bytes;
    uint32_t place_count; // foreign: in the share of `team`; 0: it is not counted there
    uint64_t team;
    struct command_origin origin;
    uint64_t sequence; // SENT or foreign: of its FORWARD frame
    // Log time stops at the first while it is queued, and at the second until it is decided (T5).
    uint64_t queued_limit_ms;
    uint64_t undecided_limit_ms;
    struct growth_charge charge; // see write_quota_new_item()
    uint8_t command[];           // command_pack()
};

struct write_queue {
    TAILQ_HEAD(write_items, write_item) items;
    uint64_t bytes;           // of all commands
    bool may_have_unadmitted; // write_quota_admit_queued() resets it
    uint32_t own_count;
    uint32_t foreign_count;
    uint64_t foreign_bytes;
    struct fair_table foreign_places;
    struct batch_builder builder; // of write_queue_pack()
    // Small items are reused: a slot frees more of them at once than malloc() caches.
    struct write_item *spare;
    uint32_t spare_count;
};

/* Packs the command into an idle item. */
struct write_item *write_item_new(struct write_queue *queue,
                                  const struct command_origin *origin,
                                  const struct command *command);
/* The item must be idle. */
void write_item_destroy(struct write_queue *queue, struct write_item **item);

void write_queue_init(struct write_queue *queue);
/* Frees all items. */
void write_queue_fini(struct write_queue *queue);
void write_queue_push(struct write_queue *queue, struct write_item *item);
void write_queue_remove(struct write_queue *queue, struct write_item *item);

struct write_pack {
    uint32_t count;         // of the items packed
    uint32_t members_mask;  // of the nodes that wait for them
    struct cs_view payload; // in the builder's buffer, which the caller may take
};

/*
 * Packs as many items from the front as the batch limits allow, but at least one if there is any.
 * They stay in the queue until the caller has proposed or forwarded them.
 */
struct write_pack write_queue_pack(struct write_queue *queue,
                                   const struct replica_settings *limits);

#endif
