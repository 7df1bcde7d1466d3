#include "protocol/api/login.h"

#include "base/hex.h"

enum { PREFIX_BYTES = sizeof LOGIN_PREFIX - 1 };

bool login_parse(struct cs_view text, uint8_t out_token[LOGIN_BYTES])
{
    return view_begins_with(text, view_of_text(LOGIN_PREFIX)) &&
           hex_decode(view_of(text.data + PREFIX_BYTES, text.bytes - PREFIX_BYTES),
                      out_token, LOGIN_BYTES);
}

void login_format(const uint8_t token[LOGIN_BYTES], char out_text[LOGIN_TEXT_BYTES])
{
    memcpy(out_text, LOGIN_PREFIX, PREFIX_BYTES);
    hex_encode(view_of(token, LOGIN_BYTES), out_text + PREFIX_BYTES);
}

/* A hash is "$2", a letter, "$", two digits, "$", the salt and the digest. */
uint32_t password_cost_of(struct cs_view hash)
{
    const uint8_t *at = hash.data;
    if (hash.bytes != PASSWORD_HASH_BYTES || memchr(at, 0, hash.bytes) != nullptr ||
        memcmp(at, "$2", 2) != 0 || at[3] != '$' || at[6] != '$' || at[4] < '0' ||
        at[4] > '9' || at[5] < '0' || at[5] > '9') {
        return 0;
    }
    uint32_t cost = 10U * (at[4] - (uint32_t)'0') + (at[5] - (uint32_t)'0');
    return cost >= PASSWORD_COST_MIN && cost <= PASSWORD_COST_LAST ? cost : 0;
}
