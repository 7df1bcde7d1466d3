/* The choice of a survivor, and the mark of a recovery (Z13). */
#include "node/start/decision/peer_facts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Compares with a log of round 5, length 20 and decided slot 10. */
static bool is_newer(uint32_t round, cs_slot length, cs_slot decided)
{
    const struct survivor_log own = {{.round = 5}, true, 20, 10};
    const struct survivor_log other = {{.round = round}, length != 0, length, decided};
    return survivor_is_newer(&other, &own);
}

static void survivors_are_compared_by_the_rule_of_the_manual(void **state)
{
    (void)state;
    assert_false(is_newer(5, 20, 20));
    assert_true(is_newer(5, 21, 10));
    assert_true(is_newer(6, 10, 10));
    assert_false(is_newer(6, 9, 9));
    assert_false(is_newer(4, 30, 20));
    assert_true(is_newer(4, 30, 21));
    // Figures are missing:
    assert_true(is_newer(0, 21, 10));
    assert_true(is_newer(6, 0, 0));
    assert_false(is_newer(5, 0, 0));
    assert_false(is_newer(0, 0, 0));
}

static void only_a_whole_name_is_given_up(void **state)
{
    (void)state;
    assert_true(bootstrap_lists("n22,[::1]:2", "n22"));
    assert_true(bootstrap_lists("n22,[::1]:2", "[::1]:2"));
    assert_false(bootstrap_lists("n22,[::1]:2", "n2"));
    assert_false(bootstrap_lists("n2", "n22"));
    // A member whose name is not known yet has the empty one.
    assert_false(bootstrap_lists("", ""));
    assert_false(bootstrap_lists("n1,,n2,", ""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(survivors_are_compared_by_the_rule_of_the_manual),
        cmocka_unit_test(only_a_whole_name_is_given_up),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
