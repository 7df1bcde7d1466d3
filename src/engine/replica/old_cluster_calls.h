/*
 * old_cluster_calls.h - calls from the nodes of an earlier cluster, whose only voter had this
 * node's name.
 *
 * That cluster cannot go on. With server/rejoin its calls do not halt a node that has accepted
 * writes (Z8): they are withheld from the core, which tolerates lost messages.
 *
 * Thread: engine only. No I/O.
 */
#ifndef CONSENS_ENGINE_REPLICA_OLD_CLUSTER_CALLS_H
#define CONSENS_ENGINE_REPLICA_OLD_CLUSTER_CALLS_H

#include "engine/replica/inspect.h"

/* False: the core must not get the message. */
bool old_cluster_calls_admit(struct replica *replica,
                             const struct paxos_message *message);

/* True if such a node has lately called in vain. */
bool old_cluster_calls_are_calling(const struct replica *replica);
/* True if this is such a node: its only voter has lately replied as one of another cluster. */
bool old_cluster_calls_is_own_state(const struct replica *replica);

#endif
