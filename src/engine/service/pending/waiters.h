/*
 * waiters.h - pending requests: a fixed table, indexed by request id, with deadlines.
 *
 *   write:     SUBMITTED to the replica, until it is applied
 *   read:      BARRIER -> [REVISION] -> [READY: for budget]
 *   long poll: HELD until its key changes; after a timeout it passes a barrier like a read
 *   transfer:  HANDOVER, until the target is the leader
 *   members:   CHANGE_QUEUED -> CHANGING, from the first attempt to the leader's verdict
 *   backup:    BACKUP, until a part of a snapshot has been read
 *
 * The state also determines the response at the deadline (responder.c).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_WAITERS_H
#define CONSENS_ENGINE_SERVICE_PENDING_WAITERS_H

#include "base/fair_table.h"
#include "base/prefetch.h"
#include "engine/service/access/callers.h"
#include "engine/service/pending/number_tree.h"
#include "engine/service/pending/wait_index.h"
#include "engine/service/results/reads.h"
#include "protocol/api/request.h"

#include <bsd/sys/tree.h>
#include <consens/paxos.h>

struct audit_entry;
struct group;
struct write_item;

enum waiter_state : uint32_t {
    WAITER_FREE = 0,
    WAITER_SUBMITTED,
    WAITER_BARRIER,
    WAITER_REVISION,
    WAITER_READY,
    WAITER_HANDOVER,
    WAITER_HELD,
    WAITER_BACKUP,
    WAITER_CHANGE_QUEUED,
    WAITER_CHANGING,
};

struct waiter_list { // first in, first out; a waiter is in at most one
    struct waiter *first;
    struct waiter *last;
    uint32_t count;
};

enum { WAITER_LANES = 1024 }; // connections rarely share a lane

struct waiter_lanes { // by connection; they take turns
    struct waiter_list lists[WAITER_LANES];
    bool has_waiters; // false: all lanes are empty
    uint32_t next;
};

/*
 * The parts are ordered by how many requests use them. A request sets and clears only the parts
 * that it needs, and the others stay zero, so a put touches two cache lines of its waiter.
 */
struct waiter {
    // Every request
    alignas(CACHE_LINE_BYTES) uint64_t id; // increases by one with each request
    uint64_t client;                       // as given to service_on_request()
    uint64_t ticket;                       // the client's id of the request
    struct identity identity;
    struct audit_entry *audit_entry; // audit_begin(); NULL: the request is not logged
    struct write_item *item;         // writes
    struct waiter *next;             // in its hash chain, or in the free list
    struct waiter_list *list;        // NULL: in none
    TAILQ_ENTRY(waiter) by_deadline;
    uint64_t deadline_ms;
    uint64_t slow_ms; // a response from then on is slow (slow_log.h)
    enum waiter_state state;
    enum op operation;
    uint32_t held_bytes;
    uint16_t place_count; // in its team's share; 0: it is not counted there
    bool is_in_order;     // its deadline is in the list, not in the tree
    bool is_plain_write;  // a write of one operation that is not cancellable
    bool is_cancellable;  // request_needs_client() or request_may_be_dropped()

    // All but plain writes
    // Reads: the bytes of the views in `read`. Writes: the key of their queue. Changes: the
    // member's name, with a NUL. A small buffer is kept for the next request.
    struct cs_buffer key;
    struct waiter *list_next;
    struct waiter *list_previous;
    uint64_t timeout_ms;
    uint64_t wait_until_ms; // end of the long poll; 0: it cannot be held
    uint64_t min_revision;  // reads; 0: any
    uint64_t connection;    // reads and backups: as in the request
    uint64_t barrier_id;    // BARRIER
    cs_slot slot;           // after BARRIER: the slot that the leader has confirmed
                            // BACKUP: of the snapshot; 0: none yet
    cs_slot min_slot;       // BACKUP: the snapshot must include this slot
    uint64_t offset;        // BACKUP: of the part
    uint32_t target;        // HANDOVER, changes: member index; NO_MEMBER: not known
    uint32_t lane;          // of its connection
    uint64_t charge;        // SUBMITTED: see charges.h
    uint64_t charged_ms;
    struct state_read read;
    struct page_scan *scan; // READY reads; NULL: none is in progress
    uint64_t scan_revision;
    uint64_t scan_work;
    struct cs_buffer page; // the scan's items

