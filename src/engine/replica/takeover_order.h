/*
 * takeover_order.h - the founders of a takeover tell each other which logs of etcd they have
 * imported. One may fetch another's snapshot before the cluster forms (C14).
 * node/start/decision/table.c decides that.
 *
 * Thread: engine only. No I/O.
 */
#ifndef CONSENS_ENGINE_REPLICA_TAKEOVER_ORDER_H
#define CONSENS_ENGINE_REPLICA_TAKEOVER_ORDER_H

#include "protocol/wire/peer_message.h"

struct replica;

struct takeover_order {
    struct wire_rank heard[PAXOS_MEMBERS_MAX]; // with this node's own
    uint64_t until_ms[PAXOS_MEMBERS_MAX];      // each is outdated from then on
    uint32_t best;                             // the member that was chosen last
    struct paxos_id chosen;                    // its origin, or none
    struct paxos_id wanted; // the origin that this node is fetching, or none
    bool has_fetched;       // in this run, so its own snapshot may be overwritten
};

const struct takeover_order *replica_takeover_order(const struct replica *replica);
/* From its next tick on, the replica fetches the snapshot of this founder. NULL: of none. */
void replica_fetch_rank(struct replica *replica, const struct wire_rank *rank);

/* ---- for the replica itself ---- */

void takeover_order_receive(struct replica *replica, const struct wire_rank *rank);
void takeover_order_tick(struct replica *replica);
/* False: the core must not get the message, because this directory is about to be replaced. */
bool takeover_order_admit(const struct replica *replica,
                          const struct paxos_message *message);

#endif
