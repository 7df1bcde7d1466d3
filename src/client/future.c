#include "client/future.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"

#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

// 24 days, so that the sum with the clock cannot overflow.
enum { WAIT_MAX_MS = INT32_MAX };

/* ---- the client -------------------------------------------------------------------- */

static atomic_uint generation;                    // incremented in each child process
static thread_local uint8_t running_chain_length; // including the running callback

static void begin_child(void)
{
    (void)atomic_fetch_add(&generation, 1);
}

static void register_fork_handler(void)
{
    CHECK(pthread_atfork(nullptr, nullptr, begin_child) == 0);
}

bool client_is_inherited(const struct consens_client *client)
{
    return client->generation != atomic_load(&generation);
}

struct consens_client *client_alloc(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct consens_client *client = alloc_zeroed(1, sizeof *client);
    CHECK(pthread_once(&once, register_fork_handler) == 0);
    client->generation = atomic_load(&generation);
    client->wake_descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    CHECK(pthread_mutex_init(&client->lock, nullptr) == 0);
    STAILQ_INIT(&client->submitted);
    TAILQ_INIT(&client->callbacks);
    atomic_init(&client->reference_count, 1);
    return client;
}

void client_lock(struct consens_client *client)
{
    CHECK(pthread_mutex_lock(&client->lock) == 0);
}

void client_unlock(struct consens_client *client)
{
    CHECK(pthread_mutex_unlock(&client->lock) == 0);
}

bool client_note_work(struct consens_client *client)
{
    bool must_signal = client->is_polling;
    client->is_woken = true;
    client->is_polling = false;
    return must_signal;
}

void client_signal(const struct consens_client *client)
{
    uint64_t one = 1;
    CHECK(write(client->wake_descriptor, &one, sizeof one) == (ssize_t)sizeof one);
}

void client_wake(struct consens_client *client)
{
    if (client_note_work(client)) {
        client_signal(client);
    }
}

void client_release(struct consens_client *client)
{
    if (atomic_fetch_sub(&client->reference_count, 1) == 1) {
        (void)pthread_mutex_destroy(&client->lock);
        (void)close(client->wake_descriptor);
        free(client);
    }
}

static bool is_on_io_thread(const struct consens_client *client)
{
    return pthread_equal(pthread_self(), client->thread) != 0;
}

/* Takes ownership of the outcome. */
static struct outcome *box_outcome(struct outcome *outcome)
{
    struct outcome *box = alloc_zeroed(1, sizeof *box);
    outcome_move(box, outcome);
    return box;
}

static void free_outcome(struct consens_future *future)
{
    if (future->outcome != nullptr) {
        buffer_fini(&future->outcome->bytes);
    }
    if (future->outcome != &future->call.outcome) {
        free(future->outcome);
    }
}

struct consens_future *future_new(struct consens_client *client,
                                  const struct consens_request *request,
                                  uint64_t deadline_ms)
{
    struct consens_future *future =
        alloc_bytes(sizeof *future + request_payload_bytes(request));
    memset(future, 0, offsetof(struct consens_future, copy));
    request_init_copy(&future->copy, request, future->arguments);
    future->client = client;
    future->request = &future->copy;
    future->deadline_ms = deadline_ms;
    atomic_init(&future->is_done, false);
    pthread_condattr_t attributes;
    CHECK(pthread_condattr_init(&attributes) == 0);
    CHECK(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_cond_init(&future->changed, &attributes) == 0);
    (void)pthread_condattr_destroy(&attributes);
    (void)atomic_fetch_add(&client->reference_count, 1);
    return future;
}

/* ---- in a child process (see client_is_inherited()) -------------------------------- */

