#include "loadtest/report/verdict.h"

#include "base/check.h"
#include "base/plural.h"

#include <inttypes.h>
#include <stdarg.h>

enum { JITTER_MS = 10 }; // an operation due this close to the end may stay unsent

static void warn(struct verdict *verdict, const char *kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void warn(struct verdict *verdict, const char *kind, const char *format, ...)
{
    CHECK(verdict->warning_count < VERDICT_WARNINGS_MAX);
    struct verdict_warning *warning = &verdict->warnings[verdict->warning_count++];
    va_list arguments;
    va_start(arguments, format);
    warning->kind = kind;
    (void)vsnprintf(warning->text, sizeof warning->text, format, arguments);
    va_end(arguments);
}

static void describe_check(struct verdict *verdict, const struct report *report)
{
    static const struct {
        const char *check;
        const char *answer;
        const char *reason;
    } rows[] = {
        [HISTORY_UNCHECKED] = {"not_checked", "not checked", "the run had no --check"},
        [HISTORY_PASSED] = {"passed", "yes", "the history passed the check"},
        [HISTORY_VIOLATED] = {"violated", "NO",
                              "no order of the operations explains their responses"},
        [HISTORY_UNDECIDED] = {"undecided", "UNDECIDED",
                               "the search ran out of steps; use more --keys or fewer "
                               "--clients"},
        [HISTORY_LOST] = {"undecided", "UNDECIDED",
                          "the history could not be written or read back"},
        [HISTORY_EMPTY] = {"not_checked", "not checked",
                           "the history has no successful operation"},
    };
    const struct plan *plan = report->plan;
    bool omits_reads = plan->must_check && plan->mix[OPERATION_LOCAL] > 0;
    bool may_have_old_keys =
        report->check == HISTORY_VIOLATED && plan->has_prefix && plan->local_nodes == 0;
    verdict->check = rows[report->check].check;
    verdict->answer = rows[report->check].answer;
    (void)snprintf(
        verdict->reason, sizeof verdict->reason, "%s%s%s", rows[report->check].reason,
        may_have_old_keys ? ", unless the keys of --prefix existed before" : "",
        omits_reads ? "; local reads are never checked" : "");
}

/* Failures are expected during an injected fault, but the cluster must recover afterwards. */
static void warn_of_last_outage(struct verdict *verdict, const struct report *report)
{
    const struct worker_counts *counts = report->counts;
    uint64_t tolerated_ms =
        nemesis_timing_of(report->plan).hold_ms + report->plan->timeout_ms;
    uint32_t end = counts->interval_count;
    while (end > 0 && histogram_total(counts->intervals[end - 1].latency) == 0) {
        end--;
    }
    uint64_t served_ns = end * counts->interval_ns;
    if (worker_counts_failed(counts) > 0 &&
        served_ns + tolerated_ms * NS_PER_MS < counts->measured_ns) {
        warn(verdict, "no_success", "no operation succeeded in the last %.1f s",
             (double)(counts->measured_ns - served_ns) / (double)NS_PER_S);
    }
}

static void warn_of_load(struct verdict *verdict, const struct report *report)
{
    const struct worker_counts *counts = report->counts;
    if (counts->measured_ns < report->plan->duration_ms * NS_PER_MS) {
        warn(verdict, "interrupted",
             "interrupted after %.2f s: the figures cover that time and exclude "
             "operations in flight",
             (double)counts->measured_ns / (double)NS_PER_S);
    }
    if (counts->unsent_wait_ns > JITTER_MS * NS_PER_MS) {
        warn(verdict, "rate_missed",
             "%" PRIu64 " operations were due and not sent when the run ended, the "
             "oldest for %.0f ms: the rate was not reached",
             counts->unsent, (double)counts->unsent_wait_ns / (double)NS_PER_MS);
    }
    if (counts->succeeded_in_time == 0) {
        warn(verdict, "no_success", "no operation succeeded during the measurement");
        return;
    }
    if (report->check == HISTORY_EMPTY) {
        warn(verdict, "no_success", "no operation that --check covers succeeded");
    }
    warn_of_last_outage(verdict, report);
    for (uint32_t i = 0; i < OPERATION_KINDS; i++) {
        if (counts->latency[i] != nullptr && histogram_total(counts->latency[i]) == 0) {
            warn(verdict, "no_success", "no %s succeeded during the measurement",
                 operation_kind_name(i));
        }
    }
}

/* Clients leave an endpoint that fails, often during the warm-up, so the totals may not show it. */
static void
warn_of_endpoint(struct verdict *verdict, const struct report *report, uint32_t index)
{
    const struct worker_endpoint *counts = &report->counts->endpoints[index];
    const char *cause = worker_counts_cause(report->counts, index);
    const char *host = report->plan->endpoints[index].host;
    unsigned port = report->plan->endpoints[index].port;
    bool has_faults = report->fault_count > 0;
    if (counts->completed == 0 && cause == nullptr) {
        warn(verdict, "endpoint_unused",
             "%s:%u got no request; raise --clients or --connections", host, port);
    } else if (counts->succeeded == 0) {
        warn(verdict, "endpoint_silent",
             "%s:%u served nothing during the measurement%s%s", host, port,
             cause == nullptr ? "" : ": ", cause == nullptr ? "" : cause);
    } else if (counts->failed > (has_faults ? counts->failed_by_outage : 0)) {
        warn(verdict, "endpoint_failed",
             "%s:%u failed %s in the whole run, for example: %s", host, port,
             plural_of(counts->failed, "operation").text, cause);
    } else if (cause != nullptr && !has_faults) {
        warn(verdict, "endpoint_failed", "%s:%u failed between requests: %s", host, port,
             cause);
    }
}

static void warn_of_faults(struct verdict *verdict, const struct report *report)
{
    const struct plan *plan = report->plan;
    const struct nemesis_timing timing = nemesis_timing_of(plan);
    uint32_t missing = plan->faults;
    for (uint32_t i = 0; i < report->fault_count; i++) {
        missing &= ~(uint32_t)report->faults[i].kind;
    }
    for (uint32_t kind = PLAN_KILL; kind <= PLAN_PARTITION; kind *= 2) {
        if ((plan->faults & kind) == PLAN_PARTITION && plan->local_nodes == 1) {
            warn(verdict, "fault_missing",
                 "no partition occurred: a single node has no link to cut");
        } else if ((missing & kind) != 0) {
            warn(verdict, "fault_missing", "no %s occurred before the run ended",
                 nemesis_fault_name(kind));
        }
    }
    if (report->fault_count == NEMESIS_FAULTS_MAX) {
        warn(verdict, "fault_missing", "the faults ended at their limit of %d",
             NEMESIS_FAULTS_MAX);
    }
    if (timing.every_ms < plan->fault_every_ms) {
        warn(verdict, "faults_shortened",
             "to fit each kind into --duration, --fault-hold was cut to %" PRIu64
             " ms and --fault-every to %" PRIu64 " ms",
             timing.hold_ms, timing.every_ms);
    }
}

static void warn_of_servers(struct verdict *verdict, const struct report *report)
{
    const struct plan *plan = report->plan;
    for (uint32_t i = 0; i < report->server_count; i++) {
        if (plan->local_nodes > 0 && report->nodes[i].failure[0] != '\0') {
            warn(verdict, "node_failed", "%s", report->nodes[i].failure);
        } else if (plan->local_nodes == 0 && report->servers[i].rss_kb_max == 0) {
            warn(verdict, "process_unmeasured", "process %d of --pids was not measured",
                 plan->pids[i]);
        }
    }
}

void verdict_init(struct verdict *verdict, const struct report *report)
{
    verdict->warning_count = 0;
    describe_check(verdict, report);
    warn_of_load(verdict, report);
    warn_of_servers(verdict, report);
    for (uint32_t i = 0; i < report->plan->endpoint_count; i++) {
        warn_of_endpoint(verdict, report, i);
    }
    warn_of_faults(verdict, report);
}
