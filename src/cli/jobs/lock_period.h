/*
 * lock_period.h - `consens lock --every`: the job succeeds once per period.
 *
 * The scheduler owns the calendar. A call is skipped if a success started after it, or was called
 * less than nine tenths of a period before it. One Unix time, in NAME.last, expresses both: that of
 * the success's call, or a later one if it had to wait for longer than that.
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
/* `record_s` is 0 before the first success. */
bool lock_period_is_due(const struct lock_period *period, uint64_t record_s);
/* The record of this call's success. */
uint64_t lock_period_time_of_run(const struct lock_period *period, uint64_t started_s);
/*
 * Reads the record. Returns PERIOD_IS_DONE, the exit code of a printed error, or CLI_OK if the job
 * is due or lock_is_over(). Only under the lock does the job stay due.
 */
int lock_period_check(struct lock *lock, const struct lock_period *period);
/* After a success, before the release. */
void lock_period_record(struct lock *lock,
                        const struct lock_period *period,
                        uint64_t started_s);

#endif
