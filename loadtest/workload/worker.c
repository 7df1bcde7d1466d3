#include "loadtest/workload/worker.h"

#include "base/check.h"

#include <stdlib.h>

enum {
    SCAN_MS = 10,      // resolution of timeouts
    PAUSE_MS = 10,     // closed loop: after a failure, to avoid a retry storm
    WAIT_MS_MAX = 100, // bounds the delay in noticing an interruption
    INTERVAL_MS_MIN = 100,
    BURST_MAX = 64, // open loop: sends between two waits, so responses are read in time
};

static _Atomic int is_interrupted;

void worker_interrupt_all(void)
{
    atomic_store(&is_interrupted, 1);
}

static bool was_interrupted(void)
{
    return atomic_load_explicit(&is_interrupted, memory_order_relaxed) != 0;
}

void worker_counts_init(struct worker_counts *counts, const struct plan *plan)
{
    uint64_t interval_ms =
        (plan->duration_ms + WORKER_INTERVALS_MAX - 1) / WORKER_INTERVALS_MAX;
    interval_ms = interval_ms < INTERVAL_MS_MIN ? INTERVAL_MS_MIN : interval_ms;
    counts->interval_ns = interval_ms * NS_PER_MS;
    counts->interval_count =
        (uint32_t)((plan->duration_ms + interval_ms - 1) / interval_ms);
    counts->all = histogram_new(HISTOGRAM_FINE_BITS);
    counts->refusals = histogram_new(HISTOGRAM_FINE_BITS);
    for (uint32_t i = 0; i < OPERATION_KINDS; i++) {
        counts->latency[i] =
            plan->mix[i] > 0 ? histogram_new(HISTOGRAM_FINE_BITS) : nullptr;
    }
    for (uint32_t i = 0; i < counts->interval_count; i++) {
        counts->intervals[i].latency = histogram_new(HISTOGRAM_COARSE_BITS);
    }
}

void worker_counts_fini(struct worker_counts *counts)
{
    histogram_destroy(&counts->all);
    histogram_destroy(&counts->refusals);
    for (uint32_t i = 0; i < OPERATION_KINDS; i++) {
        histogram_destroy(&counts->latency[i]);
    }
    for (uint32_t i = 0; i < counts->interval_count; i++) {
        histogram_destroy(&counts->intervals[i].latency);
    }
}

uint64_t worker_counts_failed(const struct worker_counts *counts)
{
    uint64_t failed = 0;
    for (uint32_t i = 0; i < DRIVER_RESULTS; i++) {
        failed += driver_result_is_success(i) ? 0 : atomic_load(&counts->results[i]);
    }
    return failed;
}

static bool is_persistent(uint32_t failure)
{
    return failure != CS_OK && !driver_result_is_outage(failure);
}

const char *worker_counts_cause(const struct worker_counts *counts, uint32_t endpoint)
{
    uint32_t failure = counts->endpoints[endpoint].failure;
    if (counts->causes[endpoint].text[0] != '\0' && !is_persistent(failure)) {
        return counts->causes[endpoint].text;
    }
    return failure == CS_OK ? nullptr : driver_result_text(failure);
}

void worker_endpoint_record_failure(struct worker_endpoint *endpoint, uint32_t result)
{
    if (endpoint->failure == CS_OK ||
        (is_persistent(result) && !is_persistent(endpoint->failure))) {
        endpoint->failure = result;
    }
}

static void push_idle(struct worker *worker, uint32_t client)
{
    worker->idle[(worker->idle_from + worker->idle_count) % worker->client_count] =
        client;
    worker->idle_count++;
}

static uint32_t pop_idle(struct worker *worker)
{
    uint32_t client = worker->idle[worker->idle_from];
    worker->idle_from = (worker->idle_from + 1) % worker->client_count;
    worker->idle_count--;
    return client;
}

