/*
 * loadtest: measures a store's throughput and latency, and checks its linearizability.
 */
#include "base/plain_files.h"
#include "loadtest/cluster/cluster.h"
#include "loadtest/cluster/nemesis.h"
#include "loadtest/command_line.h"
#include "loadtest/drivers/security.h"
#include "loadtest/now.h"
#include "loadtest/report/report.h"
#include "loadtest/workload/runner.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { EXIT_DONE = 0, EXIT_VIOLATED = 1, EXIT_USAGE = 2, EXIT_NO_RESPONSES = 3 };
enum { SAMPLE_MS = 200, PROGRESS_MS = 1000, PROGRESS_FILE_MS = 5000 };

struct session {
    struct plan plan;
    struct cluster cluster;
    struct nemesis nemesis;
    struct history_recorder history;
    struct process_stats servers[PLAN_PIDS_MAX];
    uint32_t server_count;
    bool is_measuring; // the warm-up is over
    uint64_t measure_ns;
    uint64_t sample_ns;   // when the next sample of the servers is due
    uint64_t progress_ns; // when the next progress line is due
    uint64_t printed_count;
    uint64_t printed_ns;
    uint32_t printed_interval;
};

static void interrupt(int signal_number)
{
    (void)signal_number;
    worker_interrupt_all();
}

static int pid_of(const struct session *session, uint32_t server)
{
    return session->plan.local_nodes > 0 ? session->cluster.nodes[server].pid
                                         : session->plan.pids[server];
}

static void sample_servers(struct session *session, uint64_t now)
{
    bool is_first = !session->is_measuring;
    for (uint32_t i = 0; i < session->server_count; i++) {
        if (is_first) {
            process_stats_start(&session->servers[i], pid_of(session, i));
        }
        process_stats_sample(&session->servers[i], pid_of(session, i));
    }
    session->is_measuring = true;
    session->sample_ns = now + SAMPLE_MS * NS_PER_MS;
}

static void
print_progress(struct session *session, const struct runner *runner, uint64_t now)
{
    bool is_terminal = isatty(STDERR_FILENO) != 0;
    uint64_t completed = runner_completed(runner);
    uint32_t interval = runner_interval_at(runner, now);
    double seconds = ((double)now - (double)runner_measure_from_ns(runner)) / 1e9;
    struct histogram *recent = histogram_new(HISTOGRAM_COARSE_BITS);
    runner_add_intervals(runner, session->printed_interval, interval, recent);
    if (session->printed_ns > 0) {
        double rate = (double)(completed - session->printed_count) * 1e9 /
                      (double)(now - session->printed_ns);
        (void)fprintf(
            stderr,
            "%s%5.0f s  %9.0f operations/s  p50 %8.2f ms  p99 %8.2f ms  %" PRIu64
            " failed%s%s",
            is_terminal ? "\r" : "", seconds, rate,
            (double)histogram_percentile(recent, 50) / 1e6,
            (double)histogram_percentile(recent, 99) / 1e6, runner_failed(runner),
            session->nemesis.is_active ? "  (fault)" : "         ",
            is_terminal ? "" : "\n");
    }
    histogram_destroy(&recent);
    session->printed_count = completed;
    session->printed_ns = now;
    session->printed_interval = interval;
    session->progress_ns =
        now + (is_terminal ? PROGRESS_MS : PROGRESS_FILE_MS) * NS_PER_MS;
}

static void tick(void *context, const struct runner *runner, uint64_t now)
{
    struct session *session = context;
    uint64_t end_ns =
        runner_measure_from_ns(runner) + session->plan.duration_ms * NS_PER_MS;
    session->measure_ns = runner_measure_from_ns(runner);
    (void)cluster_check_nodes(&session->cluster); // the report lists failed nodes
    if (now >= session->measure_ns && now < end_ns) {
        nemesis_tick(&session->nemesis, now);
        if (now >= session->sample_ns) {
            sample_servers(session, now);
        }
    } else if (now >= end_ns) {
        nemesis_stop(&session->nemesis, now);
    }
    if (now >= session->progress_ns && !session->plan.is_quiet) {
        print_progress(session, runner, now);
    }
}

static bool is_stdout(const char *path)
{
    return path != nullptr && strcmp(path, "-") == 0;
}

/* Returns false if the file cannot be written. A NULL path writes nothing. */
static bool write_report(const char *path,
                         const struct report *report,
                         void (*print)(FILE *out, const struct report *report))
{
    if (path == nullptr) {
        return true;
    }
    bool is_standard = is_stdout(path);
    FILE *file = is_standard ? stdout : fopen(path, "w");
    bool is_written = file != nullptr;
    if (is_written) {
        print(file, report);
        is_written = fflush(file) == 0 && ferror(file) == 0;
        is_written = (is_standard || fclose(file) == 0) && is_written;
    }
    if (!is_written) {
        (void)fprintf(stderr, "loadtest: %s: %s\n", path, files_strerror(errno).text);
    }
    return is_written;
}

static uint64_t wall_clock_s(void)
{
    struct timespec now = {};
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec;
}

