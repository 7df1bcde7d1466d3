/*
 * liveness.h - whether the node can serve, and how old its state is. inspect.h has the queries.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_LIVENESS_H
#define CONSENS_ENGINE_REPLICA_LIVENESS_H

#include "engine/replica/replica.h"

struct freshness { // the age of the applied state
    struct paxos_proof awaited;
    bool is_known; // all writes that were acknowledged before fresh_ms are applied
    uint64_t fresh_ms;
    bool has_synced; // the directory has had a leader's whole log (A2)
    cs_slot synced;  // the decided slot when this run first saw that
};

/* Call after each step of the core, with the log's figures before that step. */
void liveness_note_step(struct replica *replica,
                        cs_slot decided_before,
                        cs_slot length_before);
/* Call after a step of the core, and after applying slots. */
void liveness_note_freshness(struct replica *replica);
/* replica_refusal() without regard to this node's disk, which forwarding does not need (H8). */
enum cs_status liveness_link_refusal(const struct replica *replica, uint64_t patience_ms);

#endif
