/*
 * process_metrics.h - the process_* metrics, as Prometheus's client libraries name them, and
 * the refusals at the limits of the process. Both pages of metrics have them.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_PROCESS_METRICS_H
#define CONSENS_PROTOCOL_WIRE_PROCESS_METRICS_H

#include "base/bytes.h"

struct process_memory { // 0: unknown
    uint64_t virtual_bytes;
    uint64_t resident_bytes;
};

/* It reads /proc, which never waits for a disk. */
struct process_memory process_memory_now(void);

/* Omits those that the system cannot provide. `started_s` is Unix time. */
void process_metrics_write(struct cs_buffer *out, int64_t started_s);

#endif
