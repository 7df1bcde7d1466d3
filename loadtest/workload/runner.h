/*
 * runner.h - runs a plan: starts the worker threads and sums their counts.
 *
 * Thread: main. The tick is called on it while the workers run.
 */
#ifndef CONSENS_LOADTEST_WORKLOAD_RUNNER_H
#define CONSENS_LOADTEST_WORKLOAD_RUNNER_H

#include "loadtest/workload/worker.h"

enum { ENGINE_TICK_MS = 50 };

struct engine; // a run in progress

struct engine_run {
    const struct plan *plan;
    struct chronicle *history; // NULL: none is kept
    void *context;
    void (*tick)(void *context, const struct engine *engine, uint64_t now_ns);
};

/* Writes every key once. Returns false if a write failed or 60 s passed. */
bool engine_preload(const struct engine_run *run, struct worker_counts *out_counts);
/* The measured run. After either, out_counts is to be given to worker_counts_fini(). */
void engine_measure(const struct engine_run *run, struct worker_counts *out_counts);

/* Of a run in progress. */
uint64_t engine_measure_from_ns(const struct engine *engine); // the warm-up's end
uint64_t engine_seen(const struct engine *engine);
uint64_t engine_failed(const struct engine *engine);
/* Latencies of the measured moments from..to - 1, added to `into` (coarse). */
void engine_add_moments(const struct engine *engine,
                        uint32_t from,
                        uint32_t to,
                        struct histogram *into);
uint32_t engine_moment_at(const struct engine *engine, uint64_t now_ns);

#endif
