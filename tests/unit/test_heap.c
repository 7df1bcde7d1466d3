/*
 * The tree of numbers, also against a linear search.
 */
#include "engine/service/pending/number_tree.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { MEMBERS = 50, STEPS = 20000 };

static uint64_t draw(uint64_t *seed, uint64_t below)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return (*seed >> 33) % below;
}

static void removing_an_absent_node_changes_nothing(void **state)
{
    (void)state;
    struct number_tree tree = {0};
    struct number_node nodes[2] = {0};
    number_tree_remove(&tree, &nodes[0]);
    assert_null(number_tree_next(tree, NULL));
    number_tree_add(&tree, &nodes[1], 0);
    number_tree_remove(&tree, &nodes[0]);
    assert_ptr_equal(number_tree_next(tree, NULL), &nodes[1]);
}

static void nodes_are_ordered_by_number_and_then_by_arrival(void **state)
{
    (void)state;
    const uint64_t numbers[] = {50, 10, 40, 10, 30};
    const uint32_t sorted[] = {1, 3, 4, 2, 0};
    struct number_tree tree = {0};
    struct number_node nodes[5] = {0};
    struct number_node *at = NULL;
    for (uint32_t i = 0; i < 5; i++) {
        number_tree_add(&tree, &nodes[i], numbers[i]);
    }
    for (uint32_t i = 0; i < 5; i++) {
        at = number_tree_next(tree, at);
        assert_ptr_equal(at, &nodes[sorted[i]]);
    }
    assert_null(number_tree_next(tree, at));
}

static void the_first_node_is_that_of_a_linear_search(void **state)
{
    (void)state;
    struct number_tree tree = {0};
    struct number_node nodes[MEMBERS] = {0};
    uint64_t keys[MEMBERS];
    bool is_in[MEMBERS] = {false};
    uint64_t seed = 1;
    for (int step = 0; step < STEPS; step++) {
        uint32_t member = (uint32_t)draw(&seed, MEMBERS);
        number_tree_remove(&tree, &nodes[member]);
        is_in[member] = !is_in[member];
        if (is_in[member]) {
            keys[member] = draw(&seed, 30);
            number_tree_add(&tree, &nodes[member], keys[member]);
        }
        uint64_t lowest = UINT64_MAX;
        for (uint32_t i = 0; i < MEMBERS; i++) {
            lowest = is_in[i] && keys[i] < lowest ? keys[i] : lowest;
        }
        const struct number_node *first = number_tree_next(tree, NULL);
        assert_int_equal(first != NULL ? first->number : UINT64_MAX, lowest);
        assert_true(first == NULL ||
                    (is_in[first - nodes] && keys[first - nodes] == lowest));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(removing_an_absent_node_changes_nothing),
        cmocka_unit_test(nodes_are_ordered_by_number_and_then_by_arrival),
        cmocka_unit_test(the_first_node_is_that_of_a_linear_search),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
