/*
 * subreaper.h - the process between a consens command (the parent) and the user's command. It
 * adopts the command's orphans, and terminates all descendants on request, at a deadline, or when
 * the parent dies. This works even if the parent is killed, stopped or blocked on stderr.
 *
 * The two communicate over a SOCK_SEQPACKET pair; job.h is the parent's side.
 *
 * Thread: the only one of a forked process.
 */
#ifndef CONSENS_CLI_JOBS_SUBREAPER_H
#define CONSENS_CLI_JOBS_SUBREAPER_H

#include "cli/jobs/children.h"

#include <stdint.h>

enum subreaper_action {
    SUBREAPER_SIGNAL,       // send `signal` to the command
    SUBREAPER_SIGNAL_GROUP, // the same to its process group, if not the parent's
    // replace the deadline: SIGTERM at `term_ms`, SIGKILL at `kill_ms`
    SUBREAPER_DEADLINE,
    SUBREAPER_END, // SIGTERM now, SIGKILL at `kill_ms` or at the deadline
};

struct subreaper_request {
    enum subreaper_action action;
    int signal;
    uint64_t term_ms; // both times are of clock_boot_ms()
    uint64_t kill_ms;
};

// From SIGKILL until a process counts as a survivor.
enum { SUBREAPER_SURVIVAL_MS = 5000 };

// Sent when the command has exited, and each minute for a survivor.
struct subreaper_report {
    int status;       // of waitpid()
    int is_overdue;   // the deadline had passed
    int has_survivor; // SIGKILL has not ended the job; `status` is not set
    pid_t survivor;   // 0: /proc hides it
};

/* Starts the command, and exits with 0 when no descendant is left, or only survivors and no parent.
 * The caller must have blocked all signals. */
[[noreturn]] void subreaper_run(const struct child *child,
                                int parent,
                                const struct subreaper_request *deadline);

#endif