struct consens_future *future_new_in_child(struct consens_client *client)
{
    struct consens_future *future = alloc_zeroed(1, sizeof *future);
    future->client = client;
    struct outcome outcome = outcome_of(
        CONSENS_CLOSED, CONSENS_APPLIED_NO,
        "this client belongs to the parent process, so nothing was sent; after "
        "fork() or daemon(), create a new one with consens_client_new()",
        nullptr);
    future->outcome = box_outcome(&outcome);
    future->chain_length = running_chain_length; // a retry would recurse without end
    atomic_init(&future->is_done, true);
    return future;
}

/* The response to a request that was in flight during fork(). */
static const struct consens_answer *answer_in_child(const struct consens_future *future)
{
    static const struct consens_answer write = {
        .code = CONSENS_CLOSED,
        .applied = CONSENS_APPLIED_UNKNOWN,
        .word = "closed",
        .detail = "the write was in flight during fork(), and only the parent "
                  "process gets its response; it may or may not be applied",
    };
    static const struct consens_answer read = {
        .code = CONSENS_CLOSED,
        .applied = CONSENS_APPLIED_NO,
        .word = "closed",
        .detail = "the request was in flight during fork(), and only the parent "
                  "process gets its response",
    };
    return request_is_write(future->request) ? &write : &read;
}

/* The outcome of an unfinished future may have been half written during fork(), so it is leaked. */
static void destroy_in_child(struct consens_future *future)
{
    if (atomic_load(&future->is_done)) {
        free_outcome(future);
    }
    request_fini(&future->copy);
    free(future);
}

/* ---- for the I/O thread ------------------------------------------------------------ */

/* With the lock held. */
static bool is_unused(const struct consens_future *future)
{
    return !future->is_owned && !future->is_in_flight && !future->is_queued &&
           !future->is_calling;
}

static void free_future(struct consens_future *future)
{
    struct consens_client *client = future->client;
    (void)pthread_cond_destroy(&future->changed);
    free_outcome(future);
    request_fini(&future->copy);
    free(future);
    client_release(client);
}

/* Releases the lock, which must be held, and frees a future that is no longer used. */
static void unlock_and_free(struct consens_future *future)
{
    bool must_free = is_unused(future);
    client_unlock(future->client);
    if (must_free) {
        free_future(future);
    }
}

/* With the lock held. */
static void queue_callback(struct consens_future *future)
{
    if (future->callback != nullptr && !future->is_queued &&
        future->chain_length < CHAIN_LENGTH_MAX) {
        TAILQ_INSERT_TAIL(&future->client->callbacks, future, in_callbacks);
        future->is_queued = true;
        client_wake(future->client);
    }
}

/* With the lock held. */
static void unqueue_callback(struct consens_future *future)
{
    if (future->is_queued) {
        TAILQ_REMOVE(&future->client->callbacks, future, in_callbacks);
        future->is_queued = false;
    }
}

/* With the lock held. */
static void uncount(struct consens_future *future)
{
    if (future->is_counted) {
        future->client->in_flight_count--;
        future->client->in_flight_bytes -= request_payload_bytes(future->request);
        future->is_counted = false;
    }
}

/* With the lock held. The waiting threads must then be woken. */
static void set_done(struct consens_future *future, struct outcome *outcome)
{
    future->outcome = outcome;
    atomic_store_explicit(&future->is_done, true, memory_order_release);
    queue_callback(future);
}

/* With the lock held. Ends a future whose call, if it has one, may still change call.outcome. */
static void finish(struct consens_future *future, struct outcome *outcome)
{
    set_done(future, box_outcome(outcome));
    CHECK(pthread_cond_broadcast(&future->changed) == 0);
}

void future_finish(struct consens_future *future, struct outcome *outcome)
{
    client_lock(future->client);
    future->chain_length = future->client->is_closing ? running_chain_length : 0;
    finish(future, outcome);
    client_unlock(future->client);
    outcome_fini(outcome);
}

bool future_mark_sent(struct consens_future *future)
{
    if (!request_is_write(future->request)) {
        return !atomic_load(&future->is_done);
    }
    client_lock(future->client);
    bool may_be_sent = !atomic_load(&future->is_done);
    future->is_sent = future->is_sent || may_be_sent;
    client_unlock(future->client);
    return may_be_sent;
}

