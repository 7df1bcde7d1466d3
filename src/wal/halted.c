#include "wal/halted.h"

#include "wal/small_file.h"

#include <errno.h>
#include <stdio.h>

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
    struct cs_buffer page = {0};
    int error = small_file_read(files, HALTED_NAME, HALTED_BYTES, &page);
    if (error == 0) {
        take_text(page.data, page.bytes, out_text);
    } else if (error != ENOENT) {
        (void)snprintf(out_text, HALTED_BYTES,
                       "the file with the reason cannot be read: %s",
                       files_strerror(error).text);
    }
    buffer_fini(&page);
    return error != ENOENT;
}

bool halted_is_removal(const char *text)
{
    return view_begins_with(view_of_text(text), view_of_text(HALTED_REMOVED));
}
