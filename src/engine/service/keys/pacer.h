/*
 * pacer.h - submits the transactions that read or compare much a few at a time, so that other
 * writes pass them (Q5). Their connections take turns.
 *
 * A submitted transaction adds its estimated work to a debt (pending/charges.h). A slow disk or a
 * distant quorum raises the bound of that debt. Beyond it, transactions wait in lanes, where a
 * cancel or a lost connection drops them.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_KEYS_PACER_H
#define CONSENS_ENGINE_SERVICE_KEYS_PACER_H

#include "engine/service/pending/responder.h"

struct pacer {
    struct responder *responder;
    struct waiter_lanes lanes;
    // A lane's estimates are halved so often, because its last transactions were cheaper.
    uint8_t halvings[WAITER_LANES];
};

/* Submits the write, or queues a heavy one that must wait for its turn. */
void pacer_add(struct pacer *pacer, struct waiter *waiter, const struct command *command);
/* End of a turn. While lanes.has_waiters is true, the next turn is due within a millisecond. */
void pacer_flush(struct pacer *pacer);
/* The replica has just applied this transaction. */
void pacer_note_applied(struct pacer *pacer,
                        struct waiter *waiter,
                        const struct response *response);

#endif
