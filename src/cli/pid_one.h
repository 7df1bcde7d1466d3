/*
 * pid_one.h - lets every command run as the first process of a container.
 *
 * The kernel drops all signals with the default action that are sent to PID 1, even its own
 * raise() and abort(), and makes it the parent of all orphans. So PID 1 runs the command in a
 * child, forwards signals to it, reaps orphans, and exits with the child's code, or with 128 plus
 * the signal that ended it.
 *
 * Thread: main, before any other is started.
 */
#ifndef CONSENS_CLI_PID_ONE_H
#define CONSENS_CLI_PID_ONE_H

/* Returns only in a process that is not PID 1. */
void pid_one_leave(void);

#endif
