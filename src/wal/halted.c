#include "wal/halted.h"

#include "wal/segment.h"
#include "wal/small_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

int halted_write(const struct files *files, const char *text)
{
    char line[HALTED_BYTES];
    (void)snprintf(line, sizeof line, "%.*s\n", HALTED_BYTES - 2, text);
    return small_file_replace(files, HALTED_NAME, view_of_text(line));
}

/*
 * Copies the text up to the padding. The file may have been edited, so control characters, which
 * must not reach a terminal, become spaces.
 */
static void take_text(const uint8_t *page, size_t bytes, char *out_text)
{
    size_t length = 0;
    while (length < bytes && length < HALTED_BYTES - 1 && page[length] != 0) {
        bool is_shown = page[length] >= ' ' && page[length] != 0x7f;
        out_text[length] = is_shown ? (char)page[length] : ' ';
        length++;
    }
    while (length > 0 && out_text[length - 1] == ' ') {
        length--;
    }
    out_text[length] = '\0';
}

bool halted_read(const struct files *files, char out_text[HALTED_BYTES])
{
    int handle = files->open_file(files->context, HALTED_NAME, false);
    if (handle == -ENOENT) {
        return false;
    }
    int64_t got = handle;
    if (handle >= 0) {
        uint8_t *page = segment_alloc(HALTED_BYTES);
        got = files->read_at(files->context, handle, page, HALTED_BYTES, 0);
        take_text(page, got < 0 ? 0 : (size_t)got, out_text);
        free(page);
        (void)files->close_file(files->context, handle);
    }
    if (got < 0) {
        (void)snprintf(out_text, HALTED_BYTES,
                       "the file with the reason cannot be read: %s",
                       files_strerror((int)-got).text);
    }
    return true;
}

bool halted_is_removal(const char *text)
{
    return view_begins_with(view_of_text(text), view_of_text(HALTED_REMOVED));
}
