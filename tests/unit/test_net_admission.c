// The rule that admits a request, and who is left with room (B5).
#include "net/http/admission.h"

#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "net/http/connection_limit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { THREADS = 4, FILES = 2000, PLACES = 4000, REQUEST_BYTES = 32 * 1024 };

static const struct settings SETTINGS = {.http_threads = THREADS};
static struct http http = {.settings = &SETTINGS};
static struct admission admissions[PLACES];
static uint32_t count;

// Each admitted request has a connection. Returns their number.
static uint32_t
enter_until_refused(const char *address, uint64_t user, enum http_wait wait)
{
    const uint32_t first = count;
    const struct http_plan plan = {.wait = wait, .user = user};
    struct refusal refusal = {};
    for (; count < PLACES; count++) {
        const struct http_request request = {.address = address,
                                             .is_crowded = admission_is_crowded(&http)};
        if (!admission_enter(&http, &request, &plan, REQUEST_BYTES, &admissions[count],
                             &refusal)) {
            break;
        }
        descriptors_count(DESCRIPTORS_HTTP, 1);
    }
    assert_int_equal(refusal.status, CS_OVERLOADED);
    return count - first;
}

static int leave_all(void **state)
{
    (void)state;
    while (count > 0) {
        admission_leave(&http, &admissions[--count]);
        descriptors_count(DESCRIPTORS_HTTP, -1);
    }
    memory_set_budget(0);
    return http.free_count == 0 && memory_used(MEMORY_CONNECTIONS) == 0 ? 0 : -1;
}

static void slow_requests_of_one_caller_leave_files_to_the_others(void **state)
{
    descriptors_set_pool(FILES);
    for (enum http_wait wait = HTTP_WAITS_BRIEFLY; wait <= HTTP_WAITS_LONG; wait++) {
        assert_true(enter_until_refused("a", 1, wait) > FILES / 2);
        assert_true(enter_until_refused("a", 2, wait) > 0);
        assert_true(enter_until_refused("b", 0, wait) > 0);
        assert_true(count < connection_limit_max()); // the listener goes on accepting
        assert_int_equal(leave_all(state), 0);
    }
}

static void long_polls_stay_within_the_memory_and_spare_short_requests(void **state)
{
    (void)state;
    descriptors_set_pool(LIMIT_OPEN_FILES);
    memory_set_budget(MEMORY_FIXED_BYTES + MEMORY_CLIENTS_MIN_BYTES);
    assert_true(enter_until_refused("a", 0, HTTP_WAITS_LONG) > 500);
    assert_true(enter_until_refused("b", 0, HTTP_WAITS_LONG) > 0);
    assert_int_equal(enter_until_refused("a", 0, HTTP_WAITS_BRIEFLY), THREADS);
    assert_false(memory_must_shed());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(slow_requests_of_one_caller_leave_files_to_the_others,
                                  leave_all),
        cmocka_unit_test_teardown(
            long_polls_stay_within_the_memory_and_spare_short_requests, leave_all),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
