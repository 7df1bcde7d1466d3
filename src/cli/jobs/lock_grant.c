#include "cli/jobs/lock_grant.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/terminal/terminal.h"

#include <stdio.h>
#include <string.h>

enum {
    WITHDRAW_MS = 2000, // how long an unresponsive cluster may delay the exit
    RELEASE_MS_MIN = 5000,
    RELEASE_MS_MAX = 15000, // enough for several slow syncs
};

/* ---- waiting ------------------------------------------------------------------------ */

/* `grant` is the acquisition that still waits, or NULL. Its TTL must not pass during the read. */
static void report_holder(struct lock *lock, consens_future_t *grant)
{
    consens_request_t *request = consens_request_get(lock->name, strlen(lock->name));
    consens_future_t *future = lock_await(lock, lock_submit(lock, request), grant);
    const struct consens_answer *answer = consens_future_get(future);
    struct error holder = {};
    // A key that never expires may be no lock but a secret, which must stay out of a log.
    if (answer->code == CONSENS_OK && answer->value_bytes > 0 &&
        (answer->ttl_left_ms > 0 || terminal_is(stderr))) {
        error_add(&holder, " by %.*s", HOLDER_BYTES, (const char *)answer->value);
        console_sanitize(holder.text);
    }
    if (answer->code == CONSENS_OK && answer->ttl_left_ms == 0 && terminal_is(stderr)) {
        error_add(&holder, "; the key has no TTL and never expires");
    }
    if (grant == nullptr) {
        log_message("consens lock: %.*s is held%s", SHOWN_NAME_BYTES, lock->name,
                    holder.text);
    } else if (!consens_future_is_done(grant) && lock->job.signal == 0) {
        const char *reason = answer->is_retryable ? "; the cluster is unavailable" : "";
        console_say_waiting("lock", "for %.*s%s%s", SHOWN_NAME_BYTES, lock->name,
                            answer->code == CONSENS_OK ? ", held" : reason, holder.text);
    }
    consens_future_destroy(&future);
}

static int report_held(struct lock *lock)
{
    if (lock->remote->is_json) {
        return lock_report_conflict(lock, "the lock is held");
    }
    report_holder(lock, nullptr);
    return CLI_CONFLICT;
}

static int report_failure(struct lock *lock, const struct consens_answer *answer)
{
    if (answer->code == CONSENS_PRECONDITION_FAILED && !lock->remote->is_json) {
        return report_held(lock);
    }
    return remote_check(lock->remote, answer);
}

/* Sends the request, lets it block until `end_ms` or for as long as it may, and waits for it. */
static consens_future_t *
call(struct lock *lock, consens_request_t *request, uint64_t end_ms)
{
    uint64_t wait_ms = smaller(minus(end_ms, clock_boot_ms()), CONSENS_WAIT_MAX_MS);
    consens_request_set_wait(request, (uint32_t)wait_ms);
    (void)remote_set_options(lock->remote, request);
    consens_future_t *future = lock_submit(lock, request);
    if (wait_ms > 0 && terminal_is(stderr) &&
        !consens_future_wait(future, CONSOLE_SILENT_WAIT_MS)) {
        report_holder(lock, future);
    }
    return lock_await(lock, future, nullptr);
}

/* For a write that only saves others the wait for an expiry. */
static void clean_up(struct lock *lock, consens_request_t *request)
{
    consens_request_set_timeout(request, WITHDRAW_MS);
    consens_future_t *future = lock_submit(lock, request);
    (void)consens_future_get(future);
    consens_future_destroy(&future);
}

/* Removes the key of an attempt whose outcome is unknown, if it exists. */
static void withdraw(struct lock *lock)
{
    consens_request_t *request = lock_keys_request_token(&lock->keys);
    consens_request_set_timeout(request, WITHDRAW_MS);
    consens_future_t *future = lock_submit(lock, request);
    const struct consens_answer *answer = consens_future_get(future);
    if (answer->code == CONSENS_OK && answer->result_count > 0 &&
        answer->results[0]->created_revision != 0) {
        const struct cs_buffer *key = &lock->keys.own;
        request = lock_keys_request_release(&lock->keys);
        consens_request_set_fence(request, key->data, key->bytes,
                                  answer->results[0]->created_revision);
        clean_up(lock, request);
    }
    consens_future_destroy(&future);
    lock_keys_name_holder(&lock->keys); // a late grant must not pass for the next attempt
}

/* ---- semaphores --------------------------------------------------------------------- */

/* Creates NAME, unless another process is first. Returns CLI_CONTINUE, or the exit code. */
static int open_semaphore(struct lock *lock, uint64_t end_ms)
{
    consens_future_t *future = call(lock, lock_keys_request_opening(&lock->keys), 0);
    const struct consens_answer *answer = consens_future_get(future);
    bool may_repeat =
        answer->code == CONSENS_PRECONDITION_FAILED || answer->is_gone ||
        (answer->code == CONSENS_OUTCOME_UNKNOWN && clock_boot_ms() < end_ms);
    int code = CLI_CONTINUE;
    if (answer->code == CONSENS_OK && answer->result_count > 0) {
        lock->keys.opened = answer->results[0]->created_revision;
        code = CLI_OK;
    } else if (lock->job.signal != 0) {
        code = CLI_SIGNALED + lock->job.signal;
    } else if (answer->code != CONSENS_OK && !may_repeat) {
        code = remote_check(lock->remote, answer);
    }
    consens_future_destroy(&future);
    return code;
}

