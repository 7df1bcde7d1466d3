/*
 * handover.h - leadership transfers requested by clients. The core transfers leadership, or asks
 * the leader to. A request succeeds once this node follows the new leader.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ADMIN_HANDOVER_H
#define CONSENS_ENGINE_SERVICE_ADMIN_HANDOVER_H

#include "engine/service/pending/responder.h"

struct handovers {
    struct replica *replica;
    struct responder *responder;
    struct waiter_list waiting;
    uint64_t ask_at_ms; // when to ask the leader again
};

void handover_add(struct handovers *handovers,
                  const struct requester *from,
                  const struct request *request);
/* End of a turn: responds to finished transfers, and asks the leader again for the others. */
void handover_flush(struct handovers *handovers);

#endif
