#include "loadtest/report/report.h"

#include "base/check.h"
#include "base/json.h"
#include "base/text.h"
#include "loadtest/now.h"
#include "loadtest/report/verdict.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

static const double percents[] = {50, 90, 99, 99.9, 99.99};
enum { PERCENT_COUNT = sizeof percents / sizeof *percents };

static double measured_seconds(const struct report *report)
{
    return (double)report->counts->measured_ns / (double)NS_PER_S;
}

static double per_measured_second(const struct report *report, double amount)
{
    return report->counts->measured_ns == 0 ? 0 : amount / measured_seconds(report);
}

double report_throughput(const struct report *report)
{
    return per_measured_second(report, (double)report->counts->succeeded_in_time);
}

static double to_us(uint64_t ns)
{
    return (double)ns / 1e3;
}

/* ---- text -------------------------------------------------------------------------- */

static void print_verdict(FILE *out, const struct report *report)
{
    struct verdict verdict;
    verdict_init(&verdict, report);
    (void)fprintf(out, "linearizable: %s (%s)\n", verdict.answer, verdict.reason);
    (void)fprintf(out, "ran as asked: %s\n", verdict.warning_count == 0 ? "yes" : "NO");
    for (uint32_t i = 0; i < verdict.warning_count; i++) {
        (void)fprintf(out, "  %s\n", verdict.warnings[i].text);
    }
}

static void print_time(FILE *out, const struct report *report, uint64_t ns)
{
    if (!report->is_for_terminal) {
        (void)fprintf(out, " %10.1f", to_us(ns));
    } else if (ns < NS_PER_MS) {
        (void)fprintf(out, " %7.0f us", to_us(ns));
    } else if (ns < NS_PER_S) {
        (void)fprintf(out, " %7.1f ms", (double)ns / (double)NS_PER_MS);
    } else {
        (void)fprintf(out, " %8.2f s", (double)ns / (double)NS_PER_S);
    }
}

static void print_latencies(FILE *out,
                            const struct report *report,
                            const char *name,
                            const struct histogram *latency)
{
    if (latency == nullptr || histogram_total(latency) == 0) {
        return;
    }
    (void)fprintf(out, "  %-7s %12" PRIu64, name, histogram_total(latency));
    for (size_t i = 0; i < PERCENT_COUNT; i++) {
        print_time(out, report, histogram_percentile(latency, percents[i]));
    }
    print_time(out, report, histogram_max(latency));
    (void)fputs("\n", out);
}

static void print_results(FILE *out, const struct worker_counts *counts)
{
    (void)fputs("  results", out);
    for (uint32_t i = 0; i < DRIVER_RESULTS; i++) {
        uint64_t count = atomic_load(&counts->results[i]);
        if (count > 0) {
            (void)fprintf(out, "%s %s %" PRIu64,
                          driver_result_is_success(i) ? "" : "  FAILED",
                          driver_result_name(i), count);
        }
    }
    (void)fputs("\n", out);
}

static void print_plan(FILE *out, const struct plan *plan)
{
    (void)fprintf(out, "%s%s%s, %u endpoint%s, ", plan->label,
                  plan->label[0] == '\0' ? "" : ": ", plan_protocol_name(plan->protocol),
                  plan->endpoint_count, plan->endpoint_count == 1 ? "" : "s");
    if (plan->rate > 0) {
        (void)fprintf(out, "open loop at %" PRIu64 "/s, up to ", plan->rate);
    } else {
        (void)fputs("closed loop, ", out);
    }
    (void)fprintf(out, "%u client%s", plan->clients, plan->clients == 1 ? "" : "s");
    if (plan->batch > 1) {
        (void)fprintf(out, " with batches of %u", plan->batch);
    }
    (void)fputs(", mix", out);
    for (uint32_t i = 0; i < OPERATION_KINDS; i++) {
        if (plan->mix[i] > 0) {
            (void)fprintf(out, " %s %.0f %%", operation_kind_name(i),
                          100.0 * plan->mix[i] / plan->mix_sum);
        }
    }
    (void)fprintf(out, ", values of %u", plan->value_bytes_min);
    if (plan->value_bytes_max > plan->value_bytes_min) {
        (void)fprintf(out, " to %u", plan->value_bytes_max);
    }
    (void)fprintf(out, " bytes, %" PRIu64 " keys ", plan->key_count);
    if (plan->zipf_exponent > 0) {
        (void)fprintf(out, "(zipf %.2f)", plan->zipf_exponent);
    } else {
        (void)fputs("(uniform)", out);
    }
    (void)fprintf(out, ", %g s after %g s of warm-up, seed %" PRIu64 "\n",
                  (double)plan->duration_ms / 1e3, (double)plan->warmup_ms / 1e3,
                  plan->seed);
}

