/*
 * takeover_facts.h - the facts of a takeover from etcd that follow from the peers (C12, C14).
 *
 * Thread: that of the replica. No I/O.
 */
#ifndef CONSENS_NODE_START_DECISION_TAKEOVER_FACTS_H
#define CONSENS_NODE_START_DECISION_TAKEOVER_FACTS_H

#include "base/error.h"
#include "engine/replica/inspect.h"
#include "engine/replica/takeover_order.h"

struct takeover_facts {
    uint32_t best;     // the member with the best log of those that are heard
    uint32_t unranked; // masks of members
    uint32_t silent;
    uint32_t formed;   // they belong to a cluster without this directory
    struct error data; // for messages: that of this node, and of the peers that differ
};

/*
 * Sets the facts RANKS_*, and returns the best member. `heard` is the mask of the valid ones among
 * the `count` ranks, and has `own`.
 */
uint32_t takeover_facts_compare(const struct wire_rank *all,
                                uint32_t count,
                                uint32_t heard,
                                uint32_t own,
                                bool *facts);

/* Sets those, and the facts TAKEOVER_*. It needs the facts PEERS_*. */
void takeover_facts_hear(struct takeover_facts *takeover,
                         const struct replica *replica,
                         uint64_t now_ms,
                         bool *facts);

#endif
