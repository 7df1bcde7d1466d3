#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include "node/resources.h"

#include "base/limits.h"
#include "unit/support/few_threads.h"

#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <zmq.h>

#include <cmocka.h>

static void more_concurrent_requests_need_files_but_no_threads(void **state)
{
    (void)state;
    struct settings settings;
    memset(&settings, 0, sizeof settings);
    settings.http_threads = 4;
    settings.node_count = 1;
    struct resource_needs few = resources_count_needs(&settings);
    assert_true(few.open_files > 3 * 4);
    settings.http_threads = 4096;
    settings.node_count = 7;
    struct resource_needs many = resources_count_needs(&settings);
    assert_true(many.open_files > 3 * 4096 + 7 * 8);
    assert_int_equal(many.threads, few.threads);
}

static void as_many_threads_as_asked_for_are_tried(void **state)
{
    (void)state;
    struct error error = {0};
    assert_true(resources_try_threads(20, &error));
    assert_string_equal(error.text, "");
    atomic_store(&threads_left, 19);
    assert_false(resources_try_threads(20, &error));
    atomic_store(&threads_left, 1000);
    assert_non_null(strstr(error.text, "cannot start its 20 threads, only 19"));
    assert_non_null(strstr(error.text, "TasksMax="));
}

static void the_soft_limit_of_open_files_is_raised_and_never_lowered(void **state)
{
    (void)state;
    struct error error = {0};
    struct rlimit limit = {0};
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    rlim_t hard = limit.rlim_max;
    limit.rlim_cur = 64;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_true(resources_raise_open_files(100, &error));
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    rlim_t raised = limit.rlim_cur;
    assert_true(raised == hard || raised >= LIMIT_OPEN_FILES);
    assert_int_equal(limit.rlim_max, hard);
    assert_true(resources_raise_open_files(50, &error));
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(limit.rlim_cur, raised);
}

static void clients_take_what_the_hard_limit_leaves(void **state)
{
    (void)state;
    struct error error = {0};
    struct rlimit limit = {0};
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = 64;
    limit.rlim_max = 1000; // for the rest of this process
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_true(resources_raise_open_files(900, &error));
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(limit.rlim_cur, 1000);
}

static void a_low_hard_limit_lowers_the_concurrent_requests(void **state)
{
    (void)state;
    static struct settings settings = {.http_threads = 256};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){64, 900}), 0);
    resources_fit_requests(&settings);
    assert_int_equal(resources_count_needs(&settings).open_files, 900);
    settings.http_threads = 8;
    resources_fit_requests(&settings);
    assert_int_equal(settings.http_threads, 8);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){64, 200}), 0);
    resources_fit_requests(&settings);
    assert_int_equal(resources_count_needs(&settings).open_files, 444);
}

static void past_the_hard_limit_the_sentence_names_the_numbers(void **state)
{
    (void)state;
    struct error error = {0};
    struct rlimit limit = {0};
    char expected[256] = "";
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = 64;
    limit.rlim_max = 128; // for the rest of this process
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_false(resources_raise_open_files(129, &error));
    (void)snprintf(
        expected, sizeof expected,
        "this node needs 129 open files (3 for each HTTP request), but the hard "
        "limit is 128; raise it");
    assert_int_equal(strncmp(error.text, expected, strlen(expected)), 0);
    assert_non_null(strstr(error.text, "LimitNOFILE="));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(more_concurrent_requests_need_files_but_no_threads),
        cmocka_unit_test(as_many_threads_as_asked_for_are_tried),
        cmocka_unit_test(the_soft_limit_of_open_files_is_raised_and_never_lowered),
        cmocka_unit_test(clients_take_what_the_hard_limit_leaves),
        cmocka_unit_test(a_low_hard_limit_lowers_the_concurrent_requests),
        cmocka_unit_test(past_the_hard_limit_the_sentence_names_the_numbers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
