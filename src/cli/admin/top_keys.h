/*
 * top_keys.h - lets the key q end `consens top`, also while it waits for a node.
 *
 * Thread: main only. A thread of its own reads the terminal. It restores the terminal's modes
 * before a signal ends or stops the process, and leaves them alone in a background job.
 */
#ifndef CONSENS_CLI_ADMIN_TOP_KEYS_H
#define CONSENS_CLI_ADMIN_TOP_KEYS_H

/* From now on q ends the process with CLI_OK. False: stdin is no terminal, or the thread cannot be
 * started, and nothing has changed. All other threads must block all signals. */
bool top_keys_open(void);
/* Restores the terminal, after top_keys_open() has returned true. */
void top_keys_close(void);

#endif
