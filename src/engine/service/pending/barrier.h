/*
 * barrier.h - read barriers (R1). A barrier has passed once the leader has confirmed a slot after
 * the barrier began, and this node has applied that slot.
 *
 * Reads, watches and checks of credentials take the id of the next barrier, which they all share,
 * and later ask whether it has passed. Pending requests wait for that in a list.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_BARRIER_H
#define CONSENS_ENGINE_SERVICE_PENDING_BARRIER_H

#include "engine/service/pending/responder.h"

// If this node lags by more barriers, the newest ones share the slot of the last.
enum { BARRIERS_CONFIRMED_MAX = 256 };

struct confirmed_barrier {
    uint64_t id;  // it stands for the earlier ids too
    cs_slot slot; // it has passed once this slot is applied
};

struct barrier {
    struct replica *replica;
    struct responder *responder;
    bool is_wanted;             // by barrier_want(), since the last one began
    uint64_t asked_id;          // of the last one that has begun
    uint64_t asked_ms;          // when it began
    struct waiter_list waiting; // sorted by barrier_id
    uint32_t prefetched_count;  // of the first waiting ones
    uint32_t confirmed_count;
    struct confirmed_barrier confirmed[BARRIERS_CONFIRMED_MAX]; // oldest first
};

/* Returns the id of a barrier that will begin after this call. */
uint64_t barrier_want(struct barrier *barrier);
bool barrier_has_passed(const struct barrier *barrier, uint64_t id);
/* The id of the last barrier that has passed; 0: none. */
uint64_t barrier_last_passed(const struct barrier *barrier);

/* The request waits for the next barrier. Without a quorum it is refused. */
void barrier_add(struct barrier *barrier, struct waiter *waiter);
/* Removes the next request that has passed; its `slot` is the confirmed one. NULL: none. */
struct waiter *barrier_take_passed(struct barrier *barrier);

/* End of a turn: begins a barrier if one is needed. */
void barrier_flush(struct barrier *barrier);
/* When a flush would begin one, for barrier_want() or to bound the lag. UINT64_MAX: never. */
uint64_t barrier_next_ms(const struct barrier *barrier);
/* Takes the replica's report. */
void barrier_advance(struct barrier *barrier, const struct read_barriers *barriers);

#endif
