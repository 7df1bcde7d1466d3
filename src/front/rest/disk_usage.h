/*
 * disk_usage.h - measures the data directory for /-/metrics. A disk can hang, so a short-lived
 * thread does that, and at most eight such threads exist.
 *
 * Thread: a worker.
 */
#ifndef CONSENS_FRONT_REST_DISK_USAGE_H
#define CONSENS_FRONT_REST_DISK_USAGE_H

#include "base/bytes.h"

struct disk_usage;

/* Its end is an event of the epoll instance `poll`. NULL: too many run, or none can start. */
struct disk_usage *disk_usage_start(const char *directory, int poll, void *event_data);
/* Appends the metrics, or nothing once a second has passed. False: later. */
bool disk_usage_take(const struct disk_usage *usage, struct cs_buffer *out);
/* Accepts NULL. */
void disk_usage_release(struct disk_usage **usage);

#endif
