/*
 * ranks.h - the founders of a takeover compare the logs of etcd that they have imported. One whose
 * data differs from the best one's fetches that snapshot, before the cluster forms (C14).
 *
 * Thread: engine only. No I/O.
 */
#ifndef CONSENS_REPLICA_RANKS_H
#define CONSENS_REPLICA_RANKS_H

#include "wire/peer_message.h"

struct replica;

enum rank_verdict {
    RANK_OPEN,     // not all founders are heard
    RANK_OWN,      // this node has the best log
    RANK_PEER,     // another one has
    RANK_UNUSABLE, // the owner of the best log could not execute it
    RANK_CONFLICT, // the logs are not those of one cluster
};

struct ranks {
    struct wire_rank heard[PAXOS_MEMBERS_MAX];
    uint64_t until_ms[PAXOS_MEMBERS_MAX];
    enum rank_verdict verdict;
    uint32_t best;          // its seat
    struct paxos_id wanted; // the origin that this node is fetching, or none
    bool has_fetched;       // in this run, so its own snapshot may be overwritten
};

/* `all` has the ranks of the seats below `count`. */
enum rank_verdict ranks_judge(const struct wire_rank *all,
                              uint32_t count,
                              uint32_t own,
                              uint32_t *out_best);

const struct ranks *replica_ranks(const struct replica *replica);

/* ---- for the replica itself ---- */

void ranks_receive(struct replica *replica, const struct wire_rank *rank);
void ranks_tick(struct replica *replica);
/* False: the core must not get the message, because this directory is about to be replaced. */
bool ranks_admit(const struct replica *replica, const struct paxos_message *message);

#endif
