// The shares of the memory budget.
#include "base/limits/memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MIB ((uint64_t)1024 * 1024)

static int start_with_512_mib(void **state)
{
    (void)state;
    memory_set_budget(512 * MIB);
    for (enum memory_part part = MEMORY_DATA; part < MEMORY_PARTS; part++) {
        memory_set(part, 0);
    }
    return 0;
}

static void the_budget_follows_the_limit_and_the_machine(void **state)
{
    (void)state;
    assert_int_equal(memory_budget_for(600 * MIB, 8000 * MIB), 1000 * MIB);
    assert_int_equal(memory_budget_for(600 * MIB, 0), 1000 * MIB);
    assert_int_equal(memory_budget_for(900 * MIB, 1000 * MIB), 1000 * MIB);
    assert_int_equal(memory_budget_for(8 * MIB, 8000 * MIB), 512 * MIB);
    assert_int_equal(memory_budget_for(8 * MIB, 256 * MIB), 256 * MIB);
    assert_int_equal(memory_budget_for(0, 0), 0);
}

static void watches_and_connections_leave_a_reserve_for_transfers(void **state)
{
    (void)state;
    memory_set(MEMORY_DATA, 512 * MIB - MEMORY_FIXED_BYTES - 100 * MIB);
    assert_int_equal(memory_room(MEMORY_WATCHES), 75 * MIB);
    uint64_t counted = 0;
    memory_count(MEMORY_CONNECTIONS, &counted, 75 * MIB);
    assert_int_equal(memory_room(MEMORY_WATCHES), 0);
    assert_int_equal(memory_room(MEMORY_TRANSFERS), 25 * MIB);
    memory_count(MEMORY_CONNECTIONS, &counted, 0);
    assert_int_equal(memory_room(MEMORY_TRANSFERS), 100 * MIB);
}

static void growing_data_makes_clients_shed_down_to_their_minimum(void **state)
{
    (void)state;
    memory_set(MEMORY_WATCHES, 200 * MIB);
    assert_int_equal(memory_excess(), 0);
    memory_set(MEMORY_DATA, 512 * MIB - MEMORY_FIXED_BYTES - 150 * MIB);
    assert_int_equal(memory_excess(), 50 * MIB);
    memory_set(MEMORY_HISTORY, 400 * MIB);
    assert_int_equal(memory_excess(), 200 * MIB - MEMORY_CLIENTS_MIN_BYTES);
}

static void without_a_budget_nothing_is_refused(void **state)
{
    (void)state;
    memory_set_budget(0);
    memory_set(MEMORY_WATCHES, 100000 * MIB);
    assert_true(memory_room(MEMORY_CONNECTIONS) > 100000 * MIB);
    assert_int_equal(memory_excess(), 0);
}

static void fixed_limits_shrink_with_a_small_budget(void **state)
{
    (void)state;
    const uint64_t budgets_mib[] = {256, 512, 1024, 2048, 100000, 0};
    const uint64_t limits[] = {100, 100, 200, 400, 400, 400};
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        memory_set_budget(budgets_mib[i] * MIB);
        assert_int_equal(memory_scale(400), limits[i]);
    }
}

#define TEST(name) cmocka_unit_test_setup(name, start_with_512_mib)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_budget_follows_the_limit_and_the_machine),
        TEST(watches_and_connections_leave_a_reserve_for_transfers),
        TEST(growing_data_makes_clients_shed_down_to_their_minimum),
        TEST(fixed_limits_shrink_with_a_small_budget),
        TEST(without_a_budget_nothing_is_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
