/*
 * job.h - a job is the user's command, such as that of `lock`, with all its descendants. It runs
 * below a subreaper (subreaper.h), and receives the signals that it would receive if run directly.
 *
 * A command ends normally if it exits and no SIGTERM, SIGINT, SIGQUIT or SIGHUP has arrived. Its
 * daemons then keep running. In every other case the job lasts until all its processes have exited:
 * they receive SIGTERM, and SIGKILL after `grace_ms`. With `must_succeed`, only an exit with 0 is
 * normal.
 *
 * A process that outlasts SIGKILL by 5 s is a survivor. It is named on stderr, and the job ends
 * without it, unless the caller `awaits_survivors`.
 *
 * Thread: main only, except for job_wake() and its callback.
 */
#ifndef CONSENS_CLI_JOBS_JOB_H
#define CONSENS_CLI_JOBS_JOB_H

#include "base/error.h"
#include "cli/jobs/subreaper.h"

#include <consens/client.h>
#include <termios.h>

enum { JOB_GRACE_MS = 5000 };

struct child_job {
    int signal;      // the last signal received, even between commands; 0: none
    int stop_signal; // the last SIGTERM, SIGINT or SIGQUIT among them
    uint64_t
        stop_ends_ms;  // a command that outlives Ctrl-C until then has used it otherwise
    int code;          // exit code of the last command
    int killed_by;     // the signal that ended it; 0: it exited
    uint64_t grace_ms; // JOB_GRACE_MS, unless the caller changes it
    bool is_overdue;   // the command was terminated at its deadline
    bool is_interrupted;   // the command cannot end normally
    bool has_ended;        // the command has, although its descendants may still run
    bool has_survivor;     // the last job has left one; `code` is then CLI_OS_ERROR
    bool awaits_survivors; // set by the caller, as long as it holds a lock for the job
    bool must_succeed;     // set by the caller, if a failed job is run again at once
    sigset_t old_mask;     // the signal mask before job_open()
    // Private:
    const char *command;
    int signals; // signalfd
    int socket;  // to the subreaper; -1: no job runs
    pid_t subreaper;
    bool has_named_survivor;
    struct subreaper_request deadline;
    bool has_terminal;
    struct termios terminal; // its modes before the command
};

/* Until job_close(), signals are handled only in job_wait(), and SIGPIPE is ignored. All other
 * threads must block signals. */
void job_open(struct child_job *job);
/* No job may be running. If `fatal_signal` is not 0, raises it with its default action. */
void job_close(struct child_job *job, int fatal_signal);

/* All processes of the job receive SIGTERM and SIGKILL at these times of clock_boot_ms(), even if
 * this process is stopped. A later call replaces the deadline. */
void job_set_deadline(struct child_job *job, uint64_t term_ms, uint64_t kill_ms);
/* Sets child->mask and starts the command. False: an error was printed. */
bool job_start(struct child_job *job, struct child *child);
bool job_is_running(const struct child_job *job);
/* Appends how the last command has failed, such as "exited with code 7". */
void job_describe_failure(const struct child_job *job, struct error *out);
/* Sends SIGTERM to the job now, and SIGKILL after `grace_ms` or at the deadline. */
void job_end(struct child_job *job, uint64_t grace_ms);

/* Waits for a signal, which it forwards, for the end of the job, for job_wake(), for `wait_ms` (-1:
 * no limit), or for the poll() `events` on `file` (-1: none). True: `file` is ready. */
bool job_wait(struct child_job *job, int file, short events, int wait_ms);
void job_wake(void);
/* job_wake() for consens_future_then(). */
void job_wake_callback(consens_future_t *future, void *context);

#endif
