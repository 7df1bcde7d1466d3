/*
 * The table of operations: its numbers and words are promises.
 */
#include "protocol/api/ops.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void writes_have_the_numbers_that_stand_in_logs(void **state)
{
    (void)state;
    assert_int_equal(OP_PUT, 1);
    assert_int_equal(OP_DELETE, 2);
    assert_int_equal(OP_SESSION, 3);
    assert_int_equal(OP_TOKEN_ADD, 20);
    assert_int_equal(OP_TOKEN_RM, 21);
    assert_int_equal(OP_LEASE_GRANT, 24);
    assert_int_equal(OP_LEASE_RENEW, 25);
    assert_int_equal(OP_LEASE_REVOKE, 26);
    assert_int_equal(OP_COMPACT, 29);
    assert_int_equal(OP_ANNOUNCE, 30);
    assert_int_equal(OP_MEMBER_ENTRY, 37);
    assert_int_equal(OP_TOKEN_CONFIRM, 47);
}

static void each_operation_is_found_by_its_word(void **state)
{
    (void)state;
    uint32_t count = 0;
    for (uint32_t number = 0; number < OP_NUMBERS; number++) {
        const struct op_row *row = op_row_of(number);
        if (op_exists(number)) {
            count++;
            assert_int_equal(op_find(view_of_text(row->word)), number);
        }
    }
    assert_int_equal(count, 52);
    assert_int_equal(op_find(view_of("put", 3)), OP_PUT);
    assert_int_equal(op_find(view_of("puts", 4)), 0);
    assert_int_equal(op_find(view_of("pu", 2)), 0);
    assert_int_equal(op_find(view_of(NULL, 0)), 0);
}

static void a_number_without_a_row_takes_nothing(void **state)
{
    (void)state;
    static const uint32_t numbers[] = {0, OP_NUMBERS, UINT32_MAX};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        assert_false(op_exists(numbers[i]));
        assert_false(op_is_write(numbers[i]));
        assert_false(op_takes(numbers[i], TAKES_NOTHING));
    }
}

static void an_operation_takes_all_that_is_asked_for_or_not(void **state)
{
    (void)state;
    assert_true(op_takes(OP_PUT, TAKES_KEY | TAKES_VALUE));
    assert_false(op_takes(OP_DELETE, TAKES_KEY | TAKES_VALUE));
    assert_true(op_takes(OP_STATUS, TAKES_NOTHING));
    assert_false(op_takes(OP_GET, TAKES_SESSION));
    assert_true(op_is_write(OP_SESSION));
    assert_false(op_is_write(OP_HEAD));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_have_the_numbers_that_stand_in_logs),
        cmocka_unit_test(each_operation_is_found_by_its_word),
        cmocka_unit_test(a_number_without_a_row_takes_nothing),
        cmocka_unit_test(an_operation_takes_all_that_is_asked_for_or_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
