/*
 * guard.h - the process between `lock` or `watch` (its owner) and their command. It adopts the
 * command's orphans, and ends all of them on an order, at a deadline, or when the owner dies. It
 * needs nothing from the owner for that: the owner may be killed, stopped, or blocked on stderr.
 *
 * Both talk over a SOCK_SEQPACKET pair. job.h is the owner's side.
 *
 * Thread: the only one of a forked process.
 */
#ifndef CONSENS_CLI_GUARD_H
#define CONSENS_CLI_GUARD_H

#include "cli/children.h"

#include <stdint.h>

enum guard_verb {
    GUARD_SIGNAL,       // send `signal` to the command
    GUARD_SIGNAL_GROUP, // ... to its process group, if it has left the owner's
    GUARD_DEADLINE, // replace the deadline: SIGTERM at `term_ms`, SIGKILL at `kill_ms`
    GUARD_END,      // SIGTERM now, SIGKILL at `kill_ms` or at the deadline
};

struct guard_order {
    enum guard_verb verb;
    int signal;
    uint64_t term_ms; // both by clock_boot_ms()
    uint64_t kill_ms;
};

struct guard_report { // sent once, when the command has ended
    int status;       // of waitpid()
    int is_overdue;   // the deadline had passed
};

/* Starts the command, and exits with 0 once no descendant is left. The caller has blocked all
 * signals. */
void guard_run(const struct child *child, int owner, const struct guard_order *deadline)
    __attribute__((noreturn));

#endif
