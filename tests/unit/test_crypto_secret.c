#include "net/crypto/secret.h"

#include "base/hex.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/support/scratch.h"

#define FIRST  "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define SECOND "FF0102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F"

static struct secrets secrets;
static struct error error;

static bool parse(const char *text)
{
    return secrets_parse("secret", view_of_text(text), &secrets, &error);
}

static void assert_key(const uint8_t key[CURVE_KEY_BYTES], const char *expected)
{
    char digits[2 * CURVE_KEY_BYTES + 1];
    hex_encode(view_of(key, CURVE_KEY_BYTES), digits);
    assert_string_equal(digits, expected);
}

// Independent Python code computed these values. Clusters and tokens depend on them.
static void derived_keys_never_change(void **state)
{
    (void)state;
    assert_true(parse(FIRST));
    const struct secret *secret = &secrets.lines[0];
    struct curve_pair node = secret_node_pair(secret, "n1");
    struct curve_pair common = secret_common_pair(secret);
    struct token root = secret_root_token(secret);
    struct token_digests digests = token_digests_of(&root);
    char fingerprint[SECRET_FINGERPRINT_BYTES];
    secret_fingerprint(secret, fingerprint);
    assert_key(node.public_key,
               "eb278348d02eef5046e95fa3dfb587091e272a9fe90e12ac85cd6e882dde444a");
    assert_key(common.public_key,
               "fb960cfcc67b990f0e738b67868eaf6a096f2dc59d139d56c207a0b700a67477");
    assert_key(root.server_key,
               "48dfd8c0077f103a5b61e54a6d6e01fe5b4205754856126a433baf433756696b");
    assert_key(root.secret,
               "f46e1f2cec8fa68460be4335bbb745ba9f52b7aed6811e812d530e24eb95dff3");
    assert_key(digests.hash,
               "e3fa6a520dec1094d90a388385974ce6f0f11bac49e89f382fcceafb3b40e8e8");
    assert_key(digests.key,
               "fa3fa18b7dc9232c7923e22777aa05e226ddd67ade9655d90202020248187274");
    assert_string_equal(fingerprint, "7d0567678c8d");
}

static void generated_secrets_and_tokens_differ(void **state)
{
    (void)state;
    struct secret first = secret_generate();
    struct secret second = secret_generate();
    assert_memory_not_equal(&first, &second, sizeof first);
    struct token one = token_generate(first.bytes);
    struct token other = token_generate(first.bytes);
    assert_memory_not_equal(one.secret, other.secret, sizeof one.secret);
    assert_memory_equal(one.server_key, first.bytes, sizeof first.bytes);
}

static void comments_repeats_and_line_endings_do_not_matter(void **state)
{
    (void)state;
    assert_true(parse("\xef\xbb\xbf# old\r\n\r\n  " SECOND " # new\r" FIRST "\n" SECOND));
    assert_int_equal(secrets.count, 2);
    assert_int_equal(secrets.lines[0].bytes[0], 0xff);
    assert_int_equal(secrets.lines[1].bytes[0], 0);
}

static void one_bad_line_fails_the_file_and_is_not_quoted(void **state)
{
    (void)state;
    assert_false(parse(FIRST "\n" FIRST "0\n"));
    assert_non_null(strstr(error.text, "secret:2: this line of 65 characters"));
    assert_null(strstr(error.text, "0102"));
    assert_false(parse("# nothing\n"));
    assert_non_null(strstr(error.text, "holds no secret"));
}

static void a_file_has_a_limited_number_of_secrets(void **state)
{
    (void)state;
    char text[(SECRETS_MAX + 1) * sizeof FIRST + 1] = "";
    for (size_t i = 0; i <= SECRETS_MAX; i++) {
        memcpy(text + i * sizeof FIRST, FIRST "\n", sizeof FIRST + 1);
        text[i * sizeof FIRST] = (char)('0' + i);
        assert_int_equal(parse(text), i < SECRETS_MAX);
    }
}

static void an_unusable_file_is_explained(void **state)
{
    (void)state;
    assert_false(secrets_load("missing", &secrets, &error));
    assert_non_null(strstr(error.text, "missing: No such file or directory; copy it"));
    assert_false(secrets_load(".", &secrets, &error));
    assert_non_null(strstr(error.text, "Is a directory"));
    assert_false(secrets_load("/dev/zero", &secrets, &error));
    assert_non_null(strstr(error.text, "is not a secret file"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(derived_keys_never_change),
        cmocka_unit_test(generated_secrets_and_tokens_differ),
        cmocka_unit_test(comments_repeats_and_line_endings_do_not_matter),
        cmocka_unit_test(one_bad_line_fails_the_file_and_is_not_quoted),
        cmocka_unit_test(a_file_has_a_limited_number_of_secrets),
        cmocka_unit_test(an_unusable_file_is_explained),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