/* Sums the CPU time of all servers. */
static double cpu_us_per_operation(const struct report *report)
{
    double seconds = 0;
    for (uint32_t i = 0; i < report->server_count; i++) {
        seconds += process_stats_cpu_seconds(&report->servers[i]);
    }
    uint64_t count = report->counts->succeeded_in_time;
    return count == 0 ? 0 : seconds * 1e6 / (double)count;
}

static double cpu_percent(const struct report *report, uint32_t server)
{
    return per_measured_second(report,
                               100 * process_stats_cpu_seconds(&report->servers[server]));
}

static void print_servers(FILE *out, const struct report *report)
{
    for (uint32_t i = 0; i < report->server_count; i++) {
        (void)fprintf(out, "  server %u: %.0f %% of a core, memory %.1f MB (peak %.1f)\n",
                      i + 1, cpu_percent(report, i),
                      (double)report->servers[i].rss_kb / 1024,
                      (double)report->servers[i].rss_kb_max / 1024);
    }
    if (report->server_count > 0) {
        (void)fprintf(out, "  all servers: %.1f us of CPU per operation\n",
                      cpu_us_per_operation(report));
    }
}

static double fault_second(const struct report *report, uint64_t at_ns)
{
    return at_ns == UINT64_MAX
               ? measured_seconds(report)
               : ((double)at_ns - (double)report->measure_ns) / (double)NS_PER_S;
}

/* A put counts as successful only when every watcher has received its event. */
static uint64_t count_events(const struct report *report)
{
    return report->counts->succeeded_in_time * report->plan->watchers;
}

/* A local cluster is deleted with its keys. */
static bool leaves_keys(const struct report *report)
{
    const struct plan *plan = report->plan;
    const _Atomic uint64_t *results = report->counts->results;
    return plan->local_nodes == 0 &&
           (plan->must_preload || results[CS_CREATED] + results[CS_UPDATED] > 0);
}

void report_print_text(FILE *out, const struct report *report)
{
    print_verdict(out, report);
    print_plan(out, report->plan);
    (void)fprintf(out, "  %.0f operations/s, %" PRIu64 " failed\n",
                  report_throughput(report), worker_counts_failed(report->counts));
    if (report->plan->watchers > 0) {
        (void)fprintf(out, "  %" PRIu64 " watch events received, %.0f/s\n",
                      count_events(report),
                      report_throughput(report) * report->plan->watchers);
    }
    (void)fputs(report->is_for_terminal
                    ? "  latency        count        p50        p90        p99 "
                      "     p99.9     p99.99        max\n"
                    : "  latency        count     p50 us     p90 us     p99 us "
                      "  p99.9 us  p99.99 us     max us\n",
                out);
    for (uint32_t i = 0; i < OPERATION_KINDS; i++) {
        print_latencies(out, report, operation_kind_name(i), report->counts->latency[i]);
    }
    print_latencies(out, report, "refused", report->counts->refusals);
    print_results(out, report->counts);
    print_servers(out, report);
    for (uint32_t i = 0; i < report->fault_count; i++) {
        const struct nemesis_fault *fault = &report->faults[i];
        (void)fprintf(out, "  fault: %s node %u from %.2f to %.2f s\n",
                      nemesis_fault_name(fault->kind), fault->node + 1,
                      fault_second(report, fault->from_ns),
                      fault_second(report, fault->to_ns));
    }
    if (leaves_keys(report)) {
        (void)fprintf(out, "  the run's keys stay in the store, under the prefix %s\n",
                      report->plan->prefix);
    }
    if (report->check_details != nullptr) {
        (void)fputs(report->check_details, out);
    }
}

/* ---- JSON -------------------------------------------------------------------------- */

static void put_fixed(struct json *json, const char *name, int decimals, double number)
{
    json_put_raw(json, name, view_of_text(""));
    text_format(json->out, "%.*f", decimals, number);
}

static void put_us(struct json *json, const char *name, uint64_t ns)
{
    put_fixed(json, name, 1, to_us(ns));
}

