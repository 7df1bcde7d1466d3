/* Wrapping, tables and units. tests/system/commands/terminal.sh has the commands and color. */
#include "base/text.h"
#include "cli/admin/member_rows.h"
#include "cli/terminal/table.h"
#include "cli/terminal/terminal.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void assert_wraps(size_t columns, const char *text, const char *expected)
{
    char copy[256];
    (void)snprintf(copy, sizeof copy, "%s", text);
    terminal_wrap(copy, columns);
    assert_string_equal(copy, expected);
}

static void a_line_takes_as_many_words_as_fit(void **state)
{
    (void)state;
    assert_wraps(7, "one two three", "one two\nthree");
    assert_wraps(6, "one two", "one\ntwo");
    assert_wraps(7, "one\ntwo six ten", "one\ntwo six\nten");
    assert_wraps(3, "a overlong b", "a\noverlong\nb");
    assert_wraps(3, "", "");
}

static void a_command_stays_on_one_line(void **state)
{
    (void)state;
    assert_wraps(9, "run `consens member ls`, then", "run\n`consens member ls`,\nthen");
    assert_wraps(9, "or (\"consens ls 'a b'\")", "or\n(\"consens ls 'a b'\")");
    assert_wraps(9, "to undo it:\n  consens undo 7", "to undo\nit:\n  consens undo 7");
    assert_wraps(9, "run consens recover FILE --node n1 on it",
                 "run\nconsens recover FILE --node n1\non it");
    assert_wraps(9, "use etcdctl member add. NTP too",
                 "use\netcdctl member add.\nNTP too");
    assert_wraps(9, "consens put: --ttl is bad", "consens put:\n--ttl is\nbad");
    assert_wraps(9, "n1's log and n2's", "n1's log\nand n2's");
    assert_wraps(9, "a \"stray quote\nends\" here", "a \"stray\nquote\nends\"\nhere");
}

static void width_counts_columns_and_not_bytes(void **state)
{
    (void)state;
    assert_wraps(9, "grün grün grün", "grün grün\ngrün");
    assert_int_equal(terminal_width(view_of_text("\033[31mmümm\033[0m")), 4);
    assert_int_equal(terminal_fit(view_of_text("üüü"), 2).bytes, 4);
}

static void wrapping_splits_no_word_or_command_and_loses_nothing(void **state)
{
    (void)state;
    static const char *const PARTS[] = {
        "a",
        "node's",
        "größer",
        "unreachable.",
        "`consens member rm n3`,",
        "'a b'",
        "(\"consens ls --endpoints http://127.0.0.1:3000\")",
        "`say \"x y\" z`"};
    enum { COUNT = 40 };
    for (uint64_t round = 0, seed = 1; round < 2000; round++) {
        const size_t columns = 1 + draw(&seed) % 100;
        const char *parts[COUNT];
        struct cs_buffer text = {};
        for (size_t i = 0; i < COUNT; i++) {
            parts[i] = PARTS[draw(&seed) % (sizeof PARTS / sizeof *PARTS)];
            text_format(&text, "%s%s", i > 0 ? " " : "", parts[i]);
        }
        buffer_append(&text, "", 1);
        char *at = (char *)text.data;
        terminal_wrap(at, columns);
        for (size_t i = 0, used = 0; i < COUNT; i++) {
            const size_t width = terminal_width(view_of_text(parts[i]));
            if (i > 0) {
                assert_int_equal(*at, used + 1 + width <= columns ? ' ' : '\n');
                used = *at++ == ' ' ? used + 1 : 0;
            }
            assert_true(text_begins(at, parts[i]));
            at += strlen(parts[i]);
            used += width;
        }
        assert_int_equal(*at, '\0');
        buffer_fini(&text);
    }
}

static void assert_text(struct cs_buffer *text, const char *expected)
{
    buffer_append(text, "", 1);
    assert_string_equal((const char *)text->data, expected);
    buffer_fini(text);
}

static void assert_page(struct table *table, const char *rows, const char *expected)
{
    struct cs_buffer out = {};
    text_append(&table->rows, rows);
    table_flush(table, &out);
    assert_text(&out, expected);
}

static void a_table_aligns_its_pages_under_one_heading(void **state)
{
    (void)state;
    struct table table = {.heading = "KEY\t>SIZE\tNOTE", .columns = 30};
    assert_page(&table, "grüne\t7\tx\nb\t12\t\n",
                "KEY    SIZE  NOTE\n"
                "grüne     7  x\n"
                "b        12\n");
    assert_page(&table, "nearly-as-wide-as-the-screen\t1\ty\nc\t2\tz\n",
                "nearly-as-wide-as-the-screen     1  y\n"
                "c         2  z\n");
    assert_page(&(struct table){.heading = "KEY\tSIZE", .columns = 60},
                "wider-than-half-of-the-screen-but-ok\t1\n",
                "KEY                                   SIZE\n"
                "wider-than-half-of-the-screen-but-ok  1\n");
}