/* Exits the thread if a callback has called fork() and this is the child. */
static void exit_if_child(const struct consens_client *client)
{
    if (client_is_inherited(client)) {
        pthread_exit(nullptr);
    }
}

void future_notify(struct consens_future *future, const struct consens_event *event)
{
    const struct consens_client *client = future->client;
    client_lock(future->client);
    bool is_done = atomic_load(&future->is_done);
    future->is_calling = !is_done;
    client_unlock(future->client);
    if (is_done) {
        return;
    }
    future->on_event(event, future->event_context);
    exit_if_child(client); // the child may have destroyed its copy of the future
    client_lock(future->client);
    future->is_calling = false;
    CHECK(pthread_cond_broadcast(&future->changed) == 0);
    client_unlock(future->client); // the call still refers to the future
}

/* With the lock held. The I/O thread, which runs this, keeps the client alive. */
static void end_flight(struct consens_future *future)
{
    future->is_in_flight = false;
    if (is_unused(future)) {
        free_future(future);
    }
}

/* The broadcast is outside the lock, because a thread that wakes needs it first. */
static void wake_waiters(struct consens_client *client, struct future_queue *awaited)
{
    struct consens_future *future = nullptr;
    struct consens_future *next = nullptr;
    TAILQ_FOREACH(future, awaited, call.links)
    {
        CHECK(pthread_cond_broadcast(&future->changed) == 0);
    }
    client_lock(client);
    TAILQ_FOREACH_SAFE(future, awaited, call.links, next)
    {
        end_flight(future);
    }
    client_unlock(client);
}

void futures_publish(struct consens_client *client, struct future_queue *completed)
{
    struct future_queue awaited = TAILQ_HEAD_INITIALIZER(awaited);
    struct consens_future *future = nullptr;
    if (TAILQ_EMPTY(completed)) {
        return;
    }
    client_lock(client);
    while ((future = TAILQ_FIRST(completed)) != nullptr) {
        TAILQ_REMOVE(completed, future, call.links);
        uncount(future); // first, so that a thread that sees it done can send again
        if (future->is_owned && !atomic_load(&future->is_done)) {
            set_done(future, &future->call.outcome);
        } else { // it was cancelled, or has opened a session
            outcome_fini(&future->call.outcome);
        }
        if (future->is_awaited) {
            TAILQ_INSERT_TAIL(&awaited, future, call.links);
        } else {
            end_flight(future);
        }
    }
    client_unlock(client);
    if (!TAILQ_EMPTY(&awaited)) {
        wake_waiters(client, &awaited);
    }
}

/* With the lock held. A request that fails at once queues its callback, which may send it again. */
static uint32_t count_due_callbacks(const struct consens_client *client)
{
    uint32_t count = 0;
    for (const struct consens_future *future = TAILQ_FIRST(&client->callbacks);
         future != nullptr && count < CONSENS_IN_FLIGHT_MAX;
         future = TAILQ_NEXT(future, in_callbacks)) {
        count++;
    }
    return count;
}

bool client_run_callbacks(struct consens_client *client)
{
    bool is_any = false;
    client_lock(client);
    for (uint32_t left = count_due_callbacks(client);
         left > 0 && !TAILQ_EMPTY(&client->callbacks); left--) {
        struct consens_future *future = TAILQ_FIRST(&client->callbacks);
        unqueue_callback(future);
        future->is_calling = true;
        future->chain_length += client->is_closing; // it may set its callback again
        running_chain_length = future->chain_length;
        consens_callback_t *callback = future->callback;
        void *context = future->context;
        client_unlock(client);
        callback(future, context);
        exit_if_child(client);
        is_any = true;
        client_lock(future->client);
        future->is_calling = false;
        CHECK(pthread_cond_broadcast(&future->changed) == 0);
        unlock_and_free(future); // cannot free the client, whose I/O thread runs this
        client_lock(client);
    }
    client_unlock(client);
    return is_any;
}

