// Two workers share one pool.
#include "net/http/admission.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { NOW_MS = 1000, LATER_MS = 2000 };

static struct admission pool;
static struct admission_queue lines[2];
static struct place places[4];

static void fill(uint32_t size)
{
    pool = (struct admission){.size = size, .line_count = 2};
    admission_init_line(&lines[0], &pool, 0);
    admission_init_line(&lines[1], &pool, 1);
    for (uint32_t i = 0; i < sizeof places / sizeof *places; i++) {
        places[i] = (struct place){};
        assert_true(i >= size || admission_enter(&lines[i % 2], &places[i], NOW_MS));
    }
}

static void all_workers_together_do_not_exceed_the_pool(void **state)
{
    (void)state;
    fill(3);
    assert_false(admission_enter(&lines[1], &places[3], NOW_MS));
    admission_leave(&places[0]);
    assert_true(admission_enter(&lines[1], &places[3], NOW_MS));
    assert_false(admission_enter(&lines[0], &places[0], NOW_MS));
}

static void waiting_requests_are_admitted_in_order(void **state)
{
    (void)state;
    fill(1);
    admission_await(&lines[0], &places[1], NOW_MS);
    admission_await(&lines[0], &places[2], NOW_MS);
    for (int i = 1; i <= 2; i++) {
        assert_null(admission_next(&lines[0]));
        admission_leave(&places[i - 1]);
        assert_false(admission_enter(&lines[0], &places[3], NOW_MS));
        assert_ptr_equal(admission_next(&lines[0]), &places[i]);
    }
}

static void a_worker_yields_to_an_older_request_of_another(void **state)
{
    (void)state;
    fill(1);
    admission_await(&lines[1], &places[1], NOW_MS);
    admission_await(&lines[0], &places[2], NOW_MS + ADMISSION_LEAD_MS + 1);
    admission_leave(&places[0]);
    assert_null(admission_next(&lines[0]));
    assert_ptr_equal(admission_next(&lines[1]), &places[1]);
}

static void a_request_that_gives_up_frees_no_place_and_blocks_nobody(void **state)
{
    (void)state;
    fill(1);
    admission_await(&lines[1], &places[1], NOW_MS);
    admission_leave(&places[1]);
    assert_false(admission_enter(&lines[0], &places[2], LATER_MS));
    admission_leave(&places[0]);
    assert_true(admission_enter(&lines[0], &places[2], LATER_MS));
}

static void waiting_requests_gather_for_half_of_the_places_but_not_for_long(void **state)
{
    (void)state;
    fill(3);
    admission_await(&lines[0], &places[3], NOW_MS);
    assert_true(admission_is_due(&lines[0], NOW_MS));
    admission_leave(&places[0]);
    assert_false(admission_is_due(&lines[0], NOW_MS + ADMISSION_GATHER_MS - 1));
    assert_true(admission_is_due(&lines[0], NOW_MS + ADMISSION_GATHER_MS));
    admission_leave(&places[1]);
    assert_true(admission_is_due(&lines[0], NOW_MS + ADMISSION_GATHER_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_workers_together_do_not_exceed_the_pool),
        cmocka_unit_test(waiting_requests_are_admitted_in_order),
        cmocka_unit_test(a_worker_yields_to_an_older_request_of_another),
        cmocka_unit_test(a_request_that_gives_up_frees_no_place_and_blocks_nobody),
        cmocka_unit_test(waiting_requests_gather_for_half_of_the_places_but_not_for_long),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