static void put_verdict(struct json *json, const struct report *report)
{
    struct verdict verdict;
    verdict_init(&verdict, report);
    json_open_object(json, "verdict");
    if (report->check == HISTORY_PASSED || report->check == HISTORY_VIOLATED) {
        json_put_bool(json, "linearizable", report->check == HISTORY_PASSED);
    } else {
        json_put_null(json, "linearizable");
    }
    json_put_text(json, "check", verdict.check);
    json_put_text(json, "reason", verdict.reason);
    json_put_bool(json, "ran_as_asked", verdict.warning_count == 0);
    json_open_array(json, "warnings");
    for (uint32_t i = 0; i < verdict.warning_count; i++) {
        json_open_object(json, nullptr);
        json_put_text(json, "kind", verdict.warnings[i].kind);
        json_put_text(json, "text", verdict.warnings[i].text);
        json_close_object(json);
    }
    json_close_array(json);
    json_put_string(json, "details", view_of_text(report->check_details));
    json_close_object(json);
}

static void put_plan(struct json *json, const struct report *report)
{
    const struct plan *plan = report->plan;
    json_put_text(json, "label", plan->label);
    json_put_u64(json, "started", report->started_s);
    json_put_text(json, "protocol", plan_protocol_name(plan->protocol));
    json_put_u64(json, "endpoints", plan->endpoint_count);
    json_put_u64(json, "local_nodes", plan->local_nodes);
    json_put_u64(json, "rate", plan->rate);
    json_put_u64(json, "clients", plan->clients);
    json_put_u64(json, "batch", plan->batch);
    json_put_u64(json, "threads", plan->threads);
    json_put_u64(json, "warmup_ms", plan->warmup_ms);
    json_put_u64(json, "duration_ms", plan->duration_ms);
    json_put_u64(json, "timeout_ms", plan->timeout_ms);
    json_open_array(json, "value_bytes");
    json_put_u64(json, nullptr, plan->value_bytes_min);
    json_put_u64(json, nullptr, plan->value_bytes_max);
    json_close_array(json);
    json_put_u64(json, "keys", plan->key_count);
    put_fixed(json, "zipf", 3, plan->zipf_exponent);
    json_put_u64(json, "seed", plan->seed);
    json_open_object(json, "mix");
    for (uint32_t i = 0; i < OPERATION_KINDS; i++) {
        if (plan->mix[i] > 0) {
            json_put_u64(json, operation_kind_name(i), plan->mix[i]);
        }
    }
    json_close_object(json);
}

/* Puts [percentile, latency] points, four for each halving of the tail, to suit a log axis. */
static void put_curve(struct json *json, const struct histogram *latency)
{
    double left = 100;
    json_open_array(json, "curve");
    for (uint64_t total = 2 * histogram_total(latency); total > 1 && left > 0.0005;
         total /= 2) {
        for (int i = 0; i < 4; i++) {
            double percent = 100 - left * (1 - 0.125 * i);
            json_open_array(json, nullptr);
            put_fixed(json, nullptr, 5, percent);
            put_us(json, nullptr, histogram_percentile(latency, percent));
            json_close_array(json);
        }
        left /= 2;
    }
    json_close_array(json);
}

static void
put_latency(struct json *json, const char *name, const struct histogram *latency)
{
    json_open_object(json, name);
    json_put_u64(json, "count", histogram_total(latency));
    put_fixed(json, "mean_us", 1, histogram_mean(latency) / 1e3);
    for (size_t i = 0; i < PERCENT_COUNT; i++) {
        char key[32];
        (void)snprintf(key, sizeof key, "p%g_us", percents[i]);
        put_us(json, key, histogram_percentile(latency, percents[i]));
    }
    put_us(json, "max_us", histogram_max(latency));
    put_curve(json, latency);
    json_close_object(json);
}

static void put_latencies(struct json *json, const struct worker_counts *counts)
{
    json_open_object(json, "latency");
    put_latency(json, "all", counts->all);
    for (uint32_t i = 0; i < OPERATION_KINDS; i++) {
        if (counts->latency[i] != nullptr) {
            put_latency(json, operation_kind_name(i), counts->latency[i]);
        }
    }
    json_close_object(json);
    put_latency(json, "refusals", counts->refusals);
    json_put_u64(json, "completed_with_warmup", atomic_load(&counts->completed));
    json_open_object(json, "results");
    for (uint32_t i = 0; i < DRIVER_RESULTS; i++) {
        uint64_t count = atomic_load(&counts->results[i]);
        if (count > 0) {
            json_put_u64(json, driver_result_name(i), count);
        }
    }
    json_close_object(json);
}

