/*
 * exposition.h - writes metrics in Prometheus's text format, version 0.0.4.
 *
 * Write all samples of a metric together. Durations are passed in microseconds and written in
 * seconds.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_EXPOSITION_H
#define CONSENS_PROTOCOL_WIRE_EXPOSITION_H

#include "base/json.h"

enum { TIMINGS_BOUNDS = 17 }; // from 100 us to 10 s

struct timings { // a histogram of durations
    uint64_t counts[TIMINGS_BOUNDS + 1];
    uint64_t sum_us;
};

/* The index in `counts` for a duration. */
uint32_t timings_index_of(uint64_t took_us);
void timings_add(struct timings *timings, uint64_t took_us);
/* Adds `count` equal durations. */
void timings_add_many(struct timings *timings, uint64_t took_us, uint64_t count);
/* These write an array each. The last count is of the durations above all bounds. */
void timings_write_bounds(const char *name, struct json *json);
void timings_write_counts(const struct timings *timings,
                          const char *name,
                          struct json *json);

struct metric {
    struct cs_buffer *out;
    const char *type;
    const char *name;
    const char *help;
    bool has_samples;
    // A histogram also shows the bound 0.15 s. etcd's alerts on slow calls and peers have that
    // threshold, and would fire at 0.11 s if they had to interpolate.
    bool has_alert_bound;
};

/* `type` is "gauge", "counter" or "histogram". A metric without samples is omitted. */
struct metric
metric_of(struct cs_buffer *out, const char *type, const char *name, const char *help);

/* A list of labels is NULL, or ends with a NULL name. A value may hold any text. */
struct metric_label {
    const char *name;
    const char *value;
};

void metric_add(struct metric *metric, const struct metric_label *labels, uint64_t value);
void metric_add_us(struct metric *metric,
                   const struct metric_label *labels,
                   uint64_t value_us);
void metric_add_timings(struct metric *metric,
                        const struct metric_label *labels,
                        const struct timings *timings);

/* A gauge with one sample. */
void metric_write_gauge(struct cs_buffer *out,
                        const char *name,
                        const char *help,
                        uint64_t value);
/* A counter with one sample. */
void metric_write_counter(struct cs_buffer *out,
                          const char *name,
                          const char *help,
                          uint64_t value);
/* For a name of etcd whose suffix contradicts its type, which promtool would refuse. */
void metric_write_untyped(struct cs_buffer *out,
                          const char *name,
                          const char *help,
                          uint64_t value);

#endif
