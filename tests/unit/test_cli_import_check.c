/* The first pass of `consens import`: flaws that only the whole file shows. */
#include "cli/import/import_check.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEY    "{\"key\":\"a\",\"value\":\"1\""
#define FIRST  KEY IMPORT_FIRST_MARK "\n"
#define MIDDLE KEY "}\n"
#define LAST   KEY IMPORT_LAST_MARK "\n"
#define BARE   "{\"key\":\"YQ==\",\"mod_revision\":2}"
#define FULL   "{\"key\":\"YQ==\",\"mod_revision\":2,\"value\":\"MQ==\"}"

static struct error check_text(const char *text, const struct remote *remote)
{
    char copy[256];
    struct error error = {0};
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
    static const struct remote plain;
    static const struct remote lenient = {
        .allows_empty = true,
        .import = {.allows_partial = true, .has_empty_values = true}};
    static const char *const rows[][2] = {
        {FIRST MIDDLE LAST, NULL},
        {MIDDLE LAST, NULL},
        {KEY ",\"export\":\"first\"}", NULL},
        {FIRST MIDDLE, "line 2 of f: the export's last line is missing"},
        {FIRST FIRST LAST, "line 3 of f: the export's last line is missing"},
        {"\n", "line 1 of f: the input is empty"},
        {"[]", NULL},
        {"{\"header\":{},\"count\":0}", NULL},
        {"{\"header\":{},\"count\":3}", "line 1 of f: etcd's export lacks keys"},
        {"{\"more\":true,\"kvs\":[" FULL "]}", "line 1 of f: etcd's export lacks keys"},
        {"{\"kvs\":[" BARE "," FULL "]}", NULL},
        {BARE "\n" BARE, "line 1 of f: no key of this export has a value"},
        {"[" BARE "]\n[" FULL "]", "line 1 of f: no key of this export has a value"},
        {MIDDLE BARE, "line 2 of f: no key of this export has a value"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct error error = check_text(rows[i][0], &plain);
        if (rows[i][1] != NULL) {
            error.text[strlen(rows[i][1])] = 0;
        }
        assert_string_equal(error.text, rows[i][1] != NULL ? rows[i][1] : "");
        error = check_text(rows[i][0], &lenient);
        assert_string_equal(error.text, "");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_incomplete_file_is_refused_unless_an_option_accepts_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
