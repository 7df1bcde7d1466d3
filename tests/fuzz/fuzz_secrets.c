/*
 * fuzz_secrets.c - any bytes as a token, a CA file and a secret file.
 *
 * An accepted token is in the input, apart from case. So is each key and secret that is found. No
 * error message quotes the input.
 */
#include "fuzz/input.h"

#include "base/hex.h"
#include "net/crypto/secret.h"

#include <strings.h>

enum { QUOTED_DIGITS = 12 };

static bool contains(struct cs_view text, const char *word)
{
    size_t bytes = strlen(word);
    for (size_t at = 0; at + bytes <= text.bytes; at++) {
        if (strncasecmp((const char *)text.data + at, word, bytes) == 0) {
            return true;
        }
    }
    return false;
}

static bool contains_key(struct cs_view text, const uint8_t key[CURVE_KEY_BYTES])
{
    char digits[2 * CURVE_KEY_BYTES + 1];
    hex_encode(view_of(key, CURVE_KEY_BYTES), digits);
    return contains(text, digits);
}

static void check_message(const struct error *error)
{
    CHECK(error->text[0] != '\0');
    for (const char *at = error->text; *at != '\0'; at++) {
        CHECK(strspn(at, "0123456789abcdefABCDEF") < QUOTED_DIGITS);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    const struct cs_view text = view_of(data, bytes);
    struct error error = {};
    struct token token;
    if (token_parse(text, &token, &error)) {
        char again[TOKEN_TEXT_BYTES];
        token_format(&token, again);
        CHECK(contains(text, again));
    } else {
        check_message(&error);
    }
    const struct server_keys found = server_keys_find(text);
    CHECK(found.count <= SERVER_KEYS_MAX);
    for (uint32_t i = 0; i < found.count; i++) {
        CHECK(contains_key(text, found.keys[i]));
    }
    struct secrets secrets;
    if (!secrets_parse("secret", text, &secrets, &error)) {
        check_message(&error);
        return 0;
    }
    CHECK(secrets.count >= 1 && secrets.count <= SECRETS_MAX);
    for (uint32_t i = 0; i < secrets.count; i++) {
        CHECK(contains_key(text, secrets.lines[i].bytes));
    }
    return 0;
}
