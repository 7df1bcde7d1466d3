/* counters_output.c - the counters as etcd's series, summed over the rows of each method. */
#include "base/alloc.h"
#include "etcd/api/counters.h"
#include "etcd/api/handlers.h"

#include <stdio.h>
#include <stdlib.h>

// clang-format off
static const char *const CODE_NAMES[COUNTED_CODES] = {
    "OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound",
    "AlreadyExists", "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted", "OutOfRange", "Unimplemented", "Internal", "Unavailable", "DataLoss",
    "Unauthenticated"};
// clang-format on

struct sample { // of one method
    const struct etcd_method *method;
    uint64_t counts[COUNT_KINDS];
    uint64_t handled[COUNTED_CODES];
    struct timings timings;
    char service[64];
    struct metric_label labels[5]; // the first one is grpc_code
};

/* The ends are read first, so that no more calls have ended than begun. */
static void add_row(struct sample *sample, const struct method_counters *row)
{
    for (size_t code = 0; code < COUNTED_CODES; code++) {
        sample->handled[code] += atomic_load(&row->handled[code]);
    }
    for (size_t i = 0; i <= TIMINGS_BOUNDS; i++) {
        sample->timings.counts[i] += atomic_load(&row->durations[i]);
    }
    sample->timings.sum_us += atomic_load(&row->sum_us);
    for (size_t kind = 0; kind < COUNT_KINDS; kind++) {
        sample->counts[kind] += atomic_load(&row->counts[kind]);
    }
}

static void set_labels(struct sample *sample)
{
    const struct etcd_method *method = sample->method;
    const char *name = strrchr(method->grpc_path, '/') + 1;
    const char *type = method->takes_stream   ? "bidi_stream"
                       : method->gives_stream ? "server_stream"
                                              : "unary";
    (void)snprintf(sample->service, sizeof sample->service, "%.*s",
                   (int)(name - method->grpc_path - 2), method->grpc_path + 1);
    sample->labels[1] = (struct metric_label){"grpc_method", name};
    sample->labels[2] = (struct metric_label){"grpc_service", sample->service};
    sample->labels[3] = (struct metric_label){"grpc_type", type};
}

/*
 * Sums the adjacent rows of one method. An offered method has samples before its first call, or
 * rate() would miss its first errors. Returns the number of samples.
 */
static size_t collect(const struct counters *counters, struct sample *samples)
{
    size_t count = 0;
    for (size_t row = 0; row < ETCD_METHOD_COUNT;) {
        struct sample *sample = &samples[count];
        *sample = (struct sample){.method = &ETCD_METHODS[row]};
        while (row < ETCD_METHOD_COUNT &&
               strcmp(ETCD_METHODS[row].grpc_path, sample->method->grpc_path) == 0) {
            add_row(sample, &counters->methods[row++]);
        }
        set_labels(sample);
        count += sample->method->handler != nullptr || sample->counts[COUNT_STARTED] > 0;
    }
    return count;
}

