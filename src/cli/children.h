/*
 * children.h - commands that a command of ours runs: `lock`, `watch` and `edit`.
 *
 * Thread: one at a time.
 */
#ifndef CONSENS_CLI_CHILDREN_H
#define CONSENS_CLI_CHILDREN_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct child {
    const char *command; // of ours, for errors
    char *const *words;  // its name, found by PATH, and arguments; NULL at the end
    const char *const *variables; // "NAME=value", beside the environment; NULL at the end
    int input;                    // becomes its stdin; -1: it has ours
    const sigset_t *mask;         // signals that it blocks; NULL: those of this thread
    bool ends_with_us;            // killed when this thread ends, whatever the reason
    bool takes_our_place; // it runs once we have left the session and its process group
};

/*
 * Returns its pid; -1: there is no room for a process, and stderr says so. If the command cannot be
 * run, the child says so and ends with 127 (it is not there) or 126, as in a shell.
 */
pid_t child_start(const struct child *child);
/* A file of these bytes, for `input`. The caller closes it. -1: there is no room. */
int child_input(const void *data, size_t bytes);
/* Waits for it. Returns its exit code, or 128 + the signal that ended it. */
int child_wait(pid_t pid);
int child_exit_code(int status);

/* From now on, orphans of our children become our children. */
void children_adopt(void);
/* Ends that. Adopted ones stay our children. */
void children_disown(void);
/* Sends the signal to all our children, and theirs. False: there are none. */
bool children_signal(int number);

#endif