/*
 * Puts the timeline, whose JSON key is "moments". Each interval is [its midpoint in seconds,
 * operations/s, p50, p99, max in us, failed].
 */
static void put_intervals(struct json *json, const struct worker_counts *counts)
{
    json_open_array(json, "moments");
    for (uint32_t i = 0; i < counts->interval_count; i++) {
        uint64_t from_ns = i * counts->interval_ns;
        if (from_ns >= counts->measured_ns) {
            break;
        }
        uint64_t left_ns = counts->measured_ns - from_ns; // may end the interval early
        uint64_t length_ns =
            left_ns < counts->interval_ns ? left_ns : counts->interval_ns;
        double seconds = (double)length_ns / (double)NS_PER_S;
        const struct histogram *latency = counts->intervals[i].latency;
        json_open_array(json, nullptr);
        put_fixed(json, nullptr, 3, (double)from_ns / (double)NS_PER_S + seconds / 2);
        put_fixed(json, nullptr, 1, (double)histogram_total(latency) / seconds);
        put_us(json, nullptr, histogram_percentile(latency, 50));
        put_us(json, nullptr, histogram_percentile(latency, 99));
        put_us(json, nullptr, histogram_max(latency));
        json_put_u64(json, nullptr, atomic_load(&counts->intervals[i].failed));
        json_close_array(json);
    }
    json_close_array(json);
}

static void put_faults_and_servers(struct json *json, const struct report *report)
{
    json_open_array(json, "faults");
    for (uint32_t i = 0; i < report->fault_count; i++) {
        const struct nemesis_fault *fault = &report->faults[i];
        json_open_object(json, nullptr);
        json_put_text(json, "kind", nemesis_fault_name(fault->kind));
        json_put_u64(json, "node", fault->node + 1);
        put_fixed(json, "from_s", 3, fault_second(report, fault->from_ns));
        put_fixed(json, "to_s", 3, fault_second(report, fault->to_ns));
        json_close_object(json);
    }
    json_close_array(json);
    json_open_array(json, "servers");
    for (uint32_t i = 0; i < report->server_count; i++) {
        json_open_object(json, nullptr);
        put_fixed(json, "cpu_percent", 1, cpu_percent(report, i));
        put_fixed(json, "rss_mb", 1, (double)report->servers[i].rss_kb / 1024);
        put_fixed(json, "rss_mb_max", 1, (double)report->servers[i].rss_kb_max / 1024);
        json_close_object(json);
    }
    json_close_array(json);
    put_fixed(json, "server_cpu_us", 2, cpu_us_per_operation(report));
}

void report_print_json(FILE *out, const struct report *report)
{
    const struct worker_counts *counts = report->counts;
    struct cs_buffer text = {};
    struct json json = json_open_line(&text);
    put_verdict(&json, report);
    put_plan(&json, report);
    json_put_u64(&json, "measured_ms", counts->measured_ns / NS_PER_MS);
    put_fixed(&json, "throughput", 1, report_throughput(report));
    json_put_u64(&json, "failed", worker_counts_failed(counts));
    json_put_u64(&json, "unsent", counts->unsent);
    put_fixed(&json, "unsent_wait_ms", 1, (double)counts->unsent_wait_ns / 1e6);
    json_put_u64(&json, "events", count_events(report));
    put_latencies(&json, counts);
    put_intervals(&json, counts);
    put_faults_and_servers(&json, report);
    json_put_bool(&json, "leaves_keys", leaves_keys(report));
    json_put_text(&json, "prefix", report->plan->prefix);
    json_close_line(&json);
    for (size_t i = 0; i < text.bytes; i++) { // the page has it inside a script element
        (void)(text.data[i] == '<' ? fputs("\\u003c", out) : fputc(text.data[i], out));
    }
    buffer_fini(&text);
}

/* ---- HTML -------------------------------------------------------------------------- */

static const unsigned char PAGE[] = {
#embed "page.html"
    , 0};

void report_print_html(FILE *out, const struct report *report)
{
    static const char placeholder[] = "@REPORT@";
    const char *report_page = (const char *)PAGE;
    const char *at = strstr(report_page, placeholder);
    CHECK(at != nullptr);
    (void)fwrite(report_page, 1, (size_t)(at - report_page), out);
    report_print_json(out, report);
    (void)fputs(at + strlen(placeholder), out);
}
