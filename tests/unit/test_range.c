#include "protocol/api/range.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const uint8_t LETTERS[] = {0, 1, 2, 0xfe, 0xff};
enum {
    LETTER_COUNT = sizeof LETTERS,
    SHORT_WORDS = 156,
    WORDS = 781
}; // up to 3, and 4 letters

/* Words in the order of their length; number 0 is the empty one. */
static struct cs_view word_of(uint32_t number, uint8_t out[4])
{
    size_t bytes = 0;
    for (; number > 0; number = (number - 1) / LETTER_COUNT) {
        out[bytes++] = LETTERS[(number - 1) % LETTER_COUNT];
    }
    return view_of(out, bytes);
}

static struct key_range range_of(const char *key, const char *end)
{
    return (struct key_range){view_of_text(key), view_of_text(end)};
}

static void a_range_has_its_key_but_not_its_end(void **state)
{
    (void)state;
    const struct key_range endless = {view_of_text("b"), view_of("", 1)};
    assert_true(range_has(range_of("b", "d"), view_of_text("b")));
    assert_true(range_has(range_of("b", "d"), view_of_text("cz")));
    assert_false(range_has(range_of("b", "d"), view_of_text("d")));
    assert_false(range_has(range_of("b", "d"), view_of_text("a")));
    assert_true(range_has(range_of("b", ""), view_of_text("bz")));
    assert_false(range_has(range_of("b", ""), view_of_text("c")));
    assert_true(range_has(endless, view_of_text("z")));
    assert_false(range_has(endless, view_of_text("a")));
}

static void the_range_of_a_prefix_has_that_prefix(void **state)
{
    (void)state;
    assert_true(view_is_text(range_common_prefix(range_of("a/", "a0")), "a/"));
    assert_true(view_is_text(range_common_prefix(range_of("a/b", "a0")), "a/"));
    assert_true(view_is_text(range_common_prefix(range_of("a/", "a0b")), "a"));
    assert_true(view_is_text(range_common_prefix(range_of("a\xff", "b")), "a\xff"));
    assert_true(view_is_text(range_common_prefix(range_of("a/", "")), "a/"));
}

static void every_key_of_a_range_has_its_common_prefix(void **state)
{
    (void)state;
    uint8_t bytes[3][4];
    for (uint32_t pair = 0; pair < SHORT_WORDS * SHORT_WORDS; pair++) {
        const struct key_range range = {word_of(pair / SHORT_WORDS, bytes[0]),
                                        word_of(pair % SHORT_WORDS, bytes[1])};
        struct cs_view prefix = range_common_prefix(range);
        for (uint32_t number = 1 + pair % 7; number < WORDS; number += 7) {
            struct cs_view key = word_of(number, bytes[2]);
            assert_true(!range_has(range, key) || view_begins_with(key, prefix));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_range_has_its_key_but_not_its_end),
        cmocka_unit_test(the_range_of_a_prefix_has_that_prefix),
        cmocka_unit_test(every_key_of_a_range_has_its_common_prefix),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
