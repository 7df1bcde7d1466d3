/*
 * The table of messages that are not answered yet.
 */
#include "unit/support/port_rig.h"

#include "unit/support/port_calls_names.h"

static void a_slot_of_the_table_is_used_any_number_of_times(void **state)
{
    (void)state;
    struct calls calls;
    struct client client = {0};
    calls_init(&calls);
    struct call *call = calls_begin(&calls, &client, 1);
    assert_non_null(call);
    call->generation = (UINT32_MAX >> 2) - 1;
    for (int i = 0; i < 4; i++) {
        uint64_t name = calls_handle(call);
        assert_int_equal(router_number_of(name), 0); // the port's own bits are free
        assert_ptr_equal(calls_find(&calls, name), call);
        calls_end(&calls, call);
        assert_null(calls_find(&calls, name));
        assert_ptr_equal(calls_begin(&calls, &client, 1), call);
        assert_null(calls_find(&calls, name));
    }
    calls_fini(&calls);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slot_of_the_table_is_used_any_number_of_times),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
