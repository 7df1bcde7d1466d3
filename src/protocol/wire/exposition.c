#include "protocol/wire/exposition.h"

#include "base/text.h"

#include <stdio.h>

struct bound {
    uint64_t us;
    const char *seconds;
};

enum { ALERT_US = 150000 };

static const struct bound BOUNDS[TIMINGS_BOUNDS] = {
    {100, "0.0001"},  {250, "0.00025"}, {500, "0.0005"},    {1000, "0.001"},
    {2500, "0.0025"}, {5000, "0.005"},  {10000, "0.01"},    {25000, "0.025"},
    {50000, "0.05"},  {100000, "0.1"},  {ALERT_US, "0.15"}, {250000, "0.25"},
    {500000, "0.5"},  {1000000, "1"},   {2500000, "2.5"},   {5000000, "5"},
    {10000000, "10"},
};

enum { NUMBER_BYTES = 32 };

uint32_t timings_index_of(uint64_t took_us)
{
    uint32_t index = 0;
    while (index < TIMINGS_BOUNDS && took_us > BOUNDS[index].us) {
        index++;
    }
    return index;
}

void timings_add(struct timings *timings, uint64_t took_us)
{
    timings_add_many(timings, took_us, 1);
}

void timings_add_many(struct timings *timings, uint64_t took_us, uint64_t count)
{
    timings->counts[timings_index_of(took_us)] += count;
    timings->sum_us += took_us * count;
}

void timings_write_bounds(const char *name, struct json *json)
{
    json_open_array(json, name);
    for (uint32_t i = 0; i < TIMINGS_BOUNDS; i++) {
        json_put_u64(json, nullptr, BOUNDS[i].us);
    }
    json_close_array(json);
}

void timings_write_counts(const struct timings *timings,
                          const char *name,
                          struct json *json)
{
    json_open_array(json, name);
    for (uint32_t i = 0; i <= TIMINGS_BOUNDS; i++) {
        json_put_u64(json, nullptr, timings->counts[i]);
    }
    json_close_array(json);
}

static void append_label(struct cs_buffer *out, const struct metric_label *label)
{
    text_append(out, label->name);
    text_append(out, "=\"");
    for (const char *at = label->value; *at != '\0'; at++) {
        if (*at == '\n') {
            text_append(out, "\\n");
            continue;
        }
        if (*at == '"' || *at == '\\') {
            text_append(out, "\\");
        }
        buffer_append(out, at, 1);
    }
    text_append(out, "\"");
}

static void start_metric(struct metric *metric)
{
    struct cs_buffer *out = metric->out;
    text_append(out, "# HELP ");
    text_append(out, metric->name);
    text_append(out, " ");
    text_append(out, metric->help);
    text_append(out, "\n# TYPE ");
    text_append(out, metric->name);
    text_append(out, " ");
    text_append(out, metric->type);
    text_append(out, "\n");
    metric->has_samples = true;
}

/* `bound` is the label "le" of a histogram's bucket, or NULL. */
static void add_sample(struct metric *metric,
                       const char *suffix,
                       const struct metric_label *labels,
                       const char *bound,
                       const char *value)
{
    struct cs_buffer *out = metric->out;
    const struct metric_label le = {"le", bound};
    const char *separator = "{";
    if (!metric->has_samples) {
        start_metric(metric);
    }
    text_append(out, metric->name);
    text_append(out, suffix);
    for (; labels != nullptr && labels->name != nullptr; labels++) {
        text_append(out, separator);
        append_label(out, labels);
        separator = ",";
    }
    if (bound != nullptr) {
        text_append(out, separator);
        append_label(out, &le);
        separator = ",";
    }
    text_append(out, *separator == ',' ? "} " : " ");
    text_append(out, value);
    text_append(out, "\n");
}

struct metric
metric_of(struct cs_buffer *out, const char *type, const char *name, const char *help)
{
    return (struct metric){.out = out, .type = type, .name = name, .help = help};
}

static const char *format(uint64_t number, char out[NUMBER_BYTES])
{
    (void)snprintf(out, NUMBER_BYTES, "%llu", (unsigned long long)number);
    return out;
}

static const char *format_us(uint64_t us, char out[NUMBER_BYTES])
{
    (void)snprintf(out, NUMBER_BYTES, "%llu.%06llu", (unsigned long long)(us / 1000000),
                   (unsigned long long)(us % 1000000));
    return out;
}

void metric_add(struct metric *metric, const struct metric_label *labels, uint64_t value)
{
    char number[NUMBER_BYTES];
    add_sample(metric, "", labels, nullptr, format(value, number));
}

void metric_add_us(struct metric *metric,
                   const struct metric_label *labels,
                   uint64_t value_us)
{
    char number[NUMBER_BYTES];
    add_sample(metric, "", labels, nullptr, format_us(value_us, number));
}

void metric_add_timings(struct metric *metric,
                        const struct metric_label *labels,
                        const struct timings *timings)
{
    char number[NUMBER_BYTES];
    uint64_t count = 0;
    for (uint32_t i = 0; i <= TIMINGS_BOUNDS; i++) {
        count += timings->counts[i];
        if (i < TIMINGS_BOUNDS && BOUNDS[i].us == ALERT_US && !metric->has_alert_bound) {
            continue;
        }
        add_sample(metric, "_bucket", labels,
                   i < TIMINGS_BOUNDS ? BOUNDS[i].seconds : "+Inf",
                   format(count, number));
    }
    add_sample(metric, "_sum", labels, nullptr, format_us(timings->sum_us, number));
    add_sample(metric, "_count", labels, nullptr, format(count, number));
}

void metric_write_gauge(struct cs_buffer *out,
                        const char *name,
                        const char *help,
                        uint64_t value)
{
    struct metric metric = metric_of(out, "gauge", name, help);
    metric_add(&metric, nullptr, value);
}

void metric_write_counter(struct cs_buffer *out,
                          const char *name,
                          const char *help,
                          uint64_t value)
{
    struct metric metric = metric_of(out, "counter", name, help);
    metric_add(&metric, nullptr, value);
}

void metric_write_untyped(struct cs_buffer *out,
                          const char *name,
                          const char *help,
                          uint64_t value)
{
    struct metric metric = metric_of(out, "untyped", name, help);
    metric_add(&metric, nullptr, value);
}
