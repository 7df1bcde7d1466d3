/*
 * lock_turn.h - with its key, `consens lock` does not yet hold the lock: it first waits for the
 * clients of etcd's API that came earlier, and for a holder whose key another client has deleted
 * (K17).
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_JOBS_LOCK_TURN_H
#define CONSENS_CLI_JOBS_LOCK_TURN_H

#include "cli/jobs/lock_renewal.h"

/*
 * Waits until `end_ms` for earlier etcd clients. A former holder's grace is short, so it is waited
 * out regardless. Returns the exit code, which is CLI_OK also if lock_is_over().
 */
int lock_turn_await(struct lock *lock, uint64_t end_ms);
/* While the job runs: sets the state DISPLACED if an etcd client has passed a deleted marker. */
void lock_turn_check(struct lock *lock);

#endif
