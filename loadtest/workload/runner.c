#include "loadtest/workload/runner.h"

#include "base/check.h"
#include "loadtest/now.h"

#include <stdlib.h>

enum { PRELOAD_MS_MAX = 60 * 1000 };

struct runner {
    struct worker *workers;
    uint32_t count;
    uint64_t measure_ns;
    uint64_t end_ns;
};

static void add_endpoint(struct worker_endpoint *into, const struct worker_endpoint *from)
{
    into->completed += from->completed;
    into->succeeded += from->succeeded;
    worker_endpoint_record_failure(into, from->failure);
    into->failed += from->failed;
    into->failed_by_outage += from->failed_by_outage;
}

static void add_counts(struct worker_counts *into, const struct worker_counts *from)
{
    for (uint32_t i = 0; i < OPERATION_KINDS; i++) {
        if (from->latency[i] != nullptr) {
            histogram_merge(into->latency[i], from->latency[i]);
            histogram_merge(into->all, from->latency[i]);
        }
    }
    histogram_merge(into->refusals, from->refusals);
    for (uint32_t i = 0; i < from->interval_count; i++) {
        histogram_merge(into->intervals[i].latency, from->intervals[i].latency);
        into->intervals[i].failed += from->intervals[i].failed;
    }
    for (uint32_t i = 0; i < DRIVER_RESULTS; i++) {
        into->results[i] += from->results[i];
    }
    for (uint32_t i = 0; i < PLAN_ENDPOINTS_MAX; i++) {
        add_endpoint(&into->endpoints[i], &from->endpoints[i]);
        if (from->causes[i].text[0] != '\0') {
            into->causes[i] = from->causes[i];
        }
    }
    into->succeeded_in_time += from->succeeded_in_time;
    into->unsent += from->unsent;
    if (from->unsent_wait_ns > into->unsent_wait_ns) {
        into->unsent_wait_ns = from->unsent_wait_ns;
    }
    into->completed += from->completed;
}

static void runner_init(struct runner *runner, const struct runner_setup *setup)
{
    runner->count = setup->plan->threads;
    runner->workers = calloc(runner->count, sizeof *runner->workers);
    CHECK(runner->workers != nullptr);
    for (uint32_t i = 0; i < runner->count; i++) {
        worker_init(&runner->workers[i], setup->plan, setup->history, i);
    }
}

static void runner_fini(struct runner *runner)
{
    for (uint32_t i = 0; i < runner->count; i++) {
        worker_fini(&runner->workers[i]);
    }
    free(runner->workers);
}

static void sleep_one_tick(void)
{
    const struct timespec tick = {.tv_nsec = (long)(RUNNER_TICK_MS * NS_PER_MS)};
    (void)nanosleep(&tick, nullptr);
}

static void run_workers(struct runner *runner, const struct runner_setup *setup)
{
    for (uint32_t i = 0; i < runner->count; i++) {
        struct worker *worker = &runner->workers[i];
        worker->end_ns = runner->end_ns;
        worker->measure_ns = runner->measure_ns;
        CHECK(pthread_create(&worker->thread, nullptr, worker_run, worker) == 0);
    }
    for (uint32_t running = runner->count; running > 0;) {
        sleep_one_tick();
        if (setup->tick != nullptr) {
            setup->tick(setup->context, runner, now_ns());
        }
        running = 0;
        for (uint32_t i = 0; i < runner->count; i++) {
            running += atomic_load(&runner->workers[i].is_done) ? 0U : 1U;
        }
    }
    for (uint32_t i = 0; i < runner->count; i++) {
        CHECK(pthread_join(runner->workers[i].thread, nullptr) == 0);
    }
}

bool runner_preload(const struct runner_setup *setup, struct worker_counts *out_counts)
{
    struct runner runner = {};
    struct runner_setup quiet = *setup;
    quiet.tick = nullptr;
    worker_counts_init(out_counts, setup->plan);
    runner_init(&runner, setup);
    runner.end_ns = now_ns() + PRELOAD_MS_MAX * NS_PER_MS;
    runner.measure_ns = 0;
    for (uint32_t i = 0; i < runner.count; i++) {
        struct worker *worker = &runner.workers[i];
        worker->is_preload = true;
        worker->preload_next = setup->plan->key_count * i / runner.count;
        worker->preload_end = setup->plan->key_count * (i + 1) / runner.count;
    }
    run_workers(&runner, &quiet);
    for (uint32_t i = 0; i < runner.count; i++) {
        add_counts(out_counts, &runner.workers[i].counts);
    }
    runner_fini(&runner);
    return worker_counts_failed(out_counts) == 0 &&
           out_counts->completed >= setup->plan->key_count;
}

void runner_measure(const struct runner_setup *setup, struct worker_counts *out_counts)
{
    const struct plan *plan = setup->plan;
    struct runner runner = {};
    worker_counts_init(out_counts, plan);
    runner_init(&runner, setup);
    // The schedule begins one tick from now, which gives the threads time to start.
    uint64_t start_ns = now_ns() + RUNNER_TICK_MS * NS_PER_MS;
    runner.measure_ns = start_ns + plan->warmup_ms * NS_PER_MS;
    runner.end_ns = runner.measure_ns + plan->duration_ms * NS_PER_MS;
    for (uint32_t i = 0; i < runner.count; i++) {
        runner.workers[i].schedule = (struct schedule){.start_ns = start_ns,
                                                       .rate = plan->rate,
                                                       .batch = plan->batch,
                                                       .threads = runner.count,
                                                       .thread = i};
    }
    run_workers(&runner, setup);
    uint64_t stopped_ns = runner.measure_ns;
    for (uint32_t i = 0; i < runner.count; i++) {
        const struct worker *worker = &runner.workers[i];
        add_counts(out_counts, &worker->counts);
        stopped_ns = worker->stopped_ns > stopped_ns ? worker->stopped_ns : stopped_ns;
    }
    out_counts->measured_ns = stopped_ns - runner.measure_ns;
    runner_fini(&runner);
}

uint64_t runner_measure_from_ns(const struct runner *runner)
{
    return runner->measure_ns;
}

uint64_t runner_completed(const struct runner *runner)
{
    uint64_t completed = 0;
    for (uint32_t i = 0; i < runner->count; i++) {
        completed += atomic_load(&runner->workers[i].counts.completed);
    }
    return completed;
}

uint64_t runner_failed(const struct runner *runner)
{
    uint64_t failed = 0;
    for (uint32_t i = 0; i < runner->count; i++) {
        failed += worker_counts_failed(&runner->workers[i].counts);
    }
    return failed;
}

uint32_t runner_interval_at(const struct runner *runner, uint64_t now_ns)
{
    const struct worker_counts *counts = &runner->workers[0].counts;
    if (now_ns < runner->measure_ns) {
        return 0;
    }
    uint64_t interval = (now_ns - runner->measure_ns) / counts->interval_ns;
    return interval < counts->interval_count ? (uint32_t)interval
                                             : counts->interval_count;
}

void runner_add_intervals(const struct runner *runner,
                          uint32_t from,
                          uint32_t to,
                          struct histogram *into)
{
    for (uint32_t i = 0; i < runner->count; i++) {
        for (uint32_t interval = from; interval < to; interval++) {
            histogram_merge(into, runner->workers[i].counts.intervals[interval].latency);
        }
    }
}
