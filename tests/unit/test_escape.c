#include "base/escape.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct {
    const char *text;
    const char *line;
    const char *lines;
    const char *masked;
} ROWS[] = {
    {"", "", "", ""},
    {"\xc3\x9b \xc2\xa0\xe2\x82\xac\xf0\x9f\x98\x80", nullptr, nullptr, nullptr},
    {"a\\b", "a\\\\b", nullptr, nullptr},
    {"a\tb\r\n", "a\\tb\\x0d\\n", nullptr, "a?b??"},
    {"\r\x1b[m\x7f", "\\x0d\\x1b[m\\x7f", "\\x0d\\x1b[m\\x7f", "??[m?"},
    {"\xc2\x9bm", "\\xc2\\x9bm", "\\xc2\\x9bm", "??m"},
    {"\x9bm\xe2\x82", "\\x9bm\\xe2\\x82", "\\x9bm\\xe2\\x82", "?m??"},
    {"\xe2\x80\xa8z", "\\xe2\\x80\\xa8z", "\\xe2\\x80\\xa8z", "???z"},
};

/* `wanted` NULL: the text is unchanged. */
static void assert_shown(struct cs_buffer *out, const char *text, const char *wanted)
{
    buffer_append(out, "", 1);
    assert_string_equal((const char *)out->data, wanted != nullptr ? wanted : text);
    buffer_fini(out);
}

static void only_text_reaches_the_terminal(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof *ROWS; i++) {
        struct cs_view text = view_of_text(ROWS[i].text);
        struct cs_buffer out = {};
        escape_append(&out, text);
        assert_shown(&out, ROWS[i].text, ROWS[i].line);
        escape_append_lines(&out, text);
        assert_shown(&out, ROWS[i].text, ROWS[i].lines);
        buffer_append(&out, text.data, text.bytes);
        escape_mask(out.data, out.bytes);
        assert_shown(&out, ROWS[i].text, ROWS[i].masked);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_text_reaches_the_terminal),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
