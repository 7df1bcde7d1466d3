#include "cli/jobs/lock_renewal.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "cli/commands.h"
#include "cli/console.h"

#include <poll.h>
#include <string.h>
#include <unistd.h>

enum {
    RENEWALS_PER_TTL = 6,
    NOTICE_MS = 1500, // the watches abandon a hung node after this time
};

/* ---- requests and messages ---------------------------------------------------------- */

consens_future_t *lock_submit(const struct lock *lock, consens_request_t *request)
{
    consens_future_t *future = remote_send(lock->client, request);
    consens_future_then(future, job_wake_callback, nullptr);
    return future;
}

consens_future_t *
lock_await(struct lock *lock, consens_future_t *future, consens_future_t *rival)
{
    while (!consens_future_is_done(future)) {
        if ((lock->job.signal != 0 && lock->created == 0) ||
            (rival != nullptr && consens_future_is_done(rival))) {
            (void)consens_future_cancel(future);
        } else {
            (void)job_wait(&lock->job, -1, 0, POLL_MAX_MS);
        }
    }
    return future;
}

void lock_report(const struct lock *lock, const char *text)
{
    struct pollfd polled = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&polled, 1, LOG_FLUSH_MS) > 0) {
        log_message("consens lock: %.*s %s", SHOWN_NAME_BYTES, lock->name, text);
    }
}

int lock_report_conflict(const struct lock *lock, const char *text)
{
    if (!lock->remote->is_json) {
        lock_report(lock, text);
        return CLI_CONFLICT;
    }
    const struct consens_answer answer = {
        .code = CONSENS_PRECONDITION_FAILED,
        .applied = CONSENS_APPLIED_NO,
        .word = consens_code_word(CONSENS_PRECONDITION_FAILED),
        .detail = text};
    return remote_check(lock->remote, &answer);
}

bool lock_is_over(const struct lock *lock)
{
    return lock->state != HELD ||
           (lock->has_started ? !job_is_running(&lock->job) : lock->job.signal != 0);
}

consens_future_t *lock_ask(struct lock *lock, consens_request_t *request)
{
    (void)remote_set_options(lock->remote, request);
    consens_future_t *future = consens_send(lock->client, request);
    consens_future_then(future, job_wake_callback, nullptr);
    for (lock_renew(lock); !consens_future_is_done(future); lock_renew(lock)) {
        if (lock_is_over(lock)) {
            (void)consens_future_cancel(future);
        } else {
            (void)job_wait(&lock->job, -1, 0, lock_poll_ms(lock));
        }
    }
    return future;
}

void lock_set_fence(const struct lock *lock, consens_request_t *request)
{
    const struct cs_buffer *key = &lock->keys.own;
    consens_request_set_fence(request, key->data, key->bytes, lock->created);
}

bool lock_indicates_loss(const struct consens_answer *answer)
{
    return answer->code == CONSENS_PRECONDITION_FAILED ||
           answer->code == CONSENS_NOT_FOUND || answer->code == CONSENS_NEW_CLUSTER;
}

/* ---- watches ------------------------------------------------------------------------ */

/* Runs on the client's thread. The watch starts after our put, so any delete removes our lock. */
static void handle_event(const struct consens_event *event, void *context)
{
    struct lock *lock = context;
    for (uint32_t i = 0; i < event->item_count; i++) {
        const struct consens_item *item = event->items[i];
        if (item->reason != CONSENS_IS_THERE || item->created_revision > lock->created) {
            atomic_store(&lock->is_deleted, true);
        }
    }
    bool is_refused =
        event->answer != nullptr && (event->answer->code == CONSENS_UNAUTHORIZED ||
                                     lock_indicates_loss(event->answer));
    if (event->kind == CONSENS_EVENT_RESET || event->item_count > 0 || is_refused) {
        atomic_store(&lock->needs_renewal, true);
    }
    job_wake();
}

/* Runs on the client's thread. */
static void handle_prefix_event(const struct consens_event *event, void *context)
{
    struct lock *lock = context;
    bool is_changed = event->kind == CONSENS_EVENT_RESET;
    for (uint32_t i = 0; i < event->item_count; i++) {
        const struct consens_item *item = event->items[i];
        if (item->reason != CONSENS_IS_THERE && lock_keys_marks_seat(&lock->keys, item)) {
            atomic_store(&lock->is_deleted, true);
            job_wake();
        }
        is_changed = is_changed || lock_keys_may_compete(&lock->keys, item);
    }
    if (event->kind == CONSENS_EVENT_RESET) { // it reports no deletions
        atomic_store(&lock->needs_renewal, true);
    }
    if (is_changed) {
        atomic_store(&lock->needs_survey, true);
        job_wake();
    }
}

