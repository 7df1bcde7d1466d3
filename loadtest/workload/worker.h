/*
 * worker.h - one load thread: its clients, their requests, timing and counts.
 *
 * Thread: worker_run() on its own thread; another may read the counts meanwhile.
 */
#ifndef CONSENS_LOADTEST_WORKLOAD_WORKER_H
#define CONSENS_LOADTEST_WORKLOAD_WORKER_H

#include "loadtest/chance.h"
#include "loadtest/drivers/driver.h"
#include "loadtest/histogram.h"
#include "loadtest/plan.h"
#include "loadtest/workload/history_recorder.h"
#include "loadtest/workload/schedule.h"

#include <pthread.h>
#include <stdatomic.h>

enum { WORKER_INTERVALS_MAX = 300 };

struct worker_interval {       // one interval of the measurement
    struct histogram *latency; // coarse, in nanoseconds
    _Atomic uint64_t failed;
};

struct worker_endpoint {       // counts operations
    uint64_t completed;        // succeeded or failed, including the warm-up
    uint64_t succeeded;        // after the warm-up
    uint64_t failed;           // including the warm-up
    uint64_t failed_by_outage; // the part of `failed` that an outage can explain
    uint32_t failure;          // the failure to report; CS_OK: none
};

struct worker_counts {                          // of one thread, or of all together
    struct histogram *latency[OPERATION_KINDS]; // of responses; NULL: not in the mix
    struct histogram *all;
    struct histogram *refusals; // their latency from the time of sending
    struct worker_interval intervals[WORKER_INTERVALS_MAX];
    uint32_t interval_count;
    uint64_t interval_ns;
    _Atomic uint64_t results[DRIVER_RESULTS];
    uint64_t measured_ns; // only in the sum; shorter than planned after an interruption
    uint64_t succeeded_in_time; // during the measurement: the throughput
    uint64_t unsent;            // open loop: due before the end and not sent by then
    uint64_t unsent_wait_ns;    // of the oldest
    _Atomic uint64_t completed; // succeeded or failed, including the warm-up
    struct worker_endpoint endpoints[PLAN_ENDPOINTS_MAX];
    struct driver_cause causes[PLAN_ENDPOINTS_MAX];
};

struct worker {
    const struct plan *plan;
    const struct driver *driver;
    struct history_recorder *history; // NULL: none
    pthread_t thread;
    _Atomic int is_done;
    uint32_t index;
    uint32_t first_client; // the global number of this thread's client 0
    struct load_client *clients;
    struct driver_operation *operations;
    uint32_t client_count;
    uint32_t *idle; // a ring of clients
    uint32_t idle_from;
    uint32_t idle_count;
    void *state; // the driver's

    struct chance chance;
    struct zipf zipf;
    uint64_t value_count;
    uint64_t *revisions; // the last revision seen of each key; NULL without cas

    bool is_preload;
    uint64_t preload_next; // the next key to write
    uint64_t preload_end;

    uint64_t measure_ns; // the end of the warm-up
    uint64_t end_ns;
    uint64_t stopped_ns; // when it stopped sending: end_ns, or earlier if interrupted
    uint64_t scan_ns;    // when the next scan for timeouts is due
    bool is_aborted;     // interrupted: operations in flight are not counted
    struct schedule schedule;
    uint64_t sent; // the index of the next message in the schedule
    struct worker_counts counts;
};

void worker_init(struct worker *worker,
                 const struct plan *plan,
                 struct history_recorder *history,
                 uint32_t index);
void worker_fini(struct worker *worker);
/* The thread's entry point. `argument` is the worker. */
void *worker_run(void *argument);

void worker_counts_init(struct worker_counts *counts, const struct plan *plan);
void worker_counts_fini(struct worker_counts *counts);
uint64_t worker_counts_failed(const struct worker_counts *counts);
/* Returns why the endpoint failed, or NULL if it never did. */
const char *worker_counts_cause(const struct worker_counts *counts, uint32_t endpoint);
/* Keeps the first failure, but prefers one that an outage cannot explain. */
void worker_endpoint_record_failure(struct worker_endpoint *endpoint, uint32_t result);

/* Ends the run at once. It is safe in any thread and in a signal handler. */
void worker_interrupt_all(void);

#endif
