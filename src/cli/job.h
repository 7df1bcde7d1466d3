/*
 * job.h - the command of `lock` or `watch`, with all processes that it starts. It runs below a
 * guard (guard.h), and gets the signals that it would get without us.
 *
 * A command ends normally if it exits, and no SIGTERM, SIGINT, SIGQUIT or SIGHUP has come. Its
 * daemons then stay. After any other end the job lasts until all its processes have ended: they
 * get SIGTERM, and SIGKILL after JOB_GRACE_MS.
 *
 * Thread: main only, except for job_wake().
 */
#ifndef CONSENS_CLI_JOB_H
#define CONSENS_CLI_JOB_H

#include "cli/guard.h"

enum { JOB_GRACE_MS = 5000 };

struct job {
    int signal;      // the last one that came for the command, running or not; 0: none
    int code;        // exit code of the last command
    bool is_overdue; // it was ended at its deadline
    // Private:
    sigset_t before; // the signals that were blocked
    int signals;     // signalfd
    int socket;      // to the guard; -1: no job runs
    pid_t guard;
    bool is_interrupted; // the end of the command will not be normal
    struct guard_order deadline;
};

/* From here to job_close() signals are taken only by job_wait(), and a broken pipe is harmless.
 * All other threads must block them. */
void job_open(struct job *job);
/* No job may run. If `fatal_signal` is not 0, this process dies of it. */
void job_close(struct job *job, int fatal_signal);

/* All processes of the job get SIGTERM and SIGKILL at these times of clock_boot_ms(), even if this
 * process is stopped. A later call replaces the times. */
void job_set_deadline(struct job *job, uint64_t term_ms, uint64_t kill_ms);
/* Sets the `mask` of the child. False: stderr says why not. */
bool job_start(struct job *job, struct child *child);
bool job_is_running(const struct job *job);
/* All its processes get SIGTERM now, and SIGKILL after `grace_ms` or at the deadline. */
void job_end(struct job *job, uint64_t grace_ms);

/*
 * Passes signals on and notes the end of the job. Returns after either, after job_wake(), after
 * `wait_ms` (-1: no limit), or when `file` (-1: none) has one of poll()'s `events`: then true.
 */
bool job_wait(struct job *job, int file, short events, int wait_ms);
void job_wake(void);

#endif
