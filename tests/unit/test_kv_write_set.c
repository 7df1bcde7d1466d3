/* The writes of a branch (J1), against a comparison of every key with every operation. */
#include "engine/kv/txn/write_set.h"

#include "engine/kv/txn/operations.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ROUNDS = 20000, STEPS_MAX = 5, NAMED_KEYS = 8 };

// Operations name the even ones, so a key lies between any two of them.
static const char *const KEYS[2 * NAMED_KEYS] = {"a",  "a0", "aa", "aa0", "aaa", "aaa0",
                                                 "ab", "az", "b",  "b0",  "ba",  "ba0",
                                                 "bb", "bz", "c",  "z"};

static struct cs_view draw_key(uint64_t *seed)
{
    return view_of_text(KEYS[(size_t)2 * draw_below(seed, NAMED_KEYS)]);
}

static struct operation draw_step(uint64_t *seed)
{
    static const uint32_t NUMBERS[] = {OP_PUT,   OP_TOUCH, OP_DELETE, OP_LIST,
                                       OP_CLEAR, OP_CLEAR, OP_CLEAR,  OP_CLEAR};
    struct operation step = {.number = NUMBERS[draw_below(seed, 8)]};
    step.key = draw_key(seed);
    uint32_t kind = draw_below(seed, 8);
    if (step.number == OP_CLEAR && kind > 2) {
        step.end = kind == 3 ? view_of("", 1) : draw_key(seed);
    }
    return step;
}

static bool writes(const struct operation *step, struct cs_view key)
{
    return step->number == OP_CLEAR
               ? range_has(operation_range(step), key)
               : step->number != OP_LIST && view_compare(step->key, key) == 0;
}

static bool
is_written_twice(const struct operation *steps, uint32_t count, uint32_t level)
{
    for (size_t k = 0; k < sizeof KEYS / sizeof *KEYS; k++) {
        uint32_t all = 0;
        uint32_t removals = 0;
        for (uint32_t i = 0; i < count; i++) {
            bool is_hit = writes(&steps[i], view_of_text(KEYS[k]));
            all += is_hit ? 1 : 0;
            removals += is_hit && operation_is_removal(&steps[i]) ? 1 : 0;
        }
        if (all > 1 && (removals < all || level < LEVEL_RANGES)) {
            return true;
        }
    }
    return false;
}

static void check_keys(const struct write_set *written,
                       const struct operation *steps,
                       uint32_t count,
                       uint32_t before)
{
    uint32_t cursor = 0;
    for (size_t k = 0; k < sizeof KEYS / sizeof *KEYS; k++) {
        const struct cs_view key = view_of_text(KEYS[k]);
        bool is_written = false;
        bool is_changed_before = false;
        for (uint32_t i = 0; i < count; i++) {
            is_written = is_written || writes(&steps[i], key);
            is_changed_before =
                is_changed_before ||
                (i < before && writes(&steps[i], key) && steps[i].number != OP_TOUCH);
        }
        const struct operation *found = write_set_find(written, key);
        assert_int_equal(found != nullptr && writes(found, key), is_written);
        assert_int_equal(found != nullptr, is_written);
        assert_int_equal(write_set_is_before(written, &steps[before], key, &cursor),
                         is_changed_before);
    }
}

static void only_deletions_may_overlap_and_each_key_finds_its_write(void **state)
{
    (void)state;
    static struct write_set written;
    uint64_t seed = 1;
    uint32_t overlaps = 0;
    for (int round = 0; round < ROUNDS; round++) {
        struct operation steps[STEPS_MAX];
        uint32_t count = 1 + draw_below(&seed, STEPS_MAX);
        for (uint32_t i = 0; i < count; i++) {
            steps[i] = draw_step(&seed);
        }
        uint32_t read = draw_below(&seed, count);
        steps[read].number = OP_LIST;
        bool was_refused = write_set_init(&written, steps, count, LEVEL_USERS).cause != 0;
        assert_int_equal(was_refused, is_written_twice(steps, count, LEVEL_USERS));
        bool is_refused = write_set_init(&written, steps, count, LEVEL_RANGES).cause != 0;
        assert_int_equal(is_refused, is_written_twice(steps, count, LEVEL_RANGES));
        if (!is_refused) {
            check_keys(&written, steps, count, read);
            overlaps += was_refused ? 1 : 0;
        }
    }
    assert_true(overlaps > ROUNDS / 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_deletions_may_overlap_and_each_key_finds_its_write),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