static consens_request_t *request_watch(const struct lock *lock, struct cs_view prefix)
{
    consens_request_t *request = consens_request_watch(prefix.data, prefix.bytes);
    consens_request_set_since(request, lock->created);
    consens_request_set_keys_only(request);
    consens_request_set_timeout(request, NOTICE_MS);
    return request;
}

void lock_watch_keys(struct lock *lock)
{
    if (lock->watch == nullptr || consens_future_is_done(lock->watch)) {
        consens_request_t *request = request_watch(lock, view_of_text(lock->name));
        consens_request_set_exact(request);
        consens_future_destroy(&lock->watch);
        lock->watch = consens_watch(lock->client, request, handle_event, lock);
        consens_request_destroy(&request);
    }
    if (lock->prefix_watch == nullptr || consens_future_is_done(lock->prefix_watch)) {
        consens_request_t *request = request_watch(lock, lock->keys.prefix);
        consens_future_destroy(&lock->prefix_watch);
        lock->prefix_watch =
            consens_watch(lock->client, request, handle_prefix_event, lock);
        consens_request_destroy(&request);
    }
}

/* ---- renewals ----------------------------------------------------------------------- */

uint64_t lock_term_ms(const struct lock *lock)
{
    return lock->renewed_ms + lock->ttl_ms * 2 / 3;
}

void lock_set_deadline(struct lock *lock)
{
    uint64_t kill_ms = lock->renewed_ms + lock->ttl_ms * 5 / 6;
    job_set_deadline(&lock->job, lock_term_ms(lock), kill_ms);
}

int lock_poll_ms(const struct lock *lock)
{
    return (int)smaller(lock->ttl_ms / 20, POLL_MAX_MS);
}

static void send_renewal(struct lock *lock, struct renewal *renewal)
{
    uint64_t useful_ms = smaller(lock->ttl_ms * 2 / 3, CONSENS_TIMEOUT_MAX_MS);
    consens_request_t *request = lock_keys_request_renewal(&lock->keys);
    lock_set_fence(lock, request);
    consens_request_set_timeout(request, (uint32_t)useful_ms);
    lock->sent_ms = clock_boot_ms();
    renewal->sent_ms = lock->sent_ms;
    renewal->future = lock_submit(lock, request);
}

static void finish_renewal(struct lock *lock, struct renewal *renewal)
{
    const struct consens_answer *answer = consens_future_get(renewal->future);
    if (answer->code == CONSENS_OK) {
        // Responses come in any order.
        lock->renewed_ms = larger(lock->renewed_ms, renewal->sent_ms);
        lock->has_renewed = true;
        lock_set_deadline(lock);
        if (lock->watch != nullptr) {
            lock_watch_keys(lock);
        }
    } else if (lock_indicates_loss(answer)) {
        lock->state = LOST;
    } else if (remote_exit_code(answer) == CLI_DENIED) {
        lock->state = DENIED;
        (void)error_set(&lock->denial, "cannot be renewed (%s); it is left to expire",
                        answer->detail);
        console_sanitize(lock->denial.text);
    } else {
        atomic_store(&lock->needs_renewal, true);
        lock->retry_ms = clock_boot_ms() + (uint64_t)lock_poll_ms(lock);
    }
    consens_future_destroy(&renewal->future);
}

static bool is_due(const struct lock *lock, uint64_t now_ms)
{
    return now_ms >= lock->sent_ms + lock->ttl_ms / RENEWALS_PER_TTL;
}

void lock_renew(struct lock *lock)
{
    uint64_t now_ms = clock_boot_ms();
    struct renewal *unused = nullptr;
    for (uint32_t i = 0; i < RENEWALS_MAX; i++) {
        struct renewal *renewal = &lock->renewals[i];
        if (renewal->future != nullptr && consens_future_is_done(renewal->future)) {
            finish_renewal(lock, renewal);
        }
        unused = renewal->future == nullptr ? renewal : unused;
    }
    if (atomic_load(&lock->is_deleted)) {
        lock->state = LOST;
    }
    if (unused != nullptr && lock->created != 0 && lock->state == HELD &&
        now_ms >= lock->retry_ms &&
        (atomic_exchange(&lock->needs_renewal, false) || is_due(lock, now_ms))) {
        send_renewal(lock, unused);
    }
}
