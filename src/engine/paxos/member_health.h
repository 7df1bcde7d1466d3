/*
 * member_health.h - which members can store writes, and why the others cannot (Z12). Changes of
 * members, transfers of leadership and `failures_tolerated` all rest on this.
 *
 * Thread: the core's caller.
 */
#ifndef CONSENS_ENGINE_PAXOS_MEMBER_HEALTH_H
#define CONSENS_ENGINE_PAXOS_MEMBER_HEALTH_H

#include <consens/paxos.h>

/*
 * The member's most telling health problem (enum paxos_problem). Also works for this node's own
 * index.
 */
uint32_t paxos_problem_of(const struct paxos_core *core, uint32_t member);

/*
 * On a leader: true if the member has been sent this decided slot, and has no health problem that
 * could keep it from applying the slot (T6).
 */
bool paxos_will_apply(const struct paxos_core *core, uint32_t member, cs_slot slot);

/* Mask of the members that store writes and can go on doing so. */
uint32_t paxos_fit_members(const struct paxos_core *core);

/* Mask of the running voters whose log lacks decided slots and does not grow. */
uint32_t paxos_stuck_voters(const struct paxos_core *core);

/*
 * True if this node must refuse new values (W6): every quorum has a full disk; or its own is full,
 * and the running voters need a full disk, or it leads and cannot hand over.
 */
bool paxos_lacks_space(const struct paxos_core *core);

/* True if this follower's disk is full or stuck, and it can take hardly any more entries (H8). */
bool paxos_is_held_by_disk(const struct paxos_core *core);

/* The same, while the other voters form a quorum that stores. Its clients should use them (H8). */
bool paxos_is_left_behind(const struct paxos_core *core);

/* How many of these voters can fail while the fit ones among `heard` still form a quorum. */
uint32_t
paxos_count_tolerated(const struct paxos_core *core, uint32_t voters, uint32_t heard);

#endif