/* A wait for other settings may never end, so it is reported to logs too. */
static void report_other_settings(const struct lock *lock, struct cs_view value)
{
    struct error text = {};
    if (view_begins_with(value, view_of_text(SEMAPHORE_START))) {
        (void)error_set(&text,
                        "is in use with another --holders or --ttl (%s); this command "
                        "can start only once all those holders have ended",
                        console_show_key(value).text);
        lock_report(lock, text.text);
    }
}

/* Waits until NAME is a semaphore with our settings, and sets `keys.opened`. */
static int find_semaphore(struct lock *lock, uint64_t end_ms)
{
    uint64_t foreign = 0; // the revision of NAME while others hold it
    int code = CLI_CONTINUE;
    while (code == CLI_CONTINUE) {
        consens_request_t *request = consens_request_get(lock->name, strlen(lock->name));
        if (foreign != 0) {
            consens_request_set_unless_revision(request, foreign);
        }
        consens_future_t *future = call(lock, request, foreign != 0 ? end_ms : 0);
        const struct consens_answer *answer = consens_future_get(future);
        const struct cs_view value = view_of(answer->value, answer->value_bytes);
        if (lock->job.signal != 0) {
            code = CLI_SIGNALED + lock->job.signal;
        } else if (answer->code == CONSENS_NOT_FOUND) {
            foreign = 0;
            code = open_semaphore(lock, end_ms);
        } else if (answer->code == CONSENS_NEW_CLUSTER && foreign != 0) {
            foreign = 0;
        } else if (answer->code == CONSENS_OK &&
                   view_is_text(value, lock->keys.settings)) {
            lock->keys.opened = answer->created_revision;
            code = CLI_OK;
        } else if (answer->code == CONSENS_OK) {
            report_other_settings(lock, value);
            foreign = answer->item_revision;
        } else if (answer->code != CONSENS_NOT_MODIFIED) {
            code = remote_check(lock->remote, answer);
        } else if (clock_boot_ms() >= end_ms) {
            code = report_held(lock);
        }
        consens_future_destroy(&future);
    }
    return code;
}

/* True if a seat was refused because the semaphore had ended. That is no reason to give up. */
static bool is_closed(const struct lock *lock, const struct consens_answer *answer)
{
    return lock->keys.holders_max > 0 && answer->code == CONSENS_PRECONDITION_FAILED &&
           answer->result_count > 0 &&
           answer->results[0]->code == CONSENS_PRECONDITION_FAILED;
}

/* ---- acquiring and releasing -------------------------------------------------------- */

int lock_grant_acquire(struct lock *lock, uint64_t end_ms)
{
    for (;;) {
        int code = lock->keys.holders_max > 0 ? find_semaphore(lock, end_ms) : CLI_OK;
        if (code != CLI_OK) {
            return code;
        }
        uint64_t now_ms = clock_boot_ms();
        lock->renewed_ms = now_ms;
        lock->sent_ms = now_ms;
        consens_request_t *request = lock_keys_request_grant(&lock->keys);
        consens_future_t *future = call(lock, request, end_ms);
        int number = lock->job.signal;
        const struct consens_answer *answer = consens_future_get(future);
        // An attempt with an unknown outcome is withdrawn below, so the wait can go on.
        bool may_wait = answer->code == CONSENS_PRECONDITION_FAILED ||
                        answer->code == CONSENS_OUTCOME_UNKNOWN;
        code = number != 0 ? CLI_SIGNALED + number : CLI_OK;
        if (answer->code == CONSENS_OK && answer->result_count > 0) {
            lock->created = answer->results[0]->created_revision;
        } else if (number == 0 && !answer->is_gone && !is_closed(lock, answer) &&
                   (!may_wait || clock_boot_ms() >= end_ms)) {
            code = report_failure(lock, answer);
        }
        if (answer->applied == CONSENS_APPLIED_UNKNOWN) {
            withdraw(lock);
        }
        consens_future_destroy(&future);
        if (code != CLI_OK || lock->created != 0) {
            return code;
        }
    }
}

consens_future_t *lock_grant_write(struct lock *lock, consens_request_t *request)
{
    uint64_t wait_ms = larger(lock->ttl_ms, RELEASE_MS_MIN);
    lock_set_fence(lock, request);
    consens_request_set_timeout(request, (uint32_t)smaller(wait_ms, RELEASE_MS_MAX));
    return lock_await(lock, lock_submit(lock, request), nullptr);
}

bool lock_grant_release(struct lock *lock)
{
    char text[128];
    consens_request_t *request = lock_keys_request_release(&lock->keys);
    consens_future_t *future = lock_grant_write(lock, request);
    const struct consens_answer *answer = consens_future_get(future);
    bool is_lost = lock_indicates_loss(answer);
    if (is_lost) {
        lock_report(lock, "was lost before the command finished");
    } else if (answer->code != CONSENS_OK) {
        (void)snprintf(text, sizeof text,
                       "could not be released (%s); it expires in %llu s", answer->word,
                       (unsigned long long)lock->ttl_ms / 1000);
        lock_report(lock, text);
    }
    consens_future_destroy(&future);
    return !is_lost;
}

void lock_grant_leave(struct lock *lock)
{
    if (lock->keys.opened == 0 || lock->state == UNRENEWED || lock->state == DENIED) {
        return;
    }
    if (lock->state == LOST) { // the seat remains if only NAME was broken
        consens_request_t *release = lock_keys_request_release(&lock->keys);
        lock_set_fence(lock, release);
        clean_up(lock, release);
        lock_keys_name_holder(&lock->keys);
    }
    clean_up(lock, lock_keys_request_closing(&lock->keys));
}
