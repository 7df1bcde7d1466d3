/*
 * counters.h - the calls, bytes and health checks of the etcd port, under etcd's names. The
 * transports count them (etcd.h), because they end some calls by themselves.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_COUNTERS_H
#define CONSENS_ETCD_API_COUNTERS_H

#include "base/bytes.h"

struct counters;

/* free() destroys it. */
struct counters *counters_new(void);
void counters_write(const struct counters *counters, struct cs_buffer *out);

#endif
