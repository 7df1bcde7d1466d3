#include "protocol/api/token.h"

#include "base/hex.h"
#include "base/text.h"
#include "base/utf8.h"

enum {
    KEY_DIGITS = 2 * CURVE_KEY_BYTES,
    SECRET_AT = sizeof TOKEN_PREFIX - 1,
    SERVER_KEY_AT = SECRET_AT + KEY_DIGITS + 1,
    // A random secret has about 30 different bytes, and fewer than this once in 10^13.
    VARIETY_MIN = 16,
};

static struct cs_view trim(struct cs_view text)
{
    return text_trim_whitespace(utf8_skip_mark(text));
}

static bool decode_key(const uint8_t *digits, uint8_t out_key[CURVE_KEY_BYTES])
{
    return hex_decode(view_of(digits, KEY_DIGITS), out_key, CURVE_KEY_BYTES);
}

bool token_has_prefix(struct cs_view text)
{
    return view_begins_with(trim(text), view_of_text(TOKEN_PREFIX));
}

bool token_parse(struct cs_view text, struct token *out_token, struct error *out_error)
{
    if (utf8_is_utf16(text)) {
        return error_set(out_error, "the token is UTF-16; save it as UTF-8");
    }
    text = trim(text);
    if (!view_begins_with(text, view_of_text(TOKEN_PREFIX))) {
        return error_set(out_error, "the token %s",
                         text.bytes == 0 ? "is empty"
                                         : "does not begin with " TOKEN_PREFIX);
    }
    if (text.bytes != TOKEN_TEXT_BYTES - 1) {
        return error_set(out_error, "the token has %zu characters instead of %d",
                         text.bytes, TOKEN_TEXT_BYTES - 1);
    }
    if (!decode_key(text.data + SECRET_AT, out_token->secret) ||
        text.data[SERVER_KEY_AT - 1] != '_' ||
        !decode_key(text.data + SERVER_KEY_AT, out_token->server_key)) {
        return error_set(out_error,
                         "the token is damaged: it has an unexpected character");
    }
    return true;
}

/* False for a repeated pattern, and for one that counts up or down. */
static bool looks_random(const uint8_t secret[CURVE_KEY_BYTES])
{
    bool has_byte[UINT8_MAX + 1] = {};
    bool has_step[UINT8_MAX + 1] = {};
    uint32_t byte_count = 0;
    uint32_t step_count = 0;
    for (size_t i = 0; i < CURVE_KEY_BYTES; i++) {
        uint8_t step = (uint8_t)(secret[i] - secret[(i + 1) % CURVE_KEY_BYTES]);
        byte_count += has_byte[secret[i]] ? 0 : 1;
        step_count += has_step[step] ? 0 : 1;
        has_byte[secret[i]] = true;
        has_step[step] = true;
    }
    return byte_count >= VARIETY_MIN && step_count >= VARIETY_MIN;
}

/* A script whose source of random bytes has failed makes the SHA-256 of "" or of a newline. */
static bool is_hash_of_nothing(const uint8_t secret[CURVE_KEY_BYTES])
{
    static const uint8_t HEADS[][8] = {{0xe3, 0xb0, 0xc4, 0x42, 0x98, 0xfc, 0x1c, 0x14},
                                       {0x01, 0xba, 0x47, 0x19, 0xc8, 0x0b, 0x6f, 0xe9}};
    return memcmp(secret, HEADS[0], sizeof HEADS[0]) == 0 ||
           memcmp(secret, HEADS[1], sizeof HEADS[1]) == 0;
}

bool token_parse_declared(struct cs_view text,
                          struct token *out_token,
                          struct error *out_error)
{
    if (token_parse(text, out_token, out_error)) {
        if (looks_random(out_token->secret) && !is_hash_of_nothing(out_token->secret)) {
            return true;
        }
        (void)error_set(out_error, "the token is weak: its secret is not random");
    }
    error_add(out_error, "; \"consens token new\" prints a valid one");
    return false;
}

void token_format(const struct token *token, char out_text[TOKEN_TEXT_BYTES])
{
    memcpy(out_text, TOKEN_PREFIX, sizeof TOKEN_PREFIX);
    hex_encode(view_of(token->secret, CURVE_KEY_BYTES), out_text + SECRET_AT);
    out_text[SERVER_KEY_AT - 1] = '_';
    hex_encode(view_of(token->server_key, CURVE_KEY_BYTES), out_text + SERVER_KEY_AT);
}

struct server_keys server_keys_find(struct cs_view text)
{
    const struct cs_view label = view_of_text(SERVER_KEY_LABEL);
    struct server_keys found = {};
    struct cs_view line = {};
    while (found.count < SERVER_KEYS_MAX && text_take_part(&text, '\n', &line)) {
        line = trim(line);
        if (view_begins_with(line, label) && line.bytes == label.bytes + KEY_DIGITS &&
            decode_key(line.data + label.bytes, found.keys[found.count])) {
            found.count++;
        }
    }
    return found;
}
