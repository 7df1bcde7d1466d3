/*
 * process_metrics.h - the process_* metrics, as Prometheus's client libraries name them, and
 * the refusals at the limits of the process. Both pages of metrics have them.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_PROCESS_METRICS_H
#define CONSENS_PROTOCOL_WIRE_PROCESS_METRICS_H

#include "base/bytes.h"

/* Omits those that the system cannot provide. `started_s` is Unix time. */
void process_metrics_write(struct cs_buffer *out, int64_t started_s);

#endif
