/*
 * log_time.h - the part of a leader's log time that a quorum has confirmed (T3).
 *
 * Thread: that of the core.
 */
#ifndef CONSENS_ENGINE_PAXOS_LOG_TIME_H
#define CONSENS_ENGINE_PAXOS_LOG_TIME_H

#include <consens/paxos.h>

/*
 * The log time between the leader's last entry and the last reply of a quorum. The next leader
 * would not know of it (K2). 0 if this node is not the leader.
 */
uint64_t paxos_unlogged_ms(const struct paxos_core *core);

#endif
