/* The changed lines in the preview of `rollback` and `undo`: cli/rollback/diff.c. */
#include "base/text.h"
#include "cli/rollback/diff.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TEN(text) text text text text text text text text text text

static const char *diff_of(struct cs_view current, struct cs_view wanted)
{
    static struct cs_buffer out;
    out.bytes = 0;
    diff_append(&out, current, wanted);
    assert_in_range(out.bytes, 1, 8192);
    buffer_append(&out, "", 1);
    return (const char *)out.data;
}

#define DIFF(current, wanted) diff_of(view_of_text(current), view_of_text(wanted))

static void changes_far_apart_omit_the_lines_between(void **state)
{
    (void)state;
    assert_string_equal(
        DIFF("a\n" TEN(TEN("x\n")) "b\nz\n", "A\nnew\n" TEN(TEN("x\n")) "z\n"),
        "  -1: a\n  +1: A\n  +2: new\n   101: x\n  -102: b\n");
}

static void an_added_block_does_not_shift_similar_ones(void **state)
{
    (void)state;
    assert_string_equal(DIFF("b\n}\nc\n}\n", "a\n}\nb\n}\nc\n}\n"), "  +1: a\n  +2: }\n");
}

static void a_long_line_is_compared_between_commas(void **state)
{
    (void)state;
    assert_string_equal(
        DIFF("[1," TEN(TEN("0,")) "2]", "[10," TEN(TEN("0,")) "3]"),
        "  -1: [1,...\n  +1: [10,...\n   1: ...0,...\n  -1: ...2]\n  +1: ...3]\n");
}

static void a_character_is_never_split(void **state)
{
    (void)state;
    const char *shown = DIFF("a" TEN(TEN("€")) "ä", "a" TEN(TEN("€")) "ö");
    assert_null(strchr(shown, '\\'));
    assert_non_null(strstr(shown, "€ö\n"));
}

static void invisible_differences_are_spelled_out(void **state)
{
    (void)state;
    assert_string_equal(DIFF("a\r\n", "a\n"), "  -1: a\\x0d\n  +1: a\n");
    assert_string_equal(DIFF("a \n", "a\t\n"), "  -1: a\\x20\n  +1: a\\t\n");
    assert_string_equal(DIFF("a", "a\n"), "  -1: a\n  +1: a\n  (adds a final newline)\n");
    assert_string_equal(DIFF(nullptr, "\033[2J\xff\xc2\x9b"),
                        "  +1: \\x1b[2J\\xff\\xc2\\x9b\n");
    assert_string_equal(DIFF("a\n\n", nullptr), "  -1: a\n  -2: \n");
}

static void large_values_show_both_sides_and_say_that_more_differs(void **state)
{
    (void)state;
    static uint8_t values[2][1536 * 1024];
    memset(values[1], 1, sizeof values[1]);
    const char *shown = diff_of(view_of(values[0], sizeof values[0]),
                                view_of(values[1], sizeof values[1]));
    assert_non_null(strstr(shown, "\\x00...\n  (and more such lines)\n  +1: \\x01"));
    assert_non_null(strstr(shown, "  (and more changes; --json has both values)\n"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_far_apart_omit_the_lines_between),
        cmocka_unit_test(an_added_block_does_not_shift_similar_ones),
        cmocka_unit_test(a_long_line_is_compared_between_commas),
        cmocka_unit_test(a_character_is_never_split),
        cmocka_unit_test(invisible_differences_are_spelled_out),
        cmocka_unit_test(large_values_show_both_sides_and_say_that_more_differs),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
