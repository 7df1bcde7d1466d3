/*
 * adopt.h - carries out paxos_fate_of_log() on a log that exists only in memory. A node does the
 * same to its files (engine/wal/open.c).
 *
 * Thread: the test's.
 */
#ifndef CONSENS_TESTS_SUPPORT_ADOPT_H
#define CONSENS_TESTS_SUPPORT_ADOPT_H

#include <consens/paxos.h>

/* The log counts as beginning after the snapshot's slot: earlier slots may be lost. */
static inline void adopt_base(struct paxos_recovered *log,
                              const struct paxos_snapshot *snapshot)
{
    while (log->tail_count > 0 && log->tail[0].slot <= snapshot->slot) {
        log->tail++;
        log->tail_count--;
    }
    log->cut = log->base = snapshot->slot;
    log->cut_chain = log->base_chain = snapshot->chain;
    log->base_time_ms = snapshot->time_ms;
    log->decided = snapshot->slot;
    if (log->decided_whole < snapshot->slot) {
        log->decided_whole = snapshot->slot;
    }
}

static inline enum paxos_log_fate adopt_snapshot(struct paxos_recovered *log,
                                                 const struct paxos_snapshot *snapshot)
{
    enum paxos_log_fate fate = paxos_fate_of_log(log, snapshot);
    if (fate == PAXOS_LOG_BEGINS_ANEW) {
        adopt_base(log, snapshot);
        log->tail_count = 0;
        log->decided_whole = log->length = snapshot->slot;
        log->length_chain = snapshot->chain;
    } else if (fate == PAXOS_LOG_STAYS && snapshot->slot > log->decided) {
        adopt_base(log, snapshot);
    } else if (fate == PAXOS_LOG_STAYS && snapshot->slot == log->base) {
        log->base_time_ms = snapshot->time_ms;
    }
    return fate;
}

#endif
