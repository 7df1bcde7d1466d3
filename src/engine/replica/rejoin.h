/*
 * rejoin.h - decides which cluster a node with server/rejoin may enter (Z14), and keeps a
 * node that has met its successor from voting (Z16).
 *
 * It only withholds messages from the core, and observes them. Paxos tolerates lost messages, so
 * the core's rules are not affected.
 *
 * Thread: engine only. No I/O.
 */
#ifndef CONSENS_ENGINE_REPLICA_REJOIN_H
#define CONSENS_ENGINE_REPLICA_REJOIN_H

#include <consens/paxos.h>

struct rejoin {       // starts as zero, except for the first three fields
    bool is_replaced; // the node has stopped at its successor, and must not vote again
    // The directory is empty, and stands in for one that was removed from the cluster `former`.
    bool is_applying;
    struct paxos_id former;  // none: that directory never had a Config
    struct paxos_id foreign; // the last cluster that it has turned down ...
    uint64_t foreign_until_ms;
    // A restored cluster has responded in place of this member's own since this time.
    uint64_t superseded_since_ms;
    uint64_t superseded_until_ms;
    uint64_t replied_until_ms[PAXOS_MEMBERS_MAX];
};

/* False: the core must not get the message. */
bool rejoin_admits(struct rejoin *rejoin,
                   const struct paxos_core *core,
                   const struct paxos_message *message,
                   uint64_t now_ms);

/* The cluster that responds at the members' addresses, but may not be joined; or none. */
struct paxos_id rejoin_foreign(const struct rejoin *rejoin, uint64_t now_ms);

/*
 * True if, for 3 s, a restored cluster with a leader has had the names of so many voters that the
 * rest are no quorum.
 */
bool rejoin_is_superseded(const struct rejoin *rejoin, uint64_t now_ms);

#endif
