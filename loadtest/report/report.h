/*
 * report.h - prints the results of a run as text, JSON or HTML. Each begins with the verdict.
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
    uint64_t measure_ns; // the end of the warm-up; fault times are relative to it
    uint64_t started_s;  // wall clock
    const struct nemesis_fault *faults;
    uint32_t fault_count;
    const struct process_stats *servers;
    uint32_t server_count;
    const struct cluster_node *nodes; // of a local cluster
    enum history_check check;
    const char *check_details; // the checker's output; NULL: none
    bool is_for_terminal;      // latencies have units; scripts get microseconds
};

double report_throughput(const struct report *report);

void report_print_text(FILE *out, const struct report *report);
void report_print_json(FILE *out, const struct report *report);
/* Prints a self-contained page: page.html with the JSON report embedded. */
void report_print_html(FILE *out, const struct report *report);

#endif
