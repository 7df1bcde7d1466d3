/*
 * pacer.h - submits the transactions that read or compare much a few at a time, so that other
 * writes pass them (Q5). Their connections take turns.
 *
 * A submitted transaction adds its estimated work to a debt, until it is applied. A slow disk or a
 * distant quorum raises the bound of that debt. The debt of writes that were refused or have timed
 * out ends a second after the last submission.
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
    uint64_t active_ms; // of the last submission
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
