/*
 * lock_period.h - `consens lock --every`: the job succeeds once per period.
 *
 * A call belongs to the period in which it began, by the clock of its machine, however long it
 * waits or runs. That clock also drives the machine's scheduler, so machines need not agree on the
 * time. The record, NAME.last, is that time and not a period's number, so the length may change.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_JOBS_LOCK_PERIOD_H
#define CONSENS_CLI_JOBS_LOCK_PERIOD_H

#include "cli/jobs/lock_renewal.h"

enum { PERIOD_IS_DONE = -100 }; // no exit code

struct lock_period {
    uint64_t length_s; // 0: the job is always due
    uint64_t called_s; // Unix time
};

/* `text` is the value of --every, or NULL. False: it is invalid, and an error was printed. */
bool lock_period_init(struct lock_period *period, const char *text);
/* The first second of the call's period. */
uint64_t lock_period_start_s(const struct lock_period *period);
/*
 * Reads the record. Returns PERIOD_IS_DONE, the exit code of a printed error, or CLI_OK if the job
 * is due or lock_is_over(). Only under the lock does the job stay due.
 */
int lock_period_check(struct lock *lock, const struct lock_period *period);
/* After a success, before the release. */
void lock_period_record(struct lock *lock, const struct lock_period *period);

#endif
