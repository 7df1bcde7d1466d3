/*
 * report.h - what a run found, as text, as JSON and as a page. Each begins with the verdict.
 *
 * Thread: main.
 */
#ifndef CONSENS_LOADTEST_REPORT_REPORT_H
#define CONSENS_LOADTEST_REPORT_REPORT_H

#include "loadtest/cluster/nemesis.h"
#include "loadtest/cluster/process_stats.h"
#include "loadtest/workload/runner.h"

#include <stdio.h>

struct report {
    const struct plan *plan;
    const struct worker_counts *counts;
    uint64_t measure_ns; // when the warm-up ended: times of faults count from there
    uint64_t started_s;  // wall clock
    const struct nemesis_fault *faults;
    uint32_t fault_count;
    const struct process_stats *servers;
    uint32_t server_count;
    const struct cluster_node *nodes; // of a local cluster
    enum history_check check;
    const char *check_details; // the checker's lines; NULL: none
    bool is_for_terminal;      // latencies have units; scripts get microseconds
};

double report_throughput(const struct report *report);

void report_print_text(FILE *out, const struct report *report);
void report_print_json(FILE *out, const struct report *report);
/* One file that needs no other: loadtest/report/page.html with the JSON in it. */
void report_print_html(FILE *out, const struct report *report);

#endif
