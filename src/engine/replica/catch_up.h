/*
 * catch_up.h - slows the writers while a peer catches up from a snapshot (S14). Otherwise the log
 * that the peer needs next would be compacted before it has restarted, again and again.
 *
 * This is only the arithmetic; saves.c supplies the facts.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_CATCH_UP_H
#define CONSENS_ENGINE_REPLICA_CATCH_UP_H

#include <consens/paxos.h>

enum {
    CATCH_UP_BYTES_PER_MS = 8 * 1024, // of proposals, at first
    CATCH_UP_SLOW_MS = 40 * 1000, // a peer's allowance of slow time, for an empty state
};

struct catch_up_peer {
    uint64_t until_ms;  // it counts as catching up until then
    uint64_t copied_ms; // when it last stored a range of a snapshot
    uint64_t debt_ms;   // until its allowance is whole again
};

struct catch_up {
    struct catch_up_peer peers[PAXOS_MEMBERS_MAX];
    uint64_t stepped_ms;
    bool is_pacing;
    uint64_t ahead_bytes; // proposed beyond the rate, while is_pacing
};

struct catch_up_facts {
    uint64_t now_ms;
    uint64_t state_bytes;
    uint32_t fetching_members; // mask: these are running, and need no snapshot
    uint32_t done_members;     // mask: these have caught up, have left, or cannot store
    bool is_log_long; // it has used half of the room in which it can wait for a peer
};

/* The peer has stored a range of a snapshot. That begins a catch-up, if its allowance permits. */
void catch_up_note_copied(struct catch_up *catch_up,
                          uint32_t member,
                          const struct catch_up_facts *facts);
void catch_up_note_proposed(struct catch_up *catch_up, uint64_t bytes);
/* Call once in each turn. */
void catch_up_step(struct catch_up *catch_up, const struct catch_up_facts *facts);

bool catch_up_is_awaited(const struct catch_up *catch_up,
                         uint32_t member,
                         uint64_t now_ms);
/* True while a leader must leave its queued writes waiting. */
bool catch_up_delays_writes(const struct catch_up *catch_up);

#endif
