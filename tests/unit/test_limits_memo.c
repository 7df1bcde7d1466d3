/* The cache of encoded events: its keys, its bound and its place in the budget (K15). */
#include "base/limits/memo.h"
#include "base/limits/memory.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEY(head, body) (&(struct memo_key){view_of_text(head), view_of_text(body)})

static void only_an_equal_key_finds_a_value(void **state)
{
    (void)state;
    struct memo memo = {};
    memo_add(&memo, KEY("a", "b"), view_of_text("value"));
    assert_true(view_is_text(memo_find(&memo, KEY("a", "b")), "value"));
    assert_null(memo_find(&memo, KEY("a", "d")).data);
    assert_null(memo_find(&memo, KEY("a", "bc")).data);
    for (uint32_t i = 0; i < 16 * MEMO_SLOTS; i++) { // some have the same slot
        struct memo_key other = *KEY("", "b");
        other.head = view_of(&i, sizeof i);
        assert_null(memo_find(&memo, &other).data);
    }
    memo_clear(&memo);
    assert_null(memo_find(&memo, KEY("a", "b")).data);
}

static void it_is_bounded_and_counted(void **state)
{
    (void)state;
    static uint8_t large[MEMO_BYTES / 5];
    struct memo memo = {};
    for (int i = 0; i < 10; i++) {
        memo_add(&memo, KEY("a", ""), view_of(large, sizeof large));
    }
    assert_int_equal(memory_used(MEMORY_TRANSFERS), MEMO_BYTES);
    memo_clear(&memo);
    assert_int_equal(memory_used(MEMORY_TRANSFERS), 0);
}

static void it_stores_nothing_while_memory_is_short(void **state)
{
    (void)state;
    struct memo memo = {};
    uint64_t held_bytes = 0;
    memory_set_budget(MEMORY_BUDGET_MIN_BYTES);
    memory_count(MEMORY_TRANSFERS, &held_bytes, memory_room(MEMORY_TRANSFERS));
    memo_add(&memo, KEY("a", ""), view_of_text("value"));
    assert_int_equal(memory_used(MEMORY_TRANSFERS), held_bytes);
    memory_count(MEMORY_TRANSFERS, &held_bytes, 0);
    memory_set_budget(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_equal_key_finds_a_value),
        cmocka_unit_test(it_is_bounded_and_counted),
        cmocka_unit_test(it_stores_nothing_while_memory_is_short),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
