/* A note makes a decision of one start known to later starts, so every change is synced. */
#include "node/datadir/notes.h"

#include "base/extremes.h"
#include "engine/wal/small_files.h"

#include <errno.h>

int note_read(const struct files *files, const char *name, struct error *out)
{
    struct cs_buffer page = {0};
    int error = small_file_read(files, name, FILES_ALIGN_BYTES, &page);
    *out = (struct error){0};
    (void)store_view(out->text, view_of(page.data, smaller(page.bytes, ERROR_BYTES - 1)));
    buffer_fini(&page);
    return error;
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
