// The rule for a prefix that deletes, reverts or grants.
#include "protocol/api/prefix.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void each_loose_prefix_needs_its_own_option(void **state)
{
    (void)state;
    static const struct {
        const char *key;
        const char *end;
        const char *needed; // "": no option
    } rows[] = {
        {"app/", "", ""},          {"user:", "", ""},
        {"/app/", "", ""},         {"a", "b", ""},
        {"app", "", "--partial"},  {"app/a", "", "--partial"},
        {"app-", "", "--partial"}, {"", "", "--all"},
        {"/", "", "--all"},        {"/:/", "", "--all"},
        {"", "b", "--all"},        {"/", "b", "--all"},
        {"0", ":", "--all"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct key_range range = {view_of_text(rows[i].key),
                                        view_of_text(rows[i].end)};
        for (int given = 0; given < 4; given++) {
            const struct prefix_options options = {given % 2 == 1, given / 2 == 1};
            const char *refusal = prefix_find_refusal(range, options);
            if (rows[i].needed[0] == '\0' ||
                (strcmp(rows[i].needed, "--all") == 0 ? options.is_all
                                                      : options.is_partial)) {
                assert_null(refusal);
            } else {
                assert_true(refusal != nullptr &&
                            strstr(refusal, rows[i].needed) != nullptr);
            }
        }
    }
}

static void a_pattern_is_refused_with_the_right_spelling(void **state)
{
    (void)state;
    const struct prefix_options both = {.is_partial = true, .is_all = true};
    static const char *const patterns[] = {"web/*", "*", "web/**", "a/*/b/", "user:*"};
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        const char *refusal = prefix_find_grant_refusal(view_of_text(patterns[i]), both);
        assert_true(refusal != nullptr && strstr(refusal, "web/ instead of") != nullptr);
    }
    assert_null(prefix_find_grant_refusal(view_of_text("tls/*.example.org/"), both));
    assert_null(prefix_find_grant_refusal(view_of_text(""), both));

    const struct key_range deleted = {.key = view_of_text("web/*")};
    const char *refusal = prefix_find_refusal(deleted, (struct prefix_options){});
    assert_true(refusal != nullptr && strstr(refusal, "no wildcard") != nullptr);
    assert_null(prefix_find_refusal(deleted, both));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_loose_prefix_needs_its_own_option),
        cmocka_unit_test(a_pattern_is_refused_with_the_right_spelling),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
