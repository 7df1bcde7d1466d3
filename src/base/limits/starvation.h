/*
 * starvation.h - tells the fronts that a watcher waits for memory which unread events hold.
 *
 * The engine reports it again and again while it lasts. Each front then ends all its watchers that
 * have read nothing for STARVATION_STALL_MS. Their clients can resume from their last revision.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_LIMITS_STARVATION_H
#define CONSENS_BASE_LIMITS_STARVATION_H

#include <stdint.h>

enum { STARVATION_STALL_MS = 2000 };

void starvation_report(void);
/* True if there was a report since the last call with this cursor, which starts at 0. */
bool starvation_poll(uint64_t *cursor);
/* Logs that a front has ended such a watcher, at most once in 10 s. */
void starvation_log_ended(const char *protocol);

#endif
