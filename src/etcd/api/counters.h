/*
 * counters.h - the calls, bytes and health checks of the etcd port, under etcd's names. The
 * transports count them (etcd.h), because they end some calls by themselves. A call counts its
 * own messages and ranges.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_COUNTERS_H
#define CONSENS_ETCD_API_COUNTERS_H

#include "base/bytes.h"

struct counters;
struct etcd_call;

/* Of one method: its calls, their messages, and the ranges that they have read. */
enum count_kind { COUNT_STARTED, COUNT_RECEIVED, COUNT_SENT, COUNT_RANGES, COUNT_KINDS };

/* free() destroys it. */
struct counters *counters_new(void);
void counters_add(const struct etcd_call *call, enum count_kind kind);
void counters_write(const struct counters *counters, struct cs_buffer *out);

#endif
