/*
 * barrier.h - read barriers (R1). A request passes once the leader has confirmed a slot after the
 * request arrived, and this node has applied that slot. All requests of a turn share one barrier.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_BARRIER_H
#define CONSENS_SERVICE_BARRIER_H

#include "service/responder.h"

struct barrier {
    struct replica *replica;
    struct responder *responder;
    struct waiter_list new;
    struct waiter_list asked;     // sorted by read_id
    struct waiter_list confirmed; // sorted by slot
    uint32_t prefetched_count;    // of the first confirmed ones
};

void barrier_add(struct barrier *barrier, struct waiter *waiter);
/* End of a turn. If it returns true, the caller must call replica_ask_barrier(). */
bool barrier_flush(struct barrier *barrier);
void barrier_advance(struct barrier *barrier, const struct read_barriers *barriers);
/* Removes the next request that has passed; its `slot` is the confirmed one. NULL: none. */
struct waiter *barrier_take_passed(struct barrier *barrier);

#endif
