/*
 * worker.c - sockets are polled level-triggered, and stay armed for input from one request to the
 * next. So an ordinary request costs no epoll_ctl(). Input that nobody wants disarms its socket.
 */
#include "net/http/worker.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/limits/memory.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    EVENTS_MAX = 256,
    TICK_MS = 100,      // the precision of the deadlines; input wakes a worker at once
    DORMANT_TICKS = 10, // between the turns of a long poll
    // A busy client's next request arrives within this time. Later, the listener holds its
    // connection, under the limits for idle ones.
    LINGER_MS = 100,
    KEPT_INPUT_BYTES_MAX = 8 * 1024,
    // Jobs without admission, beyond the two times server/http/threads that may wait for the check
    // of a credential. Further heads wait unparsed. Logins have their own limit.
    UNADMITTED_RESERVE = 256,
    GATHER_REQUESTS_MIN = 5, // with fewer in progress, a further one is rarely there
    GATHERS_MAX = 3,         // in a turn, because each delays the requests before it
};

enum state { READY, BUSY, KEPT }; // of a connection

struct worker {
    struct job_host host; // must come first
    int poll;
    int waker; // eventfd
    pthread_mutex_t lock;
    struct connection_list given; // under the lock
    atomic_bool is_busy;          // apart from those
    struct connection_list ready; // have a head
    struct connection_list kept;  // after a reply; oldest first
    struct job_list jobs;
    uint32_t job_count;
    // The jobs that can run. Those without admission, such as health checks, do not wait for
    // others.
    struct job_list urgent;
    struct job_list runnable;
    struct job_list heavy; // nor do small requests wait for all of these
    uint64_t heavy_us;     // until then they yield, for as long as they last ran (Q6)
    uint64_t now_ms;       // of the turn
    uint64_t tick_ms;
    uint32_t tick_count;
    uint64_t parse_until_us;
    uint32_t gather_count; // in this turn
};

/* ---- connections ------------------------------------------------------------------- */

// NULL: the list is empty.
static struct connection *take_first(struct connection_list *list)
{
    struct connection *first = TAILQ_FIRST(list);
    if (first != nullptr) {
        TAILQ_REMOVE(list, first, links);
    }
    return first;
}

// 0: not at all. If the kernel has no memory for it, the ticks still drive the connection.
static void
poll_for(const struct worker *worker, struct connection *connection, uint32_t events)
{
    if (events != connection->polled) {
        int operation = events == 0               ? EPOLL_CTL_DEL
                        : connection->polled == 0 ? EPOLL_CTL_ADD
                                                  : EPOLL_CTL_MOD;
        struct epoll_event event = {.events = events, .data.ptr = connection};
        if (epoll_ctl(worker->poll, operation, connection->descriptor, &event) == 0) {
            connection->polled = events;
        }
    }
}

static void release(const struct worker *worker,
                    struct connection *connection,
                    void (*give_back)(struct listener *listener,
                                      struct connection *connection))
{
    poll_for(worker, connection, 0);
    give_back(worker->host.http->listener, connection);
}

void worker_close(struct worker *worker, struct connection *connection)
{
    release(worker, connection, listener_drain);
}

static void make_ready(struct worker *worker, struct connection *connection)
{
    connection->state = READY;
    TAILQ_INSERT_TAIL(&worker->ready, connection, links);
}

// The listener limits the time and memory of incomplete heads, so it gets those.
static void keep(struct worker *worker, struct connection *connection)
{
    connection_end_request(connection);
    if (connection->head_bytes > 0) {
        make_ready(worker, connection);
    } else if (connection_has_input(connection)) {
        release(worker, connection, listener_keep);
    } else {
        if (connection->input.capacity_bytes > KEPT_INPUT_BYTES_MAX) {
            buffer_fini(&connection->input);
        }
        connection->state = KEPT;
        connection->since_ms = worker->now_ms;
        TAILQ_INSERT_TAIL(&worker->kept, connection, links);
        poll_for(worker, connection, EPOLLERR | EPOLLIN | EPOLLRDHUP);
    }
}

