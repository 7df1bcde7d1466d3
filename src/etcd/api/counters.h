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
#include "etcd/api/etcd.h"
#include "protocol/wire/exposition.h"

struct etcd_call;

/* Of one method: its calls, their messages, and the ranges that they have read. */
enum count_kind { COUNT_STARTED, COUNT_RECEIVED, COUNT_SENT, COUNT_RANGES, COUNT_KINDS };

enum { COUNTED_CODES = ETCD_UNAUTHENTICATED + 1 };

struct method_counters {
    _Atomic uint64_t counts[COUNT_KINDS];
    _Atomic uint64_t handled[COUNTED_CODES];
    _Atomic uint64_t durations[TIMINGS_BOUNDS + 1];
    _Atomic uint64_t sum_us;
};

struct counters {
    const struct etcd_method *rows; // the table of methods
    _Atomic uint64_t received_bytes;
    _Atomic uint64_t sent_bytes;
    _Atomic uint64_t health_checks[2]; // by whether the node was healthy
    struct method_counters methods[];  // by their rows
};

/* free() destroys it. */
struct counters *counters_new(const struct etcd_method *rows, size_t row_count);
void counters_add(const struct etcd_call *call, enum count_kind kind);
void counters_write(const struct counters *counters, struct cs_buffer *out);

#endif
