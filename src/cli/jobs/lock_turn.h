/*
 * lock_turn.h - with its key, `consens lock` does not yet hold the lock: it first waits for the
 * clients of etcd's API that came earlier (K17).
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_JOBS_LOCK_TURN_H
#define CONSENS_CLI_JOBS_LOCK_TURN_H

#include "cli/jobs/lock_renewal.h"

/* Waits for them until `end_ms`. Returns the exit code, which is CLI_OK also if lock_is_over(). */
int lock_turn_await(struct lock *lock, uint64_t end_ms);

#endif
