/*
 * children.h - child processes of jobs (job.h) and of `edit`.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_CLI_JOBS_CHILDREN_H
#define CONSENS_CLI_JOBS_CHILDREN_H

#include <signal.h>
#include <stddef.h>
#include <sys/types.h>

struct child {
    const char *command;          // the consens command, for error messages
    char *const *argv;            // NULL-terminated; argv[0] is looked up in PATH
    const char *const *variables; // additional "NAME=value"; NULL-terminated
    int input;                    // becomes the child's stdin; -1: inherited
    const sigset_t *mask;         // the child's signal mask; NULL: inherited
    bool hides_credentials;       // it does not inherit the token, password or secret
    bool dies_with_parent;        // killed when the calling thread exits
    bool detaches_parent;         // the caller enters a new session before the child runs
};

/* Returns the pid, or prints an error and returns -1 if fork() fails. If exec fails, the child
 * prints the error and exits with 127 (not found) or 126, as in a shell. */
pid_t child_start(const struct child *child);
/* Replaces this process by the command, or fails as the child of child_start() does. */
[[noreturn]] void child_become(const struct child *child);
/* Returns an in-memory file with these bytes, for `input`, or -1. The caller closes it. */
int child_input(const void *data, size_t bytes);
/* Waits for the child. Returns its exit code, or 128 + the signal that killed it. */
int child_wait(pid_t pid);
int child_exit_code(int status);

/* Makes this process a subreaper: orphaned descendants become its children. */
void children_adopt(void);
/* Stops adopting. Processes that were already adopted remain children. */
void children_disown(void);
/* Sends the signal to all descendants. Returns one of them, preferably one that this user may not
 * signal, or 0 if there are none. */
pid_t children_signal(int number);

#endif