void worker_init(struct worker *worker,
                 const struct plan *plan,
                 struct history_recorder *history,
                 uint32_t index)
{
    uint32_t threads = plan->threads;
    worker->plan = plan;
    worker->history = history;
    worker->driver = plan->protocol == PLAN_ZEROMQ ? &driver_zeromq
                     : plan->protocol == PLAN_GRPC ? &driver_grpc
                                                   : &driver_http;
    worker->index = index;
    worker->client_count = plan->clients / threads + (index < plan->clients % threads);
    worker->first_client =
        index * (plan->clients / threads) +
        (index < plan->clients % threads ? index : plan->clients % threads);
    size_t count = (size_t)worker->client_count * plan->batch;
    worker->clients = calloc(worker->client_count, sizeof *worker->clients);
    worker->operations = calloc(count, sizeof *worker->operations);
    worker->idle = calloc(worker->client_count, sizeof *worker->idle);
    CHECK(worker->clients != nullptr);
    CHECK(worker->operations != nullptr);
    CHECK(worker->idle != nullptr);
    for (uint32_t i = 0; i < worker->client_count; i++) {
        worker->clients[i].operations = worker->operations + (size_t)i * plan->batch;
        push_idle(worker, i);
    }
    struct chance seeds = chance_from(plan->seed);
    for (uint32_t i = 0; i <= index; i++) {
        worker->chance = chance_from(chance_draw(&seeds));
    }
    if (plan->zipf_exponent > 0) {
        worker->zipf = zipf_over(plan->key_count, plan->zipf_exponent);
    }
    if (plan->mix[OPERATION_CAS] > 0) {
        worker->revisions = calloc(plan->key_count, sizeof *worker->revisions);
        CHECK(worker->revisions != nullptr);
    }
    worker_counts_init(&worker->counts, plan);
}

void worker_fini(struct worker *worker)
{
    worker_counts_fini(&worker->counts);
    free(worker->revisions);
    free(worker->idle);
    free(worker->operations);
    free(worker->clients);
}

/* ---- requests and their timing ----------------------------------------------------- */

static uint64_t draw_key(struct worker *worker)
{
    return worker->plan->zipf_exponent > 0
               ? zipf_draw(&worker->zipf, &worker->chance)
               : chance_below(&worker->chance, worker->plan->key_count);
}

static enum operation_kind draw_kind(struct worker *worker)
{
    uint64_t at = chance_below(&worker->chance, worker->plan->mix_sum);
    uint32_t kind = 0;
    while (at >= worker->plan->mix[kind]) {
        at -= worker->plan->mix[kind++];
    }
    return kind;
}

static void draw_operation(struct worker *worker, struct driver_operation *operation)
{
    const struct plan *plan = worker->plan;
    uint32_t spread = plan->value_bytes_max - plan->value_bytes_min;
    *operation = (struct driver_operation){.value_bytes = plan->value_bytes_min};
    if (worker->is_preload) {
        operation->kind = OPERATION_PUT;
        // The last batch is padded with further writes of the last key.
        operation->key = worker->preload_next < worker->preload_end
                             ? worker->preload_next++
                             : worker->preload_end - 1;
    } else {
        operation->kind = draw_kind(worker);
        operation->key = draw_key(worker);
    }
    if (spread > 0) {
        operation->value_bytes +=
            (uint32_t)chance_below(&worker->chance, (uint64_t)spread + 1);
    }
    if (operation->kind == OPERATION_PUT || operation->kind == OPERATION_CAS) {
        // A unique id matches a read to its write. Preloading uses separate writer numbers.
        uint64_t writer = worker->index + (worker->is_preload ? PLAN_THREADS_MAX : 0U);
        operation->value = writer << 48 | ++worker->value_count;
    }
    if (operation->kind == OPERATION_CAS) {
        operation->condition_revision = worker->revisions[operation->key];
    }
}

static void start(struct worker *worker, uint32_t index, uint64_t due_ns)
{
    struct load_client *client = &worker->clients[index];
    for (uint32_t i = 0; i < worker->plan->batch; i++) {
        draw_operation(worker, &client->operations[i]);
    }
    client->is_busy = true;
    client->started_ns = now_ns();
    client->due_ns = due_ns == 0 ? client->started_ns : due_ns;
    worker->sent++;
    worker->driver->start(worker->state, index);
}

static bool is_open_loop(const struct worker *worker)
{
    return worker->plan->rate > 0 && !worker->is_preload;
}

static bool has_more(const struct worker *worker)
{
    return !worker->is_preload || worker->preload_next < worker->preload_end;
}

