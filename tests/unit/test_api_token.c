#include "protocol/api/token.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define FIRST  "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define SECOND "FF0102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F"

static struct token token;
static struct error error;

static bool parse(const char *text)
{
    return token_parse(view_of_text(text), &token, &error);
}

static void a_token_is_read_in_any_case_and_with_white_space(void **state)
{
    (void)state;
    char text[TOKEN_TEXT_BYTES];
    assert_true(parse(" cs1_" SECOND "_" FIRST "\r\n"));
    assert_int_equal(token.secret[0], 0xff);
    assert_int_equal(token.server_key[31], 0x1f);
    assert_true(parse("cs1_" FIRST "_" FIRST));
    token_format(&token, text);
    assert_string_equal(text, "cs1_" FIRST "_" FIRST);
}

static void a_malformed_token_is_described_but_not_quoted(void **state)
{
    (void)state;
    assert_false(parse("\n"));
    assert_string_equal(error.text, "the token is empty");
    assert_false(parse(FIRST));
    assert_string_equal(error.text, "the token does not begin with cs1_");
    assert_false(parse("cs1_" FIRST));
    assert_string_equal(error.text, "the token has 68 characters instead of 133");
    for (size_t at = 4; at < TOKEN_TEXT_BYTES - 1; at++) {
        char text[] = "cs1_" FIRST "_" FIRST;
        text[at] = 'g';
        assert_false(parse(text));
        assert_non_null(strstr(error.text, "unexpected character"));
    }
}

static void server_keys_are_found_between_certificates(void **state)
{
    (void)state;
#define LINE SERVER_KEY_LABEL FIRST "\n"
    struct server_keys found = server_keys_find(
        view_of_text(LINE "-----BEGIN CERTIFICATE-----\n" SERVER_KEY_LABEL
                          "00\n" SERVER_KEY_LABEL SECOND "\r\n"));
    assert_int_equal(found.count, 2);
    assert_int_equal(found.keys[0][1], 1);
    assert_int_equal(found.keys[1][0], 0xff);
    assert_int_equal(server_keys_find(view_of_text(LINE LINE LINE LINE LINE)).count,
                     SERVER_KEYS_MAX);
    assert_int_equal(server_keys_find(view_of_text("")).count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_is_read_in_any_case_and_with_white_space),
        cmocka_unit_test(a_malformed_token_is_described_but_not_quoted),
        cmocka_unit_test(server_keys_are_found_between_certificates),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
