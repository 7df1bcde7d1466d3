#include "base/utf8.h"

#include "base/text.h"

size_t utf8_character_bytes(struct cs_view bytes)
{
    static const struct {
        uint8_t first;
        uint8_t last;
        uint8_t second_min;
        uint8_t second_max;
        uint8_t bytes;
    } rows[] = {
        {0xc2, 0xdf, 0x80, 0xbf, 2}, {0xe0, 0xe0, 0xa0, 0xbf, 3},
        {0xe1, 0xec, 0x80, 0xbf, 3}, {0xed, 0xed, 0x80, 0x9f, 3},
        {0xee, 0xef, 0x80, 0xbf, 3}, {0xf0, 0xf0, 0x90, 0xbf, 4},
        {0xf1, 0xf3, 0x80, 0xbf, 4}, {0xf4, 0xf4, 0x80, 0x8f, 4},
    };
    const uint8_t *at = bytes.data;
    if (bytes.bytes == 0 || at[0] < 0x80) {
        return bytes.bytes == 0 ? 0 : 1;
    }
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (at[0] < rows[i].first || at[0] > rows[i].last ||
            bytes.bytes < rows[i].bytes || at[1] < rows[i].second_min ||
            at[1] > rows[i].second_max) {
            continue;
        }
        bool is_whole = true;
        for (size_t j = 2; j < rows[i].bytes; j++) {
            is_whole = is_whole && (at[j] & 0xc0U) == 0x80;
        }
        return is_whole ? rows[i].bytes : 0;
    }
    return 0;
}

bool utf8_is_utf16(struct cs_view text)
{
    const uint8_t *at = text.data;
    if (view_begins_with(text, view_of_text("\xff\xfe")) ||
        view_begins_with(text, view_of_text("\xfe\xff"))) {
        return true;
    }
    return text.bytes >= UTF8_HEAD_BYTES && (at[0] == 0) != (at[1] == 0) &&
           (at[0] == 0) == (at[2] == 0) && (at[1] == 0) == (at[3] == 0);
}

struct cs_view utf8_skip_mark(struct cs_view text)
{
    (void)text_take_prefix(&text, "\xef\xbb\xbf");
    return text;
}