/* Under overload, the backlog of the warm-up would otherwise fill the whole measurement. */
static void drop_warm_up_backlog(struct worker *worker, uint64_t now)
{
    if (is_open_loop(worker) && now >= worker->measure_ns &&
        schedule_due_ns(&worker->schedule, worker->sent) < worker->measure_ns) {
        worker->sent = schedule_count_before(&worker->schedule, worker->measure_ns);
    }
}

static void start_due(struct worker *worker, uint64_t now)
{
    drop_warm_up_backlog(worker, now);
    uint32_t left = worker->idle_count;
    left = is_open_loop(worker) && left > BURST_MAX ? BURST_MAX : left;
    for (; left > 0 && has_more(worker); left--) {
        uint64_t due_ns = 0;
        if (is_open_loop(worker)) {
            due_ns = schedule_due_ns(&worker->schedule, worker->sent);
            if (due_ns > now || due_ns >= worker->end_ns) {
                return;
            }
        }
        uint32_t client = pop_idle(worker);
        if (worker->clients[client].idle_until_ns > now) {
            push_idle(worker, client);
            continue;
        }
        start(worker, client, due_ns);
    }
}

static uint64_t next_wake(const struct worker *worker, uint64_t now)
{
    uint64_t wake = now + WAIT_MS_MAX * NS_PER_MS;
    if (worker->idle_count > 0) { // in a closed loop, idle clients pause after a failure
        wake = is_open_loop(worker) ? schedule_due_ns(&worker->schedule, worker->sent)
                                    : now + PAUSE_MS * NS_PER_MS;
    }
    if (worker->idle_count < worker->client_count && wake > worker->scan_ns) {
        wake = worker->scan_ns;
    }
    return wake < worker->end_ns ? wake : worker->end_ns;
}

/* ---- completion -------------------------------------------------------------------- */

/* Only one thread writes a counter, so it needs no atomic read-modify-write. */
static void add(_Atomic uint64_t *counter, uint32_t count)
{
    atomic_store_explicit(counter,
                          atomic_load_explicit(counter, memory_order_relaxed) + count,
                          memory_order_relaxed);
}

static void count_at_endpoint(struct worker *worker,
                              const struct load_client *client,
                              uint32_t result,
                              uint32_t count,
                              uint64_t now)
{
    struct worker_endpoint *endpoint = &worker->counts.endpoints[client->endpoint];
    endpoint->completed += count;
    if (driver_result_is_success(result)) {
        endpoint->succeeded += now >= worker->measure_ns ? count : 0;
    } else if (!worker->is_aborted) {
        endpoint->failed += count;
        endpoint->failed_by_outage += driver_result_is_outage(result) ? count : 0;
        worker_endpoint_record_failure(endpoint, result);
    }
}

/* Counts `count` operations of the client's message that have the same kind and result. */
static void count_results(struct worker *worker,
                          const struct load_client *client,
                          const struct driver_operation *operation,
                          uint32_t count,
                          uint64_t now)
{
    struct worker_counts *counts = &worker->counts;
    bool is_success = driver_result_is_success(operation->result);
    bool is_in_time = now >= worker->measure_ns && now < worker->end_ns;
    if (worker->is_aborted) {
        return;
    }
    add(&counts->completed, count);
    counts->succeeded_in_time += is_success && is_in_time ? count : 0;
    // An open loop measures the operations that are due in the period, however late they end.
    if (is_open_loop(worker) ? client->due_ns < worker->measure_ns : !is_in_time) {
        return;
    }
    uint64_t interval = (now - worker->measure_ns) / counts->interval_ns;
    struct worker_interval *at =
        interval < counts->interval_count ? &counts->intervals[interval] : nullptr;
    add(&counts->results[operation->result], count);
    if (driver_result_is_refusal(operation->result)) {
        histogram_add(counts->refusals, now - client->started_ns, count);
    }
    if (!is_success && at != nullptr) {
        add(&at->failed, count);
    }
    if (!is_success || worker->is_preload) {
        return;
    }
    histogram_add(counts->latency[operation->kind], now - client->due_ns, count);
    if (at != nullptr) {
        histogram_add(at->latency, now - client->due_ns, count);
    }
}

static void remember_revision(struct worker *worker,
                              const struct driver_operation *operation)
{
    if (worker->revisions != nullptr && driver_result_is_success(operation->result)) {
        worker->revisions[operation->key] =
            operation->result == CS_DELETED ? 0 : operation->item_revision;
    }
}

