/*
 * scaler.h - adapts the number of workers to the load. civetweb starts all its threads at once, so
 * the unit is a group. One group always runs. A thread adds another while connections wait for a
 * worker, and stops it once it is idle.
 *
 * Thread: one thread starts and stops.
 */
#ifndef CONSENS_NET_SCALER_H
#define CONSENS_NET_SCALER_H

#include "net/worker.h"

enum {
    SCALER_GROUP_WORKERS = 32,
    SCALER_IDLE_MS = 3000, // starting a group again takes a few milliseconds
};

/* Sets http->scaler, which the caller must stop in any case. False: too few threads. */
bool scaler_start(struct http *http, uint32_t workers_max);

/* The queue must be closed. False: as for group_stop(). */
bool scaler_stop(struct scaler **scaler);

#endif
