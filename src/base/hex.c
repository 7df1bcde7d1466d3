#include "base/hex.h"

int hex_digit_value(uint8_t digit)
{
    int lower = digit | 0x20;
    if (digit >= '0' && digit <= '9') {
        return digit - '0';
    }
    return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

void hex_encode(struct cs_view bytes, char *out_text)
{
    static const char DIGITS[] = "0123456789abcdef";
    for (size_t i = 0; i < bytes.bytes; i++) {
        out_text[2 * i] = DIGITS[bytes.data[i] >> 4];
        out_text[2 * i + 1] = DIGITS[bytes.data[i] & 15];
    }
    out_text[2 * bytes.bytes] = '\0';
}

bool hex_decode(struct cs_view text, uint8_t *out, size_t bytes)
{
    if (text.bytes != 2 * bytes) {
        return false;
    }
    for (size_t i = 0; i < bytes; i++) {
        int high = hex_digit_value(text.data[2 * i]);
        int low = hex_digit_value(text.data[2 * i + 1]);
        if (high < 0 || low < 0) {
            return false;
        }
        out[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}