static void receive_head(struct worker *worker, struct connection *connection)
{
    bool is_open = connection_receive_head(connection);
    TAILQ_REMOVE(&worker->kept, connection, links);
    if (connection->head_bytes > 0) {
        make_ready(worker, connection);
    } else {
        bool is_over = !is_open && !connection_has_input(connection);
        release(worker, connection, is_over ? listener_drop : listener_keep);
    }
}

/* ---- jobs -------------------------------------------------------------------------- */

static void unschedule(struct job *job)
{
    if (job->run_list != nullptr) {
        TAILQ_REMOVE(job->run_list, job, run_links);
        job->run_list = nullptr;
    }
}

static void wake(struct http_client *client)
{
    struct job *job = (struct job *)client;
    struct worker *worker = (struct worker *)job->host;
    struct job_list *list = client->is_heavy    ? &worker->heavy
                            : !job->is_admitted ? &worker->urgent
                                                : &worker->runnable;
    if (job->run_list != list) {
        unschedule(job);
        job->run_list = list;
        TAILQ_INSERT_TAIL(list, job, run_links);
    }
}

static void
suspend(const struct worker *worker, const struct job *job, enum job_outcome outcome)
{
    struct connection *connection = job->connection;
    uint32_t events = EPOLLERR;
    events |= outcome == JOB_WANTS_INPUT || !job->is_muted ? EPOLLIN : 0;
    events |= outcome == JOB_WANTS_OUTPUT ? EPOLLOUT : 0;
    events |= connection->has_hung_up ? 0 : EPOLLRDHUP;
    poll_for(worker, connection,
             connection->is_reset && outcome == JOB_WAITS ? 0 : events);
}

static void end_job(struct worker *worker, struct job *job, enum job_outcome outcome)
{
    struct connection *connection = job->connection;
    size_t body_bytes = (size_t)job->body.framing.content_bytes;
    unschedule(job);
    TAILQ_REMOVE(&worker->jobs, job, links);
    worker->job_count--;
    connection->job = nullptr;
    job_destroy(job);
    if (outcome == JOB_KEEPS) {
        keep(worker, connection);
    } else if (outcome == JOB_AWAITS_BODY) {
        connection_await_body(connection, body_bytes);
        release(worker, connection, listener_keep);
    } else {
        release(worker, connection,
                outcome == JOB_STREAMS ? listener_drop : listener_drain);
    }
}

static void run(struct worker *worker, struct job *job)
{
    unschedule(job);
    job->client.is_heavy = false;
    enum job_outcome outcome = job_advance(job);
    if (outcome < JOB_KEEPS) {
        job->is_muted = job->is_muted && outcome != JOB_WANTS_INPUT;
        suspend(worker, job, outcome);
    } else {
        end_job(worker, job, outcome);
    }
}

void worker_serve(struct worker *worker,
                  struct connection *connection,
                  const struct job_head *head)
{
    struct job *job = job_new(&worker->host, connection, head);
    job->client.wake = wake;
    connection->job = job;
    connection->state = BUSY;
    TAILQ_INSERT_TAIL(&worker->jobs, job, links);
    worker->job_count++;
    run(worker, job);
}

static void run_some(struct worker *worker, struct job_list *list)
{
    uint64_t until_us = TAILQ_EMPTY(list) ? 0 : clock_now_us() + HTTP_TURN_US;
    while (!TAILQ_EMPTY(list)) {
        run(worker, TAILQ_FIRST(list));
        if (clock_now_us() >= until_us) {
            break;
        }
    }
}

/* ---- the loop ---------------------------------------------------------------------- */

static void take_given(struct worker *worker)
{
    eventfd_t ignored = 0;
    struct connection *connection = nullptr;
    (void)eventfd_read(worker->waker, &ignored);
    CHECK(pthread_mutex_lock(&worker->lock) == 0);
    while ((connection = take_first(&worker->given)) != nullptr) {
        make_ready(worker, connection);
        atomic_store(&worker->is_busy, true);
    }
    CHECK(pthread_mutex_unlock(&worker->lock) == 0);
    if (atomic_load(&worker->host.http->is_stopping)) {
        worker->tick_ms = 0;
    }
}

