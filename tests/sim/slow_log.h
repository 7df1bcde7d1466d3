/*
 * slow_log.h - a machine's log thread on a disk whose syncs take time. An operation of the real log
 * lasts as long as the syncs that it makes, one after the other.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_SLOW_LOG_H
#define CONSENS_TESTS_SIM_SLOW_LOG_H

#include "sim/machines.h"

struct sim_slow_log {
    uint64_t life;          // of the machine's process
    uint32_t syncs_left;    // of the running operation; 0: there is none
    bool is_seal;           // ... which is no commit
    struct wal_commit done; // of the last commit
    uint64_t began_us;      // the sync in flight
    uint64_t ends_us;
    uint64_t reported_us; // how long it had taken at the last report
    uint64_t longest_us;  // of the running operation
    uint64_t seal_at_us;
};

/* Lets slow_log_turn() count the syncs of this machine. Call it before its first start. */
void slow_log_attach(struct machine *machine);
/* One turn. A sync that begins in it takes `sync_us`. */
void slow_log_turn(struct sim_slow_log *log, struct machine *machine, uint64_t sync_us);

#endif
