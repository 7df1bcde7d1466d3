/* The first pass of `consens import`: flaws that only the whole file shows. */
#include "cli/import/import_check.h"

#include "base/text.h"
#include "unit/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEY         "{\"key\":\"a\",\"value\":\"1\""
#define FIRST       KEY IMPORT_FIRST_MARK "\n"
#define MIDDLE      KEY "}\n"
#define LAST(count) KEY IMPORT_MARK #count IMPORT_COUNT_END "\n"
#define OLD(word)   KEY IMPORT_MARK #word "\"}\n"
#define BARE        "{\"key\":\"YQ==\",\"mod_revision\":2}"
#define FULL        "{\"key\":\"YQ==\",\"mod_revision\":2,\"value\":\"MQ==\"}"

static const struct import_options NO_OPTIONS = {};
static const struct import_options ALL_LOSSES = {.allows_partial = true,
                                                 .has_empty_values = true};

static struct error check_text(const char *text, const struct remote *remote)
{
    char copy[4096];
    struct error error = {};
    (void)snprintf(copy, sizeof copy, "%s", text);
    struct input input = {.name = "f", .file = fmemopen(copy, strlen(text), "r")};
    struct import_check check;
    import_check_init(&check, remote, &input);
    int code = CLI_CONTINUE;
    while (code == CLI_CONTINUE) {
        code = import_check_next(&check, &error);
    }
    assert_int_equal(code, error.text[0] == '\0' ? CLI_OK : CLI_USAGE);
    import_check_fini(&check);
    input_close(&input);
    return error;
}

static void an_incomplete_file_is_refused_unless_an_option_accepts_it(void **state)
{
    (void)state;
    static const struct remote plain = {.own = &NO_OPTIONS};
    static const struct remote lenient = {.allows_empty = true, .own = &ALL_LOSSES};
    static const char *const rows[][2] = {
        {MIDDLE FIRST MIDDLE LAST(3) MIDDLE LAST(2) FIRST, nullptr},
        {MIDDLE LAST(3), "line 2 of f: the export's first line is missing"},
        {FIRST LAST(3), "line 2 of f: the export has 2 keys, but its last line says 3"},
        {OLD(first) MIDDLE OLD(last), nullptr},
        {OLD(first) MIDDLE, "line 2 of f: the export's last line is missing"},
        {MIDDLE OLD(last), "line 2 of f: the export's first line is missing"},
        {"{\"key\":\"a\",\"value\":\"2 keys\"}", nullptr},
        {KEY ",\"export\":\"first\"}", nullptr},
        {FIRST MIDDLE, "line 2 of f: the export's last line is missing"},
        {FIRST FIRST LAST(2), "line 3 of f: the export's last line is missing"},
        {"\n", "line 1 of f: the input is empty"},
        {"[]", nullptr},
        {"{\"header\":{},\"count\":0}", nullptr},
        {"{\"header\":{},\"count\":3}", "line 1 of f: etcd's export lacks keys"},
        {"{\"more\":true,\"kvs\":[" FULL "]}", "line 1 of f: etcd's export lacks keys"},
        {"{\"kvs\":[" BARE "," FULL "]}", nullptr},
        {BARE "\n" BARE, "line 1 of f: no key of this export has a value"},
        {"[" BARE "]\n[" FULL "]", "line 1 of f: no key of this export has a value"},
        {MIDDLE BARE, "line 2 of f: no key of this export has a value"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct error error = check_text(rows[i][0], &plain);
        if (rows[i][1] != nullptr) {
            error.text[strlen(rows[i][1])] = 0;
        }
        assert_string_equal(error.text, rows[i][1] != nullptr ? rows[i][1] : "");
        error = check_text(rows[i][0], &lenient);
        assert_string_equal(error.text, "");
    }
}

/* Returns true if it has left out some lines. What has lost both marks is no export any more. */
static bool draw_export(uint64_t *seed, struct cs_buffer *out, bool loses_lines)
{
    const uint32_t count = 2 + draw_below(seed, 9);
    const uint32_t both_ends = 1U | 1U << (count - 1);
    uint32_t lost = 0;
    while (loses_lines && (lost == 0 || (lost & both_ends) == both_ends)) {
        lost = draw_below(seed, 1U << count);
        lost &= draw_below(seed, 1U << count);
    }
    for (uint32_t i = 0; i < count; i++) {
        if ((lost >> i & 1) == 0 && i + 1 < count) {
            text_append(out, i == 0 ? FIRST : MIDDLE);
        } else if ((lost >> i & 1) == 0) {
            text_format(out, KEY IMPORT_MARK "%u" IMPORT_COUNT_END "\n", count);
        }
    }
    return lost != 0;
}

static void an_export_that_has_lost_any_lines_is_refused_among_others(void **state)
{
    (void)state;
    static const struct remote plain = {.own = &NO_OPTIONS};
    for (uint64_t round = 0, seed = 1; round < 3000; round++) {
        struct cs_buffer text = {};
        const uint32_t count = 1 + draw_below(&seed, 3);
        const uint32_t cut = draw_below(&seed, count + 1);
        bool is_cut = false;
        for (uint32_t i = 0; i < count; i++) {
            text_append(&text, draw_below(&seed, 4) == 0 ? MIDDLE : "");
            is_cut |= draw_export(&seed, &text, i == cut);
        }
        buffer_append(&text, "", 1);
        const struct error error = check_text((const char *)text.data, &plain);
        assert_int_equal(strstr(error.text, "--allow-partial") != nullptr, is_cut);
        assert_int_equal(error.text[0] != 0, is_cut);
        buffer_fini(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_incomplete_file_is_refused_unless_an_option_accepts_it),
        cmocka_unit_test(an_export_that_has_lost_any_lines_is_refused_among_others),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
