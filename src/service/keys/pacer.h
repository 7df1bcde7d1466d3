/*
 * pacer.h - submits the transactions that read or compare much a few at a time, so that other
 * writes pass them (Q5). Their connections take turns.
 *
 * A submitted transaction adds its estimated work to a debt, until it is applied. The time in which
 * the node has nothing to apply also pays the debt: a slow disk or a distant quorum then gets
 * larger batches, and a write that is never applied needs no refund.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_PACER_H
#define CONSENS_SERVICE_PACER_H

#include "service/pending/responder.h"

struct pacer {
    struct responder *responder;
    struct waiter_lanes lanes;
    // A lane's estimates are halved so often, because its last transactions were cheaper.
    uint8_t halvings[WAITER_LANES];
    uint64_t debt;
    uint64_t idle_ms; // the end of the last turn, if that left nothing to apply; else 0
};

/* Submits a light write at once, and queues a heavy one. */
void pacer_add(struct pacer *pacer, struct waiter *waiter, const struct command *command);
/* End of a turn. While lanes.has_waiters is true, the next turn is due within a millisecond. */
void pacer_flush(struct pacer *pacer);
/* The replica has just applied this transaction. */
void pacer_note_applied(struct pacer *pacer,
                        struct waiter *waiter,
                        const struct response *response);

#endif