static void write_calls(struct sample *samples, size_t count, struct cs_buffer *out)
{
    static const char *const TEXTS[][2] = {
        // by kind: the name and the help
        {"grpc_server_started_total", "Calls that have begun, over gRPC or as JSON."},
        {"grpc_server_msg_received_total", "Messages from clients."},
        {"grpc_server_msg_sent_total", "Messages to clients."}};
    struct metric handled = metric_of(out, "counter", "grpc_server_handled_total",
                                      "Calls that have ended, by code.");
    for (size_t kind = COUNT_STARTED; kind <= COUNT_SENT; kind++) {
        struct metric metric = metric_of(out, "counter", TEXTS[kind][0], TEXTS[kind][1]);
        for (size_t i = 0; i < count; i++) {
            metric_add(&metric, samples[i].labels + 1, samples[i].counts[kind]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        for (size_t code = 0; code < COUNTED_CODES; code++) {
            samples[i].labels[0] = (struct metric_label){"grpc_code", CODE_NAMES[code]};
            metric_add(&handled, samples[i].labels, samples[i].handled[code]);
        }
    }
}

/* The node does not read a client's version, so the label has etcd's value for that case. */
static void write_sums(const struct sample *samples, size_t count, struct cs_buffer *out)
{
    struct metric requests = metric_of(
        out, "counter", "etcd_server_client_requests_total", "Calls that have begun.");
    uint64_t started[2] = {}; // unary calls, and streams
    uint64_t ranges = 0;
    for (const struct sample *sample = samples; sample < samples + count; sample++) {
        started[sample->method->gives_stream] += sample->counts[COUNT_STARTED];
        ranges += sample->counts[COUNT_RANGES];
    }
    struct metric_label labels[3] = {{"client_api_version", "unknown"},
                                     {"type", nullptr}};
    for (size_t is_stream = 0; is_stream < 2; is_stream++) {
        labels[1].value = is_stream ? "stream" : "unary";
        metric_add(&requests, labels, started[is_stream]);
    }
    metric_write_counter(out, "etcd_mvcc_range_total", "Ranges read.", ranges);
    metric_write_counter(out, "etcd_debugging_mvcc_range_total", "The same.", ranges);
}

/* Omits streams, locks and hashes: they take long by nature, and would distort the latency. */
static void
write_durations(const struct sample *samples, size_t count, struct cs_buffer *out)
{
    struct metric durations =
        metric_of(out, "histogram", "grpc_server_handling_seconds",
                  "Time from the start of a unary call to its end.");
    durations.has_alert_bound = true;
    for (const struct sample *sample = samples; sample < samples + count; sample++) {
        const struct etcd_method *method = sample->method;
        if (sample->counts[COUNT_STARTED] > 0 && !method->gives_stream &&
            !method->is_lasting && method->handler != &etcd_hash_handler) {
            metric_add_timings(&durations, sample->labels + 1, &sample->timings);
        }
    }
}

/* Derives etcd's metrics of open watch streams and of hash durations from the calls' counters. */
static void write_special(const struct sample *sample, struct cs_buffer *out)
{
    if (sample->method->handler == &etcd_watch_handler) {
        uint64_t open_count = sample->counts[COUNT_STARTED];
        for (size_t code = 0; code < COUNTED_CODES; code++) {
            open_count -= sample->handled[code];
        }
        metric_write_untyped(out, "etcd_debugging_mvcc_watch_stream_total",
                             "Number of open watch streams.", open_count);
    } else if (sample->method->handler == &etcd_hash_handler) {
        const char *name = sample->method->request == &pb__empty__descriptor
                               ? "etcd_mvcc_hash_duration_seconds"
                               : "etcd_mvcc_hash_rev_duration_seconds";
        struct metric durations = metric_of(out, "histogram", name, "Time to hash keys.");
        metric_add_timings(&durations, nullptr, &sample->timings);
    }
}

void counters_write(const struct counters *counters, struct cs_buffer *out)
{
    struct sample *samples = alloc_zeroed(ETCD_METHOD_COUNT, sizeof *samples);
    size_t count = collect(counters, samples);
    write_calls(samples, count, out);
    write_sums(samples, count, out);
    write_durations(samples, count, out);
    for (size_t i = 0; i < count; i++) {
        write_special(&samples[i], out);
    }
    free(samples);
    metric_write_counter(out, "etcd_network_client_grpc_received_bytes_total",
                         "Bytes of the messages from clients, as gRPC or JSON.",
                         atomic_load(&counters->received_bytes));
    metric_write_counter(out, "etcd_network_client_grpc_sent_bytes_total",
                         "Bytes of the messages to clients, as gRPC or JSON.",
                         atomic_load(&counters->sent_bytes));
    metric_write_untyped(out, "etcd_server_health_success",
                         "Requests for /health that have succeeded.",
                         atomic_load(&counters->health_checks[true]));
    metric_write_untyped(out, "etcd_server_health_failures",
                         "Requests for /health that have failed.",
                         atomic_load(&counters->health_checks[false]));
}
