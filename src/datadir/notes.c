/* A note makes a decision of one start known to later starts, so every change is synced. */
#include "datadir/notes.h"

#include "wal/segment.h"
#include "wal/small_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

int note_read(const struct files *files, const char *name, struct error *out)
{
    *out = (struct error){0};
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return -handle;
    }
    uint8_t *page = segment_alloc(FILES_ALIGN_BYTES);
    int64_t got = files->read_at(files->context, handle, page, FILES_ALIGN_BYTES, 0);
    (void)snprintf(out->text, sizeof out->text, "%.*s", got > 0 ? (int)got : 0,
                   (char *)page);
    free(page);
    (void)files->close_file(files->context, handle);
    return got < 0 ? (int)-got : 0;
}

int note_write(const struct files *files, const char *name, const char *text)
{
    return small_file_replace(files, name, view_of_text(text));
}

int note_remove(const struct files *files, const char *name)
{
    int error = -files->remove_file(files->context, name);
    if (error == 0) {
        return -files->sync_directory(files->context);
    }
    return error == ENOENT ? 0 : error;
}
