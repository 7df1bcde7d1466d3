/*
 * lock_grant.h - acquires and releases the key of `consens lock`: NAME, or a seat of the semaphore
 * NAME (protocol/api/lock.h). All waits are blocking requests.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_JOBS_LOCK_GRANT_H
#define CONSENS_CLI_JOBS_LOCK_GRANT_H

#include "cli/jobs/lock_renewal.h"

/* Waits until `end_ms` for the key, and sets `created`. Returns the exit code. */
int lock_grant_acquire(struct lock *lock, uint64_t end_ms);
/* After the job: sends a write with the fencing token, destroys it, and waits for the response. */
consens_future_t *lock_grant_write(struct lock *lock, consens_request_t *request);
/* False: the lock had already been lost. */
bool lock_grant_release(struct lock *lock);
/* After each attempt, when no job or watch runs: ends a semaphore that has no other holder. */
void lock_grant_leave(struct lock *lock);

#endif