/* ---- for the owner ----------------------------------------------------------------- */

bool consens_future_is_done(const consens_future_t *future)
{
    return atomic_load(&future->is_done) || client_is_inherited(future->client);
}

bool consens_future_wait(consens_future_t *future, uint64_t timeout_ms)
{
    if (consens_future_is_done(future) || is_on_io_thread(future->client)) {
        return consens_future_is_done(future);
    }
    uint64_t until_ms = clock_now_ms() + smaller(timeout_ms, WAIT_MAX_MS);
    struct timespec until = {.tv_sec = (time_t)(until_ms / 1000),
                             .tv_nsec = (long)(until_ms % 1000) * 1000000};
    int result = 0;
    client_lock(future->client);
    future->is_awaited = true;
    while (!atomic_load(&future->is_done) && result == 0) {
        result = pthread_cond_timedwait(&future->changed, &future->client->lock, &until);
    }
    client_unlock(future->client);
    return consens_future_is_done(future);
}

const struct consens_answer *consens_future_get(consens_future_t *future)
{
    while (!consens_future_wait(future, WAIT_MAX_MS)) { // a watch may run for longer
        if (is_on_io_thread(future->client)) {
            return nullptr;
        }
    }
    return atomic_load(&future->is_done) ? &future->outcome->answer
                                         : answer_in_child(future);
}

/* Returns true if the caller must run the callback: the future is done, and the I/O thread has
 * exited. */
static bool
set_callback(struct consens_future *future, consens_callback_t *callback, void *context)
{
    client_lock(future->client);
    future->callback = callback;
    future->context = context;
    if (callback == nullptr) {
        unqueue_callback(future);
    }
    bool is_done = atomic_load(&future->is_done);
    bool is_closed = future->client->is_closed;
    if (is_done && !is_closed) {
        queue_callback(future);
    }
    client_unlock(future->client);
    return is_done && is_closed;
}

void consens_future_then(consens_future_t *future,
                         consens_callback_t *callback,
                         void *context)
{
    bool must_call = client_is_inherited(future->client)
                         ? future->chain_length < CHAIN_LENGTH_MAX
                         : set_callback(future, callback, context);
    if (must_call && callback != nullptr) {
        running_chain_length++;
        callback(future, context);
        running_chain_length--;
    }
}

/* With the lock held. */
static bool cancel(struct consens_future *future)
{
    if (atomic_load(&future->is_done)) {
        return false;
    }
    bool is_in_doubt = future->is_sent && request_is_write(future->request);
    struct outcome outcome = outcome_of(
        CONSENS_CANCELLED, is_in_doubt ? CONSENS_APPLIED_UNKNOWN : CONSENS_APPLIED_NO,
        is_in_doubt
            ? "cancelled after sending; the write may or may not have been applied"
            : "cancelled; the request was not applied",
        nullptr);
    finish(future, &outcome);
    future->client->has_cancelled = true;
    client_wake(future->client); // the I/O thread drops its call
    return true;
}

bool consens_future_cancel(consens_future_t *future)
{
    if (client_is_inherited(future->client)) {
        return false;
    }
    client_lock(future->client);
    bool is_cancelled = cancel(future);
    client_unlock(future->client);
    return is_cancelled;
}

void consens_future_destroy(consens_future_t **future_slot)
{
    struct consens_future *future = future_slot != nullptr ? *future_slot : nullptr;
    if (future == nullptr) {
        return;
    }
    *future_slot = nullptr;
    if (client_is_inherited(future->client)) {
        destroy_in_child(future);
        return;
    }
    client_lock(future->client);
    future->callback = nullptr;
    (void)cancel(future);
    unqueue_callback(future);
    while (future->is_calling && !is_on_io_thread(future->client)) {
        CHECK(pthread_cond_wait(&future->changed, &future->client->lock) == 0);
    }
    future->is_owned = false;
    unlock_and_free(future);
}
