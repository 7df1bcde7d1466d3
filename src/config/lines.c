#include "config/lines.h"

#include "base/text.h"

// Detected by the byte-order mark, or by two ASCII characters with a zero byte each.
static bool is_utf16(struct cs_view text)
{
    const uint8_t *at = text.data;
    if (text.bytes < 2) {
        return false;
    }
    if ((at[0] == 0xff && at[1] == 0xfe) || (at[0] == 0xfe && at[1] == 0xff)) {
        return true;
    }
    return text.bytes >= 4 && (at[0] == 0) != (at[1] == 0) &&
           (at[0] == 0) == (at[2] == 0) && (at[1] == 0) == (at[3] == 0);
}

bool lines_begin(const char *file,
                 struct cs_view text,
                 struct lines *out_lines,
                 struct error *out_error)
{
    if (is_utf16(text)) {
        return error_set(out_error,
                         "%s: this file is saved as UTF-16 (Windows calls it "
                         "\"Unicode\"); save it as UTF-8",
                         file);
    }
    (void)text_take_prefix(&text, "\xef\xbb\xbf"); // the byte-order mark of UTF-8
    *out_lines = (struct lines){.last.file = file, .left = text};
    return true;
}

// The length of the line ending at `at`; 0 at the end of the text.
static size_t count_end(struct cs_view text, size_t at)
{
    if (at == text.bytes) {
        return 0;
    }
    bool is_pair =
        text.data[at] == '\r' && at + 1 < text.bytes && text.data[at + 1] == '\n';
    return is_pair ? 2 : 1;
}

bool lines_next(struct lines *lines, struct line *out_line)
{
    struct cs_view left = lines->left;
    size_t bytes = 0;
    if (left.bytes == 0) {
        return false;
    }
    while (bytes < left.bytes && left.data[bytes] != '\n' && left.data[bytes] != '\r') {
        bytes++;
    }
    lines->last.number++;
    lines->last.text = (const char *)left.data;
    lines->last.bytes = bytes;
    bytes += count_end(left, bytes);
    lines->left = view_of(left.data + bytes, left.bytes - bytes);
    *out_line = lines->last;
    return true;
}