static void
take_event(struct worker *worker, struct connection *connection, uint32_t events)
{
    struct job *job = connection->job;
    connection->is_reset = connection->is_reset || (events & (EPOLLERR | EPOLLHUP)) != 0;
    connection->has_hung_up =
        connection->has_hung_up || connection->is_reset || (events & EPOLLRDHUP) != 0;
    if (connection->state == KEPT) {
        receive_head(worker, connection);
    } else if (connection->state == READY) {
        poll_for(worker, connection, 0);
    } else {
        // If the client has ended TLS, reading causes another event, now with EPOLLRDHUP.
        if ((events & EPOLLIN) != 0) {
            job->is_muted = !job->is_watched || connection->has_hung_up ||
                            !connection_notice_end(connection);
        }
        wake(&job->client);
    }
}

static void tick(struct worker *worker)
{
    struct job *job = nullptr;
    struct connection *oldest = nullptr;
    worker->tick_ms = worker->now_ms + TICK_MS;
    const bool wakes_all = ++worker->tick_count % DORMANT_TICKS == 0 ||
                           atomic_load(&worker->host.http->is_stopping) ||
                           memory_must_shed();
    TAILQ_FOREACH(job, &worker->jobs, links)
    {
        if (wakes_all || !job_is_dormant(job)) {
            wake(&job->client);
        }
    }
    while ((oldest = TAILQ_FIRST(&worker->kept)) != nullptr &&
           worker->now_ms - oldest->since_ms >= LINGER_MS) {
        TAILQ_REMOVE(&worker->kept, oldest, links);
        release(worker, oldest, listener_keep);
    }
}

static bool can_parse(const struct worker *worker)
{
    const struct job_host *host = &worker->host;
    return !TAILQ_EMPTY(&worker->ready) &&
           worker->job_count - host->login_count - host->admitted_count <
               2 * host->http->settings->http_threads + UNADMITTED_RESERVE;
}

// Sends the requests of the last turn. Returns the timeout for epoll_wait().
static int prepare_wait(struct worker *worker)
{
    bool has_more = http_sessions_advance(&worker->host.sessions);
    bool is_busy = worker->job_count > 0 || !TAILQ_EMPTY(&worker->ready);
    atomic_store(&worker->is_busy, is_busy);
    if (has_more || !TAILQ_EMPTY(&worker->urgent) || !TAILQ_EMPTY(&worker->runnable) ||
        !TAILQ_EMPTY(&worker->heavy) || can_parse(worker)) {
        return 0;
    }
    if (!is_busy && TAILQ_EMPTY(&worker->kept)) {
        return -1;
    }
    return worker->tick_ms > worker->now_ms ? (int)(worker->tick_ms - worker->now_ms) : 0;
}

static void take_events(struct worker *worker, int timeout_ms)
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(worker->poll, events, EVENTS_MAX, timeout_ms);
    worker->now_ms = clock_now_ms();
    for (int i = 0; i < count; i++) {
        void *source = events[i].data.ptr;
        if (source == nullptr) {
            take_given(worker);
        } else if ((uintptr_t)source - (uintptr_t)worker < sizeof *worker) {
            *(bool *)source = true; // of a session
        } else {
            take_event(worker, source, events[i].events);
        }
    }
}

void worker_turn(struct worker *worker)
{
    take_events(worker, prepare_wait(worker));
    (void)http_sessions_advance(&worker->host.sessions);
    if (worker->now_ms >= worker->tick_ms) {
        tick(worker);
    }
    run_some(worker, &worker->urgent);
    run_some(worker, &worker->runnable);
    bool has_others = !TAILQ_EMPTY(&worker->urgent) || !TAILQ_EMPTY(&worker->runnable) ||
                      can_parse(worker);
    if (!TAILQ_EMPTY(&worker->heavy) &&
        (!has_others || clock_now_us() >= worker->heavy_us)) {
        const uint64_t began_us = clock_now_us();
        run_some(worker, &worker->heavy);
        worker->heavy_us = 2 * clock_now_us() - began_us;
    }
    worker->parse_until_us = 0;
    worker->gather_count = 0;
}

