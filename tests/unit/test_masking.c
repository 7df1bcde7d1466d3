/* Passwords in messages. test_log.c has tokens and secrets. */
#include "base/masking.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void check(const char *message, const char *expected)
{
    char text[256];
    (void)snprintf(text, sizeof text, "%s", message);
    masking_hide_secrets(text, strlen(text));
    assert_string_equal(text, expected != nullptr ? expected : message);
}

static void addresses_lose_their_password(void **state)
{
    (void)state;
    check("\"tcp://root:pw@n1\": no", "\"tcp://root:**@n1\": no");
    check("root:p@w:/@n1:3000 is", "root:*****@n1:3000 is");
    check("a=http://a:1,b=http://root:12@b:2", "a=http://a:1,b=http://root:**@b:2");
    check("http://root:@n1 @ :@ @:1", nullptr);
    check("the key \"user:ann@example.org\": none", nullptr);
    check("http://n1:3000/ann@example.org", nullptr);
}

static void arguments_lose_their_password_even_if_cut_short(void **state)
{
    (void)state;
    char words[][32] = {"consens", "--usr=ann:a \"b", "key:1", "--password=e",
                        "-u",      "bob:long"};
    char *argv[] = {words[0], words[1], words[2], words[3], words[4], words[5]};
    masking_note_arguments(6, argv);
    check("unknown option \"--usr=ann:a \"b\"", "unknown option \"--usr=ann:****\"");
    check("see \"--password=e\"", "see \"--password=*\"");
    check("\"bob:lo...\" is too long", "\"bob:**...\" is too long");
    check("key:1", nullptr);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_lose_their_password),
        cmocka_unit_test(arguments_lose_their_password_even_if_cut_short),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
