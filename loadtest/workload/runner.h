/*
 * runner.h - runs a plan: starts the worker threads and sums their counts.
 *
 * Thread: main. The tick is called on it while the workers run.
 */
#ifndef CONSENS_LOADTEST_WORKLOAD_RUNNER_H
#define CONSENS_LOADTEST_WORKLOAD_RUNNER_H

#include "loadtest/workload/worker.h"

enum { RUNNER_TICK_MS = 50 };

struct runner; // a run in progress

struct runner_setup {
    const struct plan *plan;
    struct history_recorder *history; // NULL without --check
    void *context;
    void (*tick)(void *context, const struct runner *runner, uint64_t now_ns);
};

/* Writes every key once. Returns false if a write failed or 60 s passed. */
bool runner_preload(const struct runner_setup *setup, struct worker_counts *out_counts);
/*
 * Runs the warm-up and the measurement. After this function or runner_preload(), the caller frees
 * `out_counts` with worker_counts_fini().
 */
void runner_measure(const struct runner_setup *setup, struct worker_counts *out_counts);

/* The tick can call these while the workers run. */
uint64_t runner_measure_from_ns(const struct runner *runner); // the warm-up's end
uint64_t runner_completed(const struct runner *runner);
uint64_t runner_failed(const struct runner *runner);
/* Adds the latencies of the intervals from..to - 1 to `into`, a coarse histogram. */
void runner_add_intervals(const struct runner *runner,
                          uint32_t from,
                          uint32_t to,
                          struct histogram *into);
uint32_t runner_interval_at(const struct runner *runner, uint64_t now_ns);

#endif