static void a_narrow_table_omits_idle_columns_first(void **state)
{
    (void)state;
    static const char *const PAGES[] = {"A\n1\n", "A  C\n1  3\n", "A  C  D\n1  3  4\n",
                                        "A  B  C  D\n1  0  3  4\n"};
    for (size_t i = 0; i < 4; i++) {
        assert_page(&(struct table){.heading = "A\t?B\t?C\t?D", .columns = 3 * i + 3},
                    "1\t0\t3\t4\n", PAGES[i]);
    }
}

static void only_a_marked_column_is_cut(void **state)
{
    (void)state;
    assert_page(&(struct table){.heading = "K\t~V", .columns = 16},
                "a\tüüüüüüüüüüüüüü\nb\tüüüüüüüüüüüüü\n",
                "K  V\na  üüüüüüüüüü...\nb  üüüüüüüüüüüüü\n");
    assert_page(&(struct table){.heading = "K\tV", .columns = 16}, "a\tüüüüüüüüüüüüüü\n",
                "K  V\na  üüüüüüüüüüüüüü\n");
}

static void members_have_the_words_of_users_with_any_release(void **state)
{
    (void)state;
    struct cs_buffer out = {};
    json_t *members = member_rows_read(view_of_text(
        "{\"members\":["
        "{\"name\":\"a\",\"role\":\"leader\",\"behind\":0,\"url\":\"http://a\","
        "\"report\":{\"serves\":false,\"release\":\"1.0\"}},"
        "{\"name\":\"b\",\"role\":\"guest\",\"client\":\"tcp://b\"},"
        "{\"name\":\"c\",\"role\":\"follower\",\"membership\":\"learner\",\"behind\":12},"
        "{\"name\":\"d\",\"role\":\"unheard\",\"membership\":\"replica\","
        "\"unheard_ms\":185000},"
        "{\"name\":\"e\",\"role\":\"gated\",\"behind\":0},"
        "{\"name\":\"f\",\"role\":\"abstaining\"},{\"name\":\"g\\t\",\"role\":null}]}"));
    member_rows_add_overview(members, 80, &out);
    assert_text(&out,
                "NAME  ROLE     STATE         LAG       SILENT FOR  URL       RELEASE\n"
                "a     leader   cannot serve  -         -           http://a  1.0\n"
                "b     learner  up            -         -           tcp://b   -\n"
                "c     learner  up            12 slots  -           -         -\n"
                "d     replica  unreachable   -         3 min       -         -\n"
                "e     voter    starting      none      -           -         -\n"
                "f     voter    not voting    -         -           -         -\n"
                "g\\t   voter    unknown       -         -           -         -\n");
    json_decref(members);
}

static void sizes_and_ages_have_units(void **state)
{
    (void)state;
    assert_string_equal(terminal_bytes(0).text, "0 B");
    assert_string_equal(terminal_bytes(1023).text, "1023 B");
    assert_string_equal(terminal_bytes(1258291).text, "1.2 MiB");
    assert_string_equal(terminal_bytes(10239).text, "10 KiB");
    assert_string_equal(terminal_bytes((1 << 20) - 1).text, "1.0 MiB");
    assert_string_equal(terminal_bytes(UINT64_MAX).text, "16 EiB");
    assert_string_equal(terminal_duration(0).text, "0 s");
    assert_string_equal(terminal_duration(1999).text, "1 s");
    assert_string_equal(terminal_duration(119999).text, "119 s");
    assert_string_equal(terminal_duration(120000).text, "2 min");
    assert_string_equal(terminal_duration(UINT64_C(47) * 3600000).text, "47 h");
    assert_string_equal(terminal_duration(UINT64_C(400) * 86400000).text, "400 d");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_takes_as_many_words_as_fit),
        cmocka_unit_test(a_command_stays_on_one_line),
        cmocka_unit_test(width_counts_columns_and_not_bytes),
        cmocka_unit_test(wrapping_splits_no_word_or_command_and_loses_nothing),
        cmocka_unit_test(a_table_aligns_its_pages_under_one_heading),
        cmocka_unit_test(a_narrow_table_omits_idle_columns_first),
        cmocka_unit_test(only_a_marked_column_is_cut),
        cmocka_unit_test(members_have_the_words_of_users_with_any_release),
        cmocka_unit_test(sizes_and_ages_have_units),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
