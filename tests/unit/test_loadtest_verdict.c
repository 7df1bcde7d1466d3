/*
 * Each test changes a faultless run, and reads the head of its report.
 */
#include "loadtest/report/verdict.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static struct plan plan;
static struct worker_counts counts;
static struct report report;

static int set_up(void **state)
{
    (void)state;
    static const struct nemesis_fault one_kill = {.kind = PLAN_KILL};
    plan = (struct plan){.endpoints = {{"a", 1}, {"b", 2}},
                         .endpoint_count = 2,
                         .duration_ms = 10000,
                         .timeout_ms = 5000,
                         .fault_every_ms = 2000,
                         .fault_hold_ms = 1000,
                         .mix = {[OPERATION_PUT] = 1},
                         .mix_sum = 1,
                         .label = ""};
    memset(&counts, 0, sizeof counts);
    worker_counts_init(&counts, &plan);
    counts.measured_ns = plan.duration_ms * NS_PER_MS;
    counts.succeeded_in_time = 2;
    counts.endpoints[0] = (struct worker_endpoint){.completed = 1, .succeeded = 1};
    counts.endpoints[1] = counts.endpoints[0];
    histogram_add(counts.latency[OPERATION_PUT], 2535456800, 2);
    report = (struct report){.plan = &plan, .counts = &counts, .faults = &one_kill};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    worker_counts_fini(&counts);
    return 0;
}

/* Returns the offset of `part` in the report, or -1. */
static long find(void (*print)(FILE *out, const struct report *report), const char *part)
{
    char *text = nullptr;
    size_t bytes = 0;
    FILE *out = open_memstream(&text, &bytes);
    print(out, &report);
    assert_int_equal(fclose(out), 0);
    const char *at = strstr(text, part);
    long offset = at == nullptr ? -1 : at - text;
    free(text);
    return offset;
}

static void expect_no_warning(void)
{
    assert_true(find(report_print_text, "\nran as asked: yes\n") > 0);
    assert_true(find(report_print_json, "\"ran_as_asked\":true,\"warnings\":[]") > 0);
}

static void expect_warning(const char *kind, const char *words)
{
    struct verdict verdict;
    verdict_init(&verdict, &report);
    assert_int_equal(verdict.warning_count, 1);
    assert_string_equal(verdict.warnings[0].kind, kind);
    assert_in_range(find(report_print_text, words),
                    find(report_print_text, "ran as asked: NO"),
                    find(report_print_text, "closed loop"));
    assert_true(find(report_print_json, words) > 0);
}

static void reports_begin_with_the_result_of_the_check(void **state)
{
    (void)state;
    static const char *const heads[][2] = {
        [HISTORY_UNCHECKED] = {"not checked", "null,\"check\":\"not_checked\""},
        [HISTORY_PASSED] = {"yes", "true,\"check\":\"passed\""},
        [HISTORY_VIOLATED] = {"NO", "false,\"check\":\"violated\""},
        [HISTORY_UNDECIDED] = {"UNDECIDED", "null,\"check\":\"undecided\""},
        [HISTORY_LOST] = {"UNDECIDED", "null,\"check\":\"undecided\""},
        [HISTORY_EMPTY] = {"not checked", "null,\"check\":\"not_checked\""},
    };
    for (uint32_t i = 0; i < sizeof heads / sizeof *heads; i++) {
        report.check = i;
        assert_int_equal(find(report_print_text, heads[i][0]), strlen("linearizable: "));
        assert_int_equal(find(report_print_json, heads[i][1]),
                         strlen("{\"verdict\":{\"linearizable\":"));
    }
}

static void a_missed_rate_is_named_but_not_jitter(void **state)
{
    (void)state;
    counts.unsent = 7;
    counts.unsent_wait_ns = NS_PER_MS;
    expect_no_warning();
    counts.unsent_wait_ns = NS_PER_S;
    expect_warning("rate_missed", "7 operations were due");
}

static void an_interruption_is_named(void **state)
{
    (void)state;
    counts.measured_ns /= 2;
    expect_warning("interrupted", "after 5.00 s");
}

static void a_kind_that_never_succeeded_is_named(void **state)
{
    (void)state;
    counts.latency[OPERATION_GET] = histogram_new(HISTOGRAM_FINE_BITS);
    expect_warning("no_success", "no get succeeded");
}

static void an_endpoint_that_served_nothing_is_named(void **state)
{
    (void)state;
    counts.endpoints[1] = (struct worker_endpoint){};
    expect_warning("endpoint_unused", "b:2 got no request");
    counts.causes[1] = (struct driver_cause){"refused"};
    expect_warning("endpoint_silent",
                   "b:2 served nothing during the measurement: refused");
}

static void injected_faults_excuse_only_outages(void **state)
{
    (void)state;
    struct worker_endpoint *endpoint = &counts.endpoints[0];
    endpoint->failed = endpoint->failed_by_outage = 8;
    worker_endpoint_record_failure(endpoint, CS_NO_LEADER);
    expect_warning("endpoint_failed",
                   "a:1 failed 8 operations in the whole run, for example: no leader");
    report.fault_count = 1;
    expect_no_warning();
    endpoint->failed++;
    worker_endpoint_record_failure(endpoint, CS_DISK_FULL);
    expect_warning("endpoint_failed", "the disk is full");
}

static void an_outage_that_outlasts_its_fault_is_named(void **state)
{
    (void)state;
    report.fault_count = 1;
    counts.results[CS_NO_LEADER] = 1;
    histogram_add(counts.intervals[9].latency, 1, 1);
    expect_warning("no_success", "in the last 9.0 s");
    histogram_add(counts.intervals[80].latency, 1, 1);
    expect_no_warning();
}

static void a_fault_that_did_not_occur_is_named(void **state)
{
    (void)state;
    report.fault_count = 1;
    plan.faults = PLAN_KILL | PLAN_PARTITION;
    expect_warning("fault_missing", "no partition occurred before");
    plan.local_nodes = 1;
    expect_warning("fault_missing", "no link to cut");
}

static void a_process_that_was_not_found_is_named(void **state)
{
    (void)state;
    static const struct process_stats unseen = {};
    plan.pids[0] = 77;
    report.servers = &unseen;
    report.server_count = 1;
    expect_warning("process_unmeasured", "process 77");
}

static void latencies_have_units_only_on_a_terminal(void **state)
{
    (void)state;
    assert_true(find(report_print_text, " 2535456.8\n") > 0);
    report.is_for_terminal = true;
    assert_true(find(report_print_text, " 2.54 s\n") > 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(reports_begin_with_the_result_of_the_check),
        TEST(a_missed_rate_is_named_but_not_jitter),
        TEST(an_interruption_is_named),
        TEST(a_kind_that_never_succeeded_is_named),
        TEST(an_endpoint_that_served_nothing_is_named),
        TEST(injected_faults_excuse_only_outages),
        TEST(an_outage_that_outlasts_its_fault_is_named),
        TEST(a_fault_that_did_not_occur_is_named),
        TEST(a_process_that_was_not_found_is_named),
        TEST(latencies_have_units_only_on_a_terminal),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
