/*
 * counters.c - counts the calls on the etcd port. All threads of both transports count, so the
 * counters are atomic.
 */
#include "etcd/api/counters.h"

#include "base/alloc.h"
#include "etcd/api/call.h"
#include "protocol/wire/traffic.h"

struct counters *counters_new(const struct etcd_method *rows, size_t row_count)
{
    struct counters *counters =
        alloc_zeroed(1, sizeof *counters + row_count * sizeof *counters->methods);
    counters->rows = rows;
    return counters;
}

static struct method_counters *counters_of(struct etcd *etcd,
                                           const struct etcd_method *method)
{
    return &etcd->counters->methods[method - etcd->counters->rows];
}

void etcd_count_start(struct etcd *etcd, const struct etcd_method *method)
{
    (void)atomic_fetch_add(&counters_of(etcd, method)->counts[COUNT_STARTED], 1);
}

void counters_add(const struct etcd_call *call, enum count_kind kind)
{
    if (call->method->grpc_path != nullptr) { // pages such as /metrics have no row
        (void)atomic_fetch_add(&counters_of(call->etcd, call->method)->counts[kind], 1);
    }
}

void etcd_count_end(struct etcd *etcd,
                    const struct etcd_method *method,
                    const struct etcd_call *call,
                    enum etcd_code code,
                    uint64_t took_us)
{
    struct method_counters *counters = counters_of(etcd, method);
    (void)atomic_fetch_add(&counters->handled[code], 1);
    (void)atomic_fetch_add(&counters->durations[timings_index_of(took_us)], 1);
    (void)atomic_fetch_add(&counters->sum_us, took_us);
    // The engine counts the requests that have reached it.
    if (code != ETCD_OK && code != ETCD_CANCELED && !method->takes_stream &&
        (call == nullptr || !call->has_begun)) {
        traffic_count_failure(TRAFFIC_UNREAD, CS_MALFORMED);
    }
}

void etcd_count_received(struct etcd *etcd, uint64_t bytes)
{
    (void)atomic_fetch_add(&etcd->counters->received_bytes, bytes);
}

void etcd_count_sent(struct etcd *etcd, uint64_t bytes)
{
    (void)atomic_fetch_add(&etcd->counters->sent_bytes, bytes);
}

void etcd_count_health(struct etcd *etcd, bool is_healthy)
{
    (void)atomic_fetch_add(&etcd->counters->health_checks[is_healthy], 1);
}
