#include "config/lines.h"

#include "base/utf8.h"

bool lines_begin(const char *file,
                 struct cs_view text,
                 struct lines *out_lines,
                 struct error *out_error)
{
    if (utf8_is_utf16(text)) {
        return error_set(out_error,
                         "%s: this file is saved as UTF-16 (Windows calls it "
                         "\"Unicode\"); save it as UTF-8",
                         file);
    }
    *out_lines = (struct lines){.last.file = file, .left = utf8_skip_mark(text)};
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
