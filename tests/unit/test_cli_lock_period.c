/* `consens lock --every` agrees with a crontab, in every calendar and time zone. */
#include "cli/jobs/lock_period.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S, MACHINES = 3, SKEW_S = 60 };

static uint64_t record_s, seed = 1;

static uint64_t draw(uint64_t bound)
{
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (seed >> 33) % bound;
}

/* Returns the number of runs. */
static uint32_t call(uint64_t length_s, uint64_t called_s, uint64_t started_s)
{
    const struct lock_period period = {length_s, called_s};
    const bool is_due = lock_period_is_due(&period, record_s);
    record_s = is_due ? lock_period_time_of_run(&period, started_s) : record_s;
    return is_due;
}

/* The time of a crontab's call with this number. An hourly one follows the elapsed time. */
static uint64_t schedule(uint64_t length_s, int hour, int number)
{
    struct tm local = {.tm_year = 127, .tm_mday = 1, .tm_hour = hour, .tm_isdst = -1};
    const int days = (int)(length_s / DAY_S);
    local.tm_mon += days >= 30 ? number : 0;
    local.tm_mday += days >= 30 ? 0 : number * days;
    return (uint64_t)mktime(&local) + (days == 0 ? (uint64_t)number * length_s : 0);
}

/* Some calls queue up behind an outage, and then start in any order. */
static void follow_crontab(uint64_t length_s, int hour)
{
    record_s = 0;
    for (int number = 0; number < 400;) {
        const int queued = draw(8) == 0 ? 2 + (int)draw(5) : 1;
        const uint64_t started_s = schedule(length_s, hour, number + queued - 1) +
                                   SKEW_S + (queued > 1 ? draw(length_s / 2) : 0);
        const int first = (int)draw((uint64_t)queued);
        uint32_t runs = 0;
        for (int i = 0; i < queued * MACHINES; i++) {
            runs += call(length_s,
                         schedule(length_s, hour, number + (first + i) % queued) +
                             draw(SKEW_S),
                         started_s);
        }
        assert_int_equal(runs, 1);
        number += queued;
    }
}

static void each_call_of_a_crontab_and_each_backlog_runs_once(void **state)
{
    static const char *const ZONES[] = {"UTC0", "GMT0BST,M3.5.0/1,M10.5.0",
                                        "EST5EDT,M3.2.0,M11.1.0",
                                        "LHST-10:30LHDT-11,M10.1.0,M4.1.0", "NPT-5:45"};
    static const uint64_t HOURS[] = {1, 24, 168, 720, 744};
    (void)state;
    for (size_t zone = 0; zone < sizeof ZONES / sizeof *ZONES; zone++) {
        // NOLINTNEXTLINE(concurrency-mt-unsafe)
        assert_int_equal(setenv("TZ", ZONES[zone], 1), 0);
        for (size_t i = 0; i < sizeof HOURS / sizeof *HOURS; i++) {
            follow_crontab(HOURS[i] * HOUR_S, 0);
            follow_crontab(HOURS[i] * HOUR_S, 3 + (int)draw(21));
        }
    }
}

static void a_clock_that_was_never_set_runs_the_first_call(void **state)
{
    (void)state;
    record_s = 0;
    assert_int_equal(call(HOUR_S, 5, 5), 1);
    assert_int_equal(call(HOUR_S, 6, 6), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_call_of_a_crontab_and_each_backlog_runs_once),
        cmocka_unit_test(a_clock_that_was_never_set_runs_the_first_call),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
