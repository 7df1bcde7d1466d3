/*
 * waits.h - one thread holds the long polls (struct http_wait), so that they need no worker. When a
 * wait is over, its connection returns to the workers' queue. The thread also ends the waits for
 * admission to a pool.
 *
 * Thread: any; one thread starts and stops.
 */
#ifndef CONSENS_NET_WAITS_H
#define CONSENS_NET_WAITS_H

#include "net/worker.h"

/* Returns NULL if no thread or descriptor is available. */
struct waits *waits_start(struct http *http);
/* Moves all waiting connections to the queue. No worker may be left. */
void waits_stop(struct waits **waits);

/* Takes a connection whose `wait` is set. */
void waits_add(struct waits *waits, struct connection *connection);

#endif