static void record_history(struct worker *worker,
                           uint32_t index,
                           const struct driver_operation *operation,
                           uint64_t now)
{
    if (worker->history != nullptr) {
        const struct history_call call = {.client = worker->first_client + index,
                                          .invoked_ns = worker->clients[index].started_ns,
                                          .returned_ns = now};
        history_recorder_add(worker->history, operation, &call);
    }
}

/* The driver calls this when the message of client `index` has completed or failed. */
static void finish(void *context, uint32_t index)
{
    struct worker *worker = context;
    struct load_client *client = &worker->clients[index];
    uint64_t now = now_ns();
    uint32_t batch = worker->plan->batch;
    uint32_t counted = 0;
    bool has_failed = false;
    for (uint32_t i = 0; i < batch; i++) {
        const struct driver_operation *operation = &client->operations[i];
        if (i + 1 == batch || operation[1].kind != operation->kind ||
            operation[1].result != operation->result) {
            has_failed = has_failed || !driver_result_is_success(operation->result);
            count_results(worker, client, operation, i + 1 - counted, now);
            count_at_endpoint(worker, client, operation->result, i + 1 - counted, now);
            counted = i + 1;
        }
        remember_revision(worker, operation);
        record_history(worker, index, operation, now);
    }
    client->is_busy = false;
    client->idle_until_ns =
        has_failed && !is_open_loop(worker) ? now + PAUSE_MS * NS_PER_MS : 0;
    push_idle(worker, index);
}

static void expire(struct worker *worker, uint32_t index)
{
    for (uint32_t i = 0; i < worker->plan->batch; i++) {
        worker->clients[index].operations[i].result = DRIVER_TIMED_OUT;
    }
    finish(worker, index);
    worker->driver->expire(worker->state, index); // may finish other clients' messages
}

static void expire_late(struct worker *worker, uint64_t now)
{
    if (now < worker->scan_ns) {
        return;
    }
    worker->scan_ns = now + SCAN_MS * NS_PER_MS;
    for (uint32_t i = 0; i < worker->client_count; i++) {
        const struct load_client *client = &worker->clients[i];
        if (client->is_busy &&
            client->started_ns + worker->plan->timeout_ms * NS_PER_MS <= now) {
            expire(worker, i);
        }
    }
}

/* Sends nothing new, and waits for the operations in flight to complete or time out. */
static void drain(struct worker *worker)
{
    uint64_t sent = worker->sent;
    while (worker->idle_count < worker->client_count && !was_interrupted()) {
        worker->driver->wait(worker->state, now_ns() + SCAN_MS * NS_PER_MS);
        expire_late(worker, now_ns());
    }
    worker->is_aborted = was_interrupted(); // the history records them as unknown
    for (uint32_t i = 0; i < worker->client_count; i++) {
        if (worker->clients[i].is_busy) {
            expire(worker, i);
        }
    }
    if (is_open_loop(worker) && !was_interrupted()) {
        uint64_t due = schedule_count_before(&worker->schedule, worker->end_ns);
        if (sent < due) {
            worker->counts.unsent = (due - sent) * worker->plan->batch;
            worker->counts.unsent_wait_ns =
                worker->end_ns - schedule_due_ns(&worker->schedule, sent);
        }
    }
}

void *worker_run(void *argument)
{
    struct worker *worker = argument;
    const struct driver_setup setup = {.plan = worker->plan,
                                       .thread = worker->index,
                                       .clients = worker->clients,
                                       .client_count = worker->client_count,
                                       .causes = worker->counts.causes,
                                       .context = worker,
                                       .finish = finish};
    worker->state = worker->driver->open(&setup);
    uint64_t now = now_ns();
    for (; now < worker->end_ns && !was_interrupted(); now = now_ns()) {
        start_due(worker, now);
        if (worker->is_preload && worker->preload_next == worker->preload_end &&
            worker->idle_count == worker->client_count) {
            break;
        }
        worker->driver->wait(worker->state, next_wake(worker, now));
        expire_late(worker, now_ns());
    }
    worker->stopped_ns = now < worker->end_ns ? now : worker->end_ns;
    drain(worker);
    worker->driver->close(worker->state);
    atomic_store(&worker->is_done, 1);
    return nullptr;
}
