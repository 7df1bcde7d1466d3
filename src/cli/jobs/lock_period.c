#include "cli/jobs/lock_period.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/jobs/lock_grant.h"
#include "cli/remote/local_time.h"
#include "protocol/api/lock.h"

#include <stdio.h>
#include <string.h>

enum { TIME_DIGITS = 10 }; // of a Unix time

bool lock_period_init(struct lock_period *period, const char *text)
{
    const struct value_rule rule = {VALUE_DURATION, .min = 1000, .max = LIMIT_TTL_MS};
    uint64_t length_ms = 0;
    if (!cli_read_number("lock", "every", text, rule, &length_ms)) {
        return false;
    }
    if (length_ms % 1000 != 0) {
        log_message("consens lock: --every takes whole seconds");
        return false;
    }
    *period = (struct lock_period){length_ms / 1000, (uint64_t)clock_wall_s()};
    return true;
}

/* The missing tenth allows for a day of 23 hours, and for a month of 28 days. */
static uint64_t count_gap_s(const struct lock_period *period)
{
    return larger(period->length_s * 9 / 10, 1);
}

bool lock_period_is_due(const struct lock_period *period, uint64_t record_s)
{
    return record_s == 0 || period->called_s >= record_s + count_gap_s(period);
}

uint64_t lock_period_time_of_run(const struct lock_period *period, uint64_t started_s)
{
    return larger(period->called_s, minus(started_s + 1, count_gap_s(period)));
}

static int
judge(const struct lock *lock, const struct lock_period *period, struct cs_view record)
{
    struct error text = {};
    uint64_t last_s = 0;
    if (!text_parse_u64(record, &last_s) || last_s > UINT32_MAX * UINT64_C(10)) {
        return lock_report_conflict(lock, "cannot be used with --every, because its key "
                                          "with the suffix " LOCK_LAST_RUN " holds no "
                                          "Unix time; choose another name");
    }
    if (lock_period_is_due(period, last_s)) {
        return CLI_OK;
    }
    if (last_s > (uint64_t)clock_wall_s() + period->length_s) {
        (void)error_set(&text,
                        "last ran at %s, which is more than a period ahead of this "
                        "machine's clock; correct the clock, or the Unix time in "
                        "%.*s" LOCK_LAST_RUN,
                        local_time_format(last_s).text, SHOWN_NAME_BYTES, lock->name);
        return lock_report_conflict(lock, text.text);
    }
    (void)error_set(&text, "already ran at %s", local_time_format(last_s).text);
    lock_report(lock, text.text);
    return PERIOD_IS_DONE;
}

/* The TTL tells `consens apply` that this is no configuration. It outlasts the longest period. */
static consens_future_t *write_record(struct lock *lock, uint64_t time_s)
{
    struct cs_buffer key = {};
    char time[24];
    text_format(&key, "%s" LOCK_LAST_RUN, lock->name);
    (void)snprintf(time, sizeof time, "%0*llu", TIME_DIGITS, (unsigned long long)time_s);
    consens_request_t *request =
        consens_request_put(key.data, key.bytes, time, strlen(time));
    consens_request_set_ttl(request, LIMIT_TTL_MS);
    buffer_fini(&key);
    return lock_grant_write(lock, request);
}

/* Gives the record its full size before the job runs, so that no quota can refuse it afterwards. */
static int reserve_record(struct lock *lock, const struct consens_answer *record)
{
    uint64_t last_s = 0;
    if (record->ttl_ms > 0 && record->value_bytes >= TIME_DIGITS) {
        return CLI_OK;
    }
    (void)text_parse_u64(view_of(record->value, record->value_bytes), &last_s);
    consens_future_t *future = write_record(lock, last_s);
    const int code = lock_is_over(lock)
                         ? CLI_OK
                         : remote_check(lock->remote, consens_future_get(future));
    consens_future_destroy(&future);
    return code;
}

int lock_period_check(struct lock *lock, const struct lock_period *period)
{
    if (period->length_s == 0) {
        return CLI_OK;
    }
    struct cs_buffer key = {};
    text_format(&key, "%s" LOCK_LAST_RUN, lock->name);
    consens_request_t *request = consens_request_get(key.data, key.bytes);
    consens_future_t *future = lock_ask(lock, request);
    const struct consens_answer *answer = consens_future_get(future);
    // Without the lock, the read only saves a wait, and the grant outlasts a longer outage.
    bool may_fail = lock_is_over(lock) || (lock->created == 0 && answer->is_retryable);
    int code = CLI_OK;
    if (answer->code == CONSENS_OK) {
        code = judge(lock, period, view_of(answer->value, answer->value_bytes));
    } else if (answer->code != CONSENS_NOT_FOUND && !may_fail) {
        code = remote_check(lock->remote, answer);
    }
    if (code == CLI_OK && lock->created != 0 && !lock_is_over(lock)) {
        code = reserve_record(lock, answer);
    }
    consens_future_destroy(&future);
    consens_request_destroy(&request);
    buffer_fini(&key);
    return code;
}

void lock_period_record(struct lock *lock,
                        const struct lock_period *period,
                        uint64_t started_s)
{
    if (period->length_s == 0) {
        return;
    }
    consens_future_t *future =
        write_record(lock, lock_period_time_of_run(period, started_s));
    const struct consens_answer *answer = consens_future_get(future);
    if (answer->applied != CONSENS_APPLIED_YES) {
        struct error text = {};
        (void)error_set(&text, "could not record the run (%s), so it may be repeated",
                        answer->word);
        lock_report(lock, text.text);
    }
    consens_future_destroy(&future);
}
