// also under: tsan
/*
 * A name is looked up by a thread that the asking one never waits for, not even to end.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include "unit/support/lookup_names.h"

#include "base/clock.h"
#include "unit/support/few_threads.h"
#include "unit/support/name_server.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

enum { PATIENCE_MS = 5000 };

static const struct address NAMED = {.port = 13000, .name = MOVING_HOST};

static struct search search;

static void wait_for_result(struct lookup *lookup)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (!lookup_take(lookup, &search)) {
        assert_true(clock_now_ms() < deadline_ms);
        (void)poll(NULL, 0, 1);
    }
}

static uint32_t count_from(enum search_source source)
{
    uint32_t count = 0;
    for (size_t i = 0; i < SEARCH_CANDIDATES_MAX; i++) {
        count += (search.candidates[i].sources & source) != 0;
    }
    return count;
}

static void wait_for_questions(int count)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (atomic_load(&name_server_questions) < count && clock_now_ms() < deadline_ms) {
        (void)poll(NULL, 0, 1);
    }
    assert_int_equal(atomic_load(&name_server_questions), count);
}

static int set_up(void **state)
{
    (void)state;
    memset(&search, 0, sizeof search);
    atomic_store(&name_server_questions, 0);
    atomic_store(&is_name_server_slow, false);
    atomic_store(&moving_host_ip, "10.0.0.7");
    return 0;
}

static void each_result_is_taken_once_and_a_failure_keeps_it(void **state)
{
    (void)state;
    struct lookup *lookup = lookup_new(&NAMED, "n1");
    assert_false(lookup_take(lookup, &search));
    lookup_start(lookup);
    wait_for_result(lookup);
    const struct address expected = address_of_ipv4(0x0a000007, 0);
    assert_memory_equal(&search.candidates[0].ip, &expected.ip, sizeof expected.ip);
    assert_false(lookup_take(lookup, &search));
    atomic_store(&moving_host_ip, NULL);
    lookup_start(lookup);
    wait_for_questions(4);
    wait_for_result(lookup);
    assert_int_equal(count_from(SEARCH_NAME), 1);
    lookup_destroy(&lookup);
    assert_null(lookup);
}

static void the_other_family_is_asked_for_from_the_second_time_on(void **state)
{
    (void)state;
    struct lookup *lookup = lookup_new(&NAMED, "n1");
    atomic_store(&moving_host_ip, "fd00::1 10.0.0.7 10.0.0.8");
    lookup_start(lookup);
    wait_for_result(lookup);
    assert_int_equal(count_from(SEARCH_NAME), 2);
    assert_int_equal(atomic_load(&name_server_questions), 1);
    lookup_start(lookup);
    wait_for_questions(3);
    while (count_from(SEARCH_NAME_REST) == 0) {
        wait_for_result(lookup);
    }
    assert_int_equal(count_from(SEARCH_NAME | SEARCH_NAME_REST), 3);
    lookup_destroy(&lookup);
}

static void a_slow_name_server_is_asked_once_and_waited_for_by_nobody(void **state)
{
    (void)state;
    const struct address numeric = {.port = 13000, .name = "10.0.0.9"};
    struct lookup *lookup = lookup_new(&NAMED, "n1");
    struct lookup *other = lookup_new(&numeric, "n2");
    atomic_store(&is_name_server_slow, true);
    for (int i = 0; i < 3; i++) {
        lookup_start(lookup);
    }
    wait_for_questions(2); // one for each family
    assert_false(lookup_take(lookup, &search));
    lookup_start(other);
    wait_for_result(other);
    assert_int_equal(count_from(SEARCH_NAME), 1);
    lookup_destroy(&other);
    // Its owner goes while it runs: the thread frees it (ASan would tell).
    lookup_destroy(&lookup);
    atomic_store(&is_name_server_slow, false);
}

static void without_a_thread_it_fails_and_may_be_tried_again(void **state)
{
    (void)state;
    struct lookup *lookup = lookup_new(&NAMED, "n1");
    atomic_store(&threads_left, 0);
    lookup_start(lookup);
    atomic_store(&threads_left, 1000);
    assert_true(lookup_take(lookup, &search));
    assert_int_equal(count_from(SEARCH_NAME), 0);
    lookup_start(lookup);
    while (count_from(SEARCH_NAME) == 0) {
        wait_for_result(lookup);
    }
    wait_for_questions(2); // the next test would count a late one for the other family
    lookup_destroy(&lookup);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(each_result_is_taken_once_and_a_failure_keeps_it, set_up),
        cmocka_unit_test_setup(the_other_family_is_asked_for_from_the_second_time_on,
                               set_up),
        cmocka_unit_test_setup(without_a_thread_it_fails_and_may_be_tried_again, set_up),
        cmocka_unit_test_setup(a_slow_name_server_is_asked_once_and_waited_for_by_nobody,
                               set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