static bool has_time_to_parse(struct worker *worker)
{
    uint64_t now_us = clock_now_us();
    if (worker->parse_until_us == 0) {
        worker->parse_until_us = now_us + HTTP_TURN_US;
    }
    return now_us < worker->parse_until_us;
}

// Reads the heads that have arrived during this turn, without waiting. Their requests then share a
// round of consensus with those already parsed, and a round costs far more than a request.
static void maybe_gather(struct worker *worker)
{
    if (TAILQ_EMPTY(&worker->ready) && worker->gather_count < GATHERS_MAX &&
        atomic_load(&worker->host.http->free_count) >= GATHER_REQUESTS_MIN &&
        has_time_to_parse(worker)) {
        worker->gather_count++;
        take_events(worker, 0);
    }
}

struct connection *worker_await_head(struct worker *worker)
{
    maybe_gather(worker);
    while (!atomic_load(&worker->host.http->is_ending)) {
        if (can_parse(worker) && has_time_to_parse(worker)) {
            return take_first(&worker->ready);
        }
        worker_turn(worker);
    }
    return nullptr;
}

/* ---- starting and stopping --------------------------------------------------------- */

struct worker *worker_new(struct http *http)
{
    struct worker *worker = alloc_bytes(sizeof *worker);
    *worker = (struct worker){.host.http = http,
                              .poll = epoll_create1(EPOLL_CLOEXEC),
                              .waker = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                              .lock = PTHREAD_MUTEX_INITIALIZER};
    TAILQ_INIT(&worker->given);
    TAILQ_INIT(&worker->ready);
    TAILQ_INIT(&worker->kept);
    TAILQ_INIT(&worker->jobs);
    TAILQ_INIT(&worker->urgent);
    TAILQ_INIT(&worker->runnable);
    TAILQ_INIT(&worker->heavy);
    struct epoll_event woken = {.events = EPOLLIN}; // data.ptr is NULL
    if (epoll_ctl(worker->poll, EPOLL_CTL_ADD, worker->waker, &woken) != 0) {
        worker_destroy(&worker);
    }
    return worker;
}

void worker_begin(struct worker *worker)
{
    http_sessions_open(&worker->host.sessions, &worker->host.http->fronts, worker->poll);
}

static void drop_all(const struct worker *worker, struct connection_list *list)
{
    struct connection *connection = nullptr;
    while ((connection = take_first(list)) != nullptr) {
        release(worker, connection, listener_drop);
    }
}

void worker_end(struct worker *worker)
{
    struct job *job = nullptr;
    while ((job = TAILQ_FIRST(&worker->jobs)) != nullptr) {
        (void)job_advance(job);
        end_job(worker, job, JOB_CLOSES);
    }
    drop_all(worker, &worker->ready);
    drop_all(worker, &worker->kept);
    http_sessions_close(&worker->host.sessions);
    buffer_fini(&worker->host.out);
}

void worker_destroy(struct worker **worker)
{
    struct worker *ending = *worker;
    *worker = nullptr;
    if (ending != nullptr) {
        drop_all(ending, &ending->given);
        (void)close(ending->poll);
        (void)close(ending->waker);
        free(ending);
    }
}

/* ---- other threads ----------------------------------------------------------------- */

void worker_alert(struct worker *worker)
{
    CHECK(eventfd_write(worker->waker, 1) == 0);
}

void worker_give(struct worker *worker, struct connection *connection)
{
    CHECK(pthread_mutex_lock(&worker->lock) == 0);
    bool was_empty = TAILQ_EMPTY(&worker->given);
    TAILQ_INSERT_TAIL(&worker->given, connection, links);
    CHECK(pthread_mutex_unlock(&worker->lock) == 0);
    if (was_empty) {
        worker_alert(worker);
    }
}

bool worker_is_busy(struct worker *worker)
{
    CHECK(pthread_mutex_lock(&worker->lock) == 0);
    bool is_busy = !TAILQ_EMPTY(&worker->given) || atomic_load(&worker->is_busy);
    CHECK(pthread_mutex_unlock(&worker->lock) == 0);
    return is_busy;
}
