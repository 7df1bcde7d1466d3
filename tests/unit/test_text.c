#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static bool is(struct cs_view text, const char *word)
{
    return view_is_text(text, word);
}

static void words_compare_with_and_without_case(void **state)
{
    (void)state;
    assert_true(view_is_text(view_of_text("GET"), "GET"));
    assert_false(view_is_text(view_of_text("get"), "GET"));
    assert_false(view_is_text(view_of_text("GETS"), "GET"));
    assert_true(text_equals_any_case(view_of_text("eXpEcT"), "Expect"));
    assert_false(text_equals_any_case(view_of_text("Expects"), "Expect"));
    assert_false(text_equals_any_case(view_of_text("Expec"), "Expect"));
    assert_true(text_starts_any_case(view_of_text("consens-x"), "Consens-"));
    assert_false(text_starts_any_case(view_of_text("consens"), "Consens-"));
    // '[' and '{' differ by the bit that makes letters small.
    assert_false(text_equals_any_case(view_of_text("["), "{"));
}

static void white_space_is_trimmed_at_both_ends(void **state)
{
    (void)state;
    assert_true(is(text_trim(view_of_text(" \t a b\t ")), "a b"));
    assert_int_equal(text_trim(view_of_text(" \t ")).bytes, 0);
    assert_int_equal(text_trim(view_of_text("")).bytes, 0);
}

static void parts_are_taken_in_turn(void **state)
{
    (void)state;
    struct cs_view rest = view_of_text("a,,b");
    struct cs_view part = {};
    assert_true(text_take_part(&rest, ',', &part) && is(part, "a"));
    assert_true(text_take_part(&rest, ',', &part));
    assert_int_equal(part.bytes, 0);
    assert_true(text_take_part(&rest, ',', &part) && is(part, "b"));
    assert_false(text_take_part(&rest, ',', &part));
}

static void numbers_are_digits_and_fit(void **state)
{
    (void)state;
    uint64_t value = 0;
    assert_true(text_parse_u64(view_of_text("0"), &value));
    assert_int_equal(value, 0);
    assert_true(text_parse_u64(view_of_text("18446744073709551615"), &value));
    assert_true(value == UINT64_MAX);
    static const char *const bad[] = {"",
                                      "18446744073709551616",
                                      "99999999999999999999",
                                      "-1",
                                      "+1",
                                      " 1",
                                      "1 ",
                                      "1x",
                                      "0x1",
                                      "1.0"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_false(text_parse_u64(view_of_text(bad[i]), &value));
    }
}

static void escapes_become_any_byte(void **state)
{
    (void)state;
    uint8_t out[8];
    size_t bytes = 0;
    assert_true(
        text_decode_percent(view_of_text("a%2fb%2F%00%fF+"), out, sizeof(out), &bytes));
    assert_int_equal(bytes, 7);
    assert_memory_equal(out, "a/b/\0\xff+", 7);
    assert_true(text_decode_percent(view_of_text(""), out, sizeof(out), &bytes));
    assert_int_equal(bytes, 0);
    static const char *const bad[] = {"%", "%2", "%2g", "%g2", "a%", "%%41", "% 1"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        assert_false(text_decode_percent(view_of_text(bad[i]), out, sizeof(out), &bytes));
    }
}

static void decoding_counts_past_its_room_but_does_not_write(void **state)
{
    (void)state;
    uint8_t out[4] = {0, 0, 0, 0x5a};
    size_t bytes = 0;
    assert_true(text_decode_percent(view_of_text("ab%63de"), out, 3, &bytes));
    assert_int_equal(bytes, 5);
    assert_memory_equal(out, "abc\x5a", 4);
}

static void numbers_are_written(void **state)
{
    (void)state;
    struct cs_buffer out = {};
    text_append_u64(&out, 0);
    text_append(&out, " ");
    text_append_u64(&out, UINT64_MAX);
    assert_true(is(view_of_buffer(&out), "0 18446744073709551615"));
    buffer_fini(&out);
}

static void what_is_shown_is_short_and_printable(void **state)
{
    (void)state;
    char shown[TEXT_SHOWN_BYTES];
    text_show(view_of("a\r\n\0\x80z", 6), shown);
    assert_string_equal(shown, "a????z");
    text_show(view_of_text("1234567890123456789012345678901234567890"), shown);
    assert_string_equal(shown, "1234567890123456789012345678901234567890");
    text_show(view_of_text("12345678901234567890123456789012345678901"), shown);
    assert_string_equal(shown, "1234567890123456789012345678901234567890...");
    text_show(view_of_text(nullptr), shown);
    assert_string_equal(shown, "");
}

static void only_a_whole_prefix_is_taken(void **state)
{
    (void)state;
    struct cs_view url = view_of_text("HTTPS://host");
    assert_false(text_take_prefix(&url, "http://"));
    assert_true(text_take_prefix(&url, "https://"));
    assert_false(text_take_prefix(&url, "hosts"));
    assert_true(is(url, "host"));
}

static void graphic_text_has_no_space_control_or_excluded_byte(void **state)
{
    (void)state;
    assert_true(text_is_graphic(view_of_text("!a~"), ","));
    assert_false(text_is_graphic(view_of_text("a,"), ","));
    assert_false(text_is_graphic(view_of_text("a "), ""));
    assert_false(text_is_graphic(view_of_text("a\x7f"), ""));
}

static void the_end_of_a_prefix_carries_over_its_highest_bytes(void **state)
{
    (void)state;
    uint8_t key[] = {'a', '/', 0xff, 0xff};
    assert_true(is(view_of(key, text_end_prefix(key, sizeof key)), "a0"));
    assert_true(is(view_of(key, text_end_prefix(key, 2)), "a1"));
    assert_int_equal(text_end_prefix(key, 0), 0);
    assert_int_equal(text_end_prefix((uint8_t[]){0xff, 0xff}, 2), 0);
}

static void formatted_text_is_appended_whole_and_without_a_nul(void **state)
{
    (void)state;
    struct cs_buffer out = {};
    text_format(&out, "%s", "");
    text_format(&out, "n%d", 12);
    assert_true(is(view_of_buffer(&out), "n12"));
    text_format(&out, "%*s", 100000, "x");
    assert_int_equal(out.bytes, 100003);
    assert_true(is(view_of(out.data + 100001, 2), " x"));
    buffer_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(words_compare_with_and_without_case),
        cmocka_unit_test(white_space_is_trimmed_at_both_ends),
        cmocka_unit_test(parts_are_taken_in_turn),
        cmocka_unit_test(numbers_are_digits_and_fit),
        cmocka_unit_test(escapes_become_any_byte),
        cmocka_unit_test(decoding_counts_past_its_room_but_does_not_write),
        cmocka_unit_test(numbers_are_written),
        cmocka_unit_test(the_end_of_a_prefix_carries_over_its_highest_bytes),
        cmocka_unit_test(formatted_text_is_appended_whole_and_without_a_nul),
        cmocka_unit_test(what_is_shown_is_short_and_printable),
        cmocka_unit_test(only_a_whole_prefix_is_taken),
        cmocka_unit_test(graphic_text_has_no_space_control_or_excluded_byte),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
