/* Who is asked next for slots that the own disk has lost, and when that is given up. */
#include "engine/paxos/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { FIRST = 1, THIRD = 4, PEERS = FIRST | THIRD }; // masks of the other seats

static void other_nodes_are_asked_in_turn(void **state)
{
    (void)state;
    struct search search = {0};
    for (int i = 0; i < 2; i++) {
        assert_true(search_next(&search, PEERS, 0, 0, 1000));
        assert_int_equal(search.member_index, 2);
        assert_true(search_next(&search, PEERS, 0, 0, 1000));
        assert_int_equal(search.member_index, 0);
    }
}

static void skipped_nodes_are_left_out_unless_nobody_would_be_left(void **state)
{
    (void)state;
    struct search search = {0};
    assert_true(search_next(&search, PEERS, 0, THIRD, 1000));
    assert_int_equal(search.member_index, 0);
    assert_true(search_next(&search, PEERS, FIRST, FIRST | THIRD, 1000));
    assert_int_equal(search.member_index, 2);
}

static void search_fails_after_three_sweeps_and_a_while(void **state)
{
    (void)state;
    struct search search = {0};
    for (int i = 0; i < 3; i++) {
        assert_false(search_has_failed(&search, UINT64_MAX));
        search.lacking = FIRST | THIRD;
        assert_false(search_next(&search, PEERS, search.lacking, 0, 1000));
        assert_int_equal(search.lacking, 0);
        assert_int_equal(search.asked_ms, 2000); // the pause
    }
    assert_false(search_has_failed(&search, 3999));
    assert_true(search_has_failed(&search, 4000));
}

static void copy_from_any_node_makes_the_search_begin_anew(void **state)
{
    (void)state;
    struct search search = {.lacking = FIRST, .sweeps = 3, .fails_ms = 4000};
    search_succeed(&search);
    assert_int_equal(search.lacking, 0);
    assert_false(search_has_failed(&search, 5000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_nodes_are_asked_in_turn),
        cmocka_unit_test(skipped_nodes_are_left_out_unless_nobody_would_be_left),
        cmocka_unit_test(search_fails_after_three_sweeps_and_a_while),
        cmocka_unit_test(copy_from_any_node_makes_the_search_begin_anew),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
