/*
 * sync_times.h - how long syncs take, and how long a node therefore waits for progress (E10).
 *
 * Thread: the core's caller.
 */
#ifndef CONSENS_ENGINE_PAXOS_SYNC_TIMES_H
#define CONSENS_ENGINE_PAXOS_SYNC_TIMES_H

#include <consens/paxos.h>

/* The stall time, extended while the disks of a quorum are slow but not stuck. */
uint64_t paxos_stall_ms(const struct paxos_core *core);
/* The same for progress that depends on the disk of this one member. */
uint64_t paxos_member_stall_ms(const struct paxos_core *core, uint32_t member);
/* How long this node's syncs take, if they have lately been slow enough for a warning; else 0. */
uint64_t paxos_slow_sync_ms(const struct paxos_core *core);
/* The median of this node's syncs, or most of the recent peak if the disks are very slow. */
uint64_t paxos_usual_sync_ms(const struct paxos_core *core);

#endif