    // Cancellable requests
    struct wait_entry entry;             // without a deadline
    struct subscription subscription;    // HELD reads: by key
    struct subscription idempotency_key; // HELD writes
    struct group *group;                 // HELD writes: see queues.h
    RB_ENTRY(waiter) by_place;
    TAILQ_ENTRY(waiter) in_queue;
    uint64_t place;    // queue position; the lowest is served first
    int descriptor;    // as in the request
    bool needs_client; // only such a request can be held
    bool is_untried;   // writes: held without having been proposed
    bool has_turn;     // writes: the queue of `key` waits for its outcome
    bool waits_for_prefix;
    bool must_be_undoable;    // writes: each attempt passes deletion_check.h
    bool has_unless_revision; // reads that wait for a change
    uint64_t unless_revision;
    struct share share; // of a long poll
};

/* True if a handover or a change of members may already take effect. */
static inline bool waiter_has_ordered(const struct waiter *waiter)
{
    return waiter->state == WAITER_HANDOVER || waiter->state == WAITER_CHANGING;
}

struct waiters {
    void *memory; // of the table, which is aligned within it
    struct waiter *table;
    uint32_t capacity;
    uint32_t count;
    uint32_t anonymous_count; // of those, the ones admitted without a credential
    uint32_t used;            // table[used..] has never been allocated
    struct waiter *free_first;
    struct waiter **chains; // chains[id & mask]
    uint64_t mask;
    uint64_t last_id;
    uint64_t held_bytes; // keys and commands of all waiters
    uint64_t held_bytes_max;
    uint64_t counted_bytes; // in the memory budget
    struct fair_table places;
    uint64_t *holders; // of those places, at the waiters' indexes
    // Most requests have the same timeout, so their deadlines arrive in order and form a list. The
    // tree has the other deadlines.
    TAILQ_HEAD(waiter_order, waiter) in_order;
    struct number_tree deadlines;
    struct number_tree revisions; // of waiters in state REVISION
    // Few waiters are in these trees, so the nodes lie apart from the table, at the same indexes.
    struct number_node *deadline_nodes;
    struct number_node *revision_nodes;
};

/* Reports the waiters to the memory budget. Call it in each turn. */
void waiters_count_memory(struct waiters *waiters);

void waiters_init(struct waiters *waiters, uint32_t capacity, uint64_t held_bytes_max);
/* Frees the keys, not the items. */
void waiters_fini(struct waiters *waiters);

/* Adds a waiter with the next id and the request's deadline. NULL: the table has no capacity. */
struct waiter *waiters_add(struct waiters *waiters,
                           uint64_t client,
                           const struct request *request,
                           uint64_t now_ms);
/* A large request counts as several places, because the table also limits bytes. */
static inline uint64_t waiters_place_bytes(const struct waiters *waiters)
{
    return 1 + waiters->held_bytes_max / waiters->capacity;
}

/* Counts a new waiter in its team's share of the table (B7). False: that is used up. */
bool waiters_take_share(struct waiters *waiters, struct waiter *waiter, uint64_t team);
void waiters_set_deadline(struct waiters *waiters, struct waiter *waiter, uint64_t at_ms);
/* Returns NULL if the request has ended or belongs to an earlier run. */
struct waiter *waiters_find(const struct waiters *waiters, uint64_t id);
/* The waiter must be in no list and hold no item. Frees its scan and audit entry. */
void waiters_remove(struct waiters *waiters, struct waiter *waiter);

/* UINT64_MAX: none. */
uint64_t waiters_next_deadline(const struct waiters *waiters);
/* The waiter with the earliest deadline, if that has passed; else NULL. */
struct waiter *waiters_first_due(const struct waiters *waiters, uint64_t now_ms);

/* Parks the waiter until its minimum revision is applied. */
void waiters_await_revision(struct waiters *waiters, struct waiter *waiter);
/* Unparks the waiter with the lowest minimum revision, if that is reached; else NULL. */
struct waiter *waiters_take_reached(struct waiters *waiters, uint64_t revision);

void waiter_list_push(struct waiter_list *list, struct waiter *waiter);
/* Does nothing if the waiter is in no list. */
void waiter_list_remove(struct waiter *waiter);

static inline void waiter_lanes_push(struct waiter_lanes *lanes, struct waiter *waiter)
{
    waiter_list_push(&lanes->lists[waiter->lane], waiter);
    lanes->has_waiters = true;
}

#endif