static bool preload(const struct runner_setup *setup)
{
    const struct plan *plan = setup->plan;
    struct worker_counts counts = {};
    bool is_loaded = runner_preload(setup, &counts);
    if (!is_loaded) {
        (void)fprintf(stderr, "loadtest: could not preload all keys\n");
    }
    for (uint32_t i = 0; i < plan->endpoint_count && !is_loaded; i++) {
        const char *cause = worker_counts_cause(&counts, i);
        if (cause != nullptr) {
            (void)fprintf(stderr, "  %s:%u: %s\n", plan->endpoints[i].host,
                          (unsigned)plan->endpoints[i].port, cause);
        }
    }
    worker_counts_fini(&counts);
    return is_loaded;
}

static enum history_check check_history(struct session *session, char **out_details)
{
    if (!session->plan.must_check) {
        return HISTORY_UNCHECKED;
    }
    if (!session->plan.is_quiet && isatty(STDERR_FILENO)) {
        (void)fputs("checking the history\n", stderr);
    }
    return history_recorder_check(&session->history, out_details);
}

static bool has_failed(enum history_check check)
{
    return check == HISTORY_VIOLATED || check == HISTORY_UNDECIDED ||
           check == HISTORY_LOST;
}

/* After a failed preload there is nothing to report, but its writes can show a violation. */
static int finish_failed_preload(struct session *session)
{
    char *details = nullptr;
    bool is_violated = has_failed(check_history(session, &details));
    if (is_violated) {
        (void)fputs(details, stderr);
    }
    free(details);
    return is_violated ? EXIT_VIOLATED : EXIT_NO_RESPONSES;
}

/* Writes the report in all its forms, and returns the exit code. */
static int write_reports(struct report *report)
{
    const struct plan *plan = report->plan;
    FILE *text =
        is_stdout(plan->json_path) || is_stdout(plan->html_path) ? stderr : stdout;
    report->is_for_terminal = isatty(fileno(text)) != 0;
    report_print_text(text, report);
    bool is_written = write_report(plan->json_path, report, report_print_json);
    is_written = write_report(plan->html_path, report, report_print_html) && is_written;
    return has_failed(report->check)                ? EXIT_VIOLATED
           : report->counts->succeeded_in_time == 0 ? EXIT_NO_RESPONSES
           : is_written                             ? EXIT_DONE
                                                    : EXIT_USAGE;
}

static int measure(struct session *session)
{
    struct plan *plan = &session->plan;
    struct worker_counts counts = {};
    struct runner_setup setup = {.plan = plan,
                                 .history =
                                     plan->must_check ? &session->history : nullptr,
                                 .context = session,
                                 .tick = tick};
    uint64_t started_s = wall_clock_s();
    session->server_count = plan->local_nodes > 0 ? plan->local_nodes : plan->pid_count;
    nemesis_init(&session->nemesis, &session->cluster, plan);
    if (plan->must_preload && !preload(&setup)) {
        return finish_failed_preload(session);
    }
    runner_measure(&setup, &counts);
    nemesis_stop(&session->nemesis, now_ns());
    if (session->nemesis.count > 0 &&
        counts.measured_ns >= plan->duration_ms * NS_PER_MS) {
        cluster_await_recovery(&session->cluster);
    }
    if (!plan->is_quiet && isatty(STDERR_FILENO)) {
        (void)fputc('\n', stderr);
    }
    char *details = nullptr;
    enum history_check check = check_history(session, &details);
    struct report report = {.plan = plan,
                            .counts = &counts,
                            .measure_ns = session->measure_ns,
                            .started_s = started_s,
                            .faults = session->nemesis.faults,
                            .fault_count = session->nemesis.count,
                            .servers = session->servers,
                            .server_count = session->server_count,
                            .nodes = session->cluster.nodes,
                            .check = check,
                            .check_details = details};
    int code = write_reports(&report);
    free(details);
    worker_counts_fini(&counts);
    return code;
}

static int run_session(struct session *session)
{
    struct plan *plan = &session->plan;
    struct error error = {};
    if (plan->local_nodes == 0 && !security_load(plan, &error)) {
        (void)fprintf(stderr, "loadtest: %s\n", error.text);
        return EXIT_USAGE;
    }
    if (plan->local_nodes > 0 && !cluster_start(&session->cluster, plan)) {
        (void)fprintf(stderr, "loadtest: %s\n", session->cluster.error);
        return EXIT_NO_RESPONSES;
    }
    if (plan->must_check && !history_recorder_open(&session->history, plan)) {
        (void)fprintf(stderr, "loadtest: %s: %s\n", session->history.path,
                      files_strerror(errno).text);
        return EXIT_USAGE;
    }
    return measure(session);
}

int main(int argument_count, char **arguments)
{
    static struct session session;
    char error[COMMAND_LINE_ERROR_BYTES];
    if (!command_line_read(argument_count, arguments, &session.plan, error)) {
        if (error[0] == '\0') {
            command_line_print_usage(stdout);
            return EXIT_DONE;
        }
        (void)fprintf(stderr, "loadtest: %s\n", error);
        return EXIT_USAGE;
    }
    struct sigaction action = {.sa_handler = interrupt};
    (void)sigaction(SIGINT, &action, nullptr);
    (void)sigaction(SIGTERM, &action, nullptr);
    int code = run_session(&session);
    cluster_stop(&session.cluster);
    security_fini(&session.plan);
    return code;
}
