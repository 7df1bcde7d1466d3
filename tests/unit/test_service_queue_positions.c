// Places in the queue that are kept between two waits of a client.
#include "engine/service/keys/queue_positions.h"

#include "protocol/api/ops.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct queue_positions places;

static struct command put(const char *value, const char *once)
{
    return (struct command){.op.number = OP_PUT,
                            .op.key = view_of_text("lock"),
                            .op.value = view_of_text(value),
                            .once = view_of_text(once)};
}

static void keep(const char *value, uint64_t place, uint64_t now_ms)
{
    const struct command command = put(value, "first");
    queue_positions_keep(&places, &command, place, now_ms);
}

/* 0: none. */
static uint64_t take(const char *value, uint64_t now_ms)
{
    const struct command command = put(value, "second");
    uint64_t place = 0;
    return queue_positions_take(&places, &command, now_ms, &place) ? place : 0;
}

static void a_place_goes_once_to_the_same_write(void **state)
{
    (void)state;
    keep("ann", 7, 0);
    keep("ann", 3, 0);
    assert_int_equal(take("bob", 1), 0);
    assert_int_equal(take("ann", 1), 7);
    assert_int_equal(take("ann", 1), 3);
    assert_int_equal(take("ann", 1), 0);
}

static void places_are_bounded_in_time_and_number(void **state)
{
    (void)state;
    keep("ann", 1, 0);
    keep("bob", 2, 1);
    assert_int_equal(take("ann", PLACE_KEPT_MS), 0);
    assert_int_equal(take("bob", PLACE_KEPT_MS), 2);
    for (uint64_t place = 1; place <= QUEUE_POSITIONS_MAX + 1; place++) {
        keep("ann", place, PLACE_KEPT_MS);
    }
    assert_int_equal(take("ann", PLACE_KEPT_MS), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_place_goes_once_to_the_same_write),
        cmocka_unit_test(places_are_bounded_in_time_and_number),
    };
    queue_positions_init(&places);
    int failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    queue_positions_fini(&places);
    return failed;
}
