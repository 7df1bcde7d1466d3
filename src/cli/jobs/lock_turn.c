#include "cli/jobs/lock_turn.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "cli/commands.h"
#include "cli/console.h"

static bool is_transient(const struct consens_answer *answer)
{
    return answer->is_retryable || answer->code == CONSENS_CHANGES_LOST;
}

/* Reads the contenders, and returns the last response. */
static consens_future_t *survey(struct lock *lock, struct lock_contenders *out)
{
    consens_request_t *request = lock_keys_request_contenders(&lock->keys);
    if (lock->watch == nullptr) { // the watches will report all changes since the grant
        consens_request_set_consistency(request, CONSENS_LOCAL);
        consens_request_set_min_revision(request, lock->created);
    }
    consens_future_t *future = nullptr;
    const struct consens_answer *page = nullptr;
    *out = (struct lock_contenders){};
    do {
        consens_future_destroy(&future);
        future = lock_ask(lock, request);
        page = consens_future_get(future);
        lock_keys_note_page(&lock->keys, page, out);
    } while (consens_request_next_page(request, page));
    consens_request_destroy(&request);
    if (lock_indicates_loss(page) ||
        (page->code == CONSENS_OK && out->marker_created == 0)) {
        lock->state = LOST;
    } else if (is_transient(page)) {
        atomic_store(&lock->needs_survey, true);
    }
    return future;
}

static int report_contender(const struct lock *lock,
                            const struct lock_contenders *contenders)
{
    struct error text = {};
    (void)error_set(&text, "is held by a client of etcd's API, with the key %s",
                    contenders->oldest.text);
    return lock_report_conflict(lock, text.text);
}

/* Renews the lock until `until_ms`, or until the contenders may have changed. */
static void linger(struct lock *lock, uint64_t until_ms)
{
    lock_watch_keys(lock);
    while (!lock_is_over(lock) && !atomic_exchange(&lock->needs_survey, false) &&
           clock_boot_ms() < until_ms) {
        uint64_t left_ms = minus(until_ms, clock_boot_ms());
        (void)job_wait(&lock->job, -1, 0,
                       (int)smaller(left_ms, (uint64_t)lock_poll_ms(lock)));
        lock_renew(lock);
    }
}

int lock_turn_await(struct lock *lock, uint64_t end_ms)
{
    int code = CLI_CONTINUE;
    while (code == CLI_CONTINUE) {
        struct lock_contenders contenders;
        consens_future_t *future = survey(lock, &contenders);
        const struct consens_answer *answer = consens_future_get(future);
        const uint64_t now_ms = clock_boot_ms();
        const bool has_contender = lock_keys_has_contender(&contenders);
        if (lock_is_over(lock) || (answer->code == CONSENS_OK && !has_contender)) {
            code = CLI_OK;
        } else if (remote_exit_code(answer) != CLI_OK &&
                   (!is_transient(answer) || now_ms >= end_ms)) {
            code = remote_check(lock->remote, answer);
        } else if (answer->code != CONSENS_OK) {
            linger(lock, now_ms);
        } else if (now_ms >= end_ms) {
            code = report_contender(lock, &contenders);
        } else {
            console_say_waiting("lock", "for %.*s, held by a client of etcd's API",
                                SHOWN_NAME_BYTES, lock->name);
            linger(lock, end_ms);
        }
        consens_future_destroy(&future);
    }
    return code;
}
