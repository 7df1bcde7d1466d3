/*
 * charges.h - the estimated work of the heavy transactions that this node has submitted and not yet
 * applied (Q5).
 *
 * A charge ends when its write is applied or withdrawn. A write that times out in flight still has
 * to be applied, so its charge outlasts its waiter: short timeouts would otherwise fill the log.
 * That write may also be lost. Its charge then ends once a later write is applied or the leader is
 * gone, and at the latest when a client with the default timeout would have given up.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_CHARGES_H
#define CONSENS_ENGINE_SERVICE_PENDING_CHARGES_H

#include "engine/replica/replica.h"
#include "engine/service/pending/waiters.h"

struct charges {              // starts zeroed
    uint64_t debt;            // their sum
    struct cs_buffer orphans; // those without a waiter; the bound of the debt limits them
    struct paxos_ballot leader; // as of the last charges_review()
};

void charges_fini(struct charges *charges);

void charges_add(struct charges *charges,
                 struct waiter *waiter,
                 uint64_t work,
                 uint64_t now_ms);
/* The waiter's write is applied or withdrawn. */
void charges_end(struct charges *charges, struct waiter *waiter);
/* The waiter ends. A write in flight keeps its charge. `last_id` is the newest request's. */
void charges_keep(struct charges *charges, struct waiter *waiter, uint64_t last_id);
/* Ends the kept charges that this applied write or this time settles. Either may be 0. */
void charges_end_kept(struct charges *charges, uint64_t applied_id, uint64_t now_ms);
/* Ends the charges of lost writes. Call it in each turn. */
void charges_review(struct charges *charges, const struct replica *replica);

#endif
