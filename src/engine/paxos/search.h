/*
 * search.h - the search for slots lost from this node's disk: which peer to ask next, and when it
 * is certain that none has a copy. A sweep asks each peer until all have replied.
 *
 * repair.c searches for slots above the core's base, the replica for those below it.
 *
 * Thread: its caller's.
 */
#ifndef CONSENS_ENGINE_PAXOS_SEARCH_H
#define CONSENS_ENGINE_PAXOS_SEARCH_H

#include <consens/paxos.h>

struct search {
    uint32_t member_index; // asked last
    uint64_t asked_ms;     // when; in the future during the pause between two sweeps
    uint32_t lacking;      // mask: peers that replied in this sweep and have no copy
    uint32_t sweeps;       // consecutive sweeps in which no peer had a copy
    uint64_t fails_ms;     // when the search fails; set by the last sweep
};

/* True if `mask` contains all of `peers`. */
bool search_is_everyone(uint32_t peers, uint32_t mask);

/*
 * Sets `member` to the next peer to ask, omitting those in `skipped` unless it contains all peers.
 * False: all peers are in `lacking`. The sweep ends, and the next one starts after a pause.
 */
bool search_next(struct search *search,
                 uint32_t peers,
                 uint32_t lacking,
                 uint32_t skipped,
                 uint64_t now_ms);

/* A peer has sent a copy: earlier replies no longer count. */
void search_succeed(struct search *search);

/*
 * True if every peer has replied in three sweeps that it has no copy, and has had time to learn the
 * same from this node.
 */
bool search_has_failed(const struct search *search, uint64_t now_ms);

#endif
