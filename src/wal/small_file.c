#include "wal/small_file.h"

#include "wal/segment.h"

#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int write_pages(const struct files *files, int handle, struct cs_view content)
{
    size_t bytes =
        (content.bytes + FILES_ALIGN_BYTES - 1) / FILES_ALIGN_BYTES * FILES_ALIGN_BYTES;
    uint8_t *pages = segment_alloc(bytes);
    memcpy(pages, content.data, content.bytes);
    memset(pages + content.bytes, 0, bytes - content.bytes);
    int64_t written = files->write_at(files->context, handle, pages, bytes, 0);
    free(pages);
    return files_write_error(written, bytes);
}

/* For a file that may be lost or torn: it is not synced, because that would delay a stop. */
int small_file_overwrite(const struct files *files,
                         const char *name,
                         struct cs_view content)
{
    (void)files->remove_file(files->context, name);
    int handle = files->open_file(files->context, name, true);
    if (handle < 0) {
        return -handle;
    }
    int error = write_pages(files, handle, content);
    (void)files->close_file(files->context, handle);
    return error;
}

int small_file_replace(const struct files *files,
                       const char *name,
                       struct cs_view content)
{
    CHECK(content.bytes > 0);
    char new_name[FILES_NAME_BYTES];
    (void)snprintf(new_name, sizeof new_name, "%s-new", name);
    // An earlier attempt may have left this file. Its removal must be durable first: otherwise,
    // after a crash, the rename could apply to that attempt.
    bool was_left = files->remove_file(files->context, new_name) == 0;
    int error = was_left ? -files->sync_directory(files->context) : 0;
    if (error != 0) {
        return error;
    }
    int handle = files->open_file(files->context, new_name, true);
    if (handle < 0) {
        return -handle;
    }
    error = write_pages(files, handle, content);
    error = error == 0 ? -files->sync_file(files->context, handle) : error;
    (void)files->close_file(files->context, handle);
    if (error == 0) {
        error = -files->rename_file(files->context, new_name, name);
    }
    return error == 0 ? -files->sync_directory(files->context) : error;
}

/* Direct I/O needs an aligned buffer, and `bytes_max` in whole pages. */
int small_file_read(const struct files *files,
                    const char *name,
                    size_t bytes_max,
                    struct cs_buffer *out)
{
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return -handle;
    }
    uint8_t *pages = segment_alloc(bytes_max);
    int64_t got = files->read_at(files->context, handle, pages, bytes_max, 0);
    (void)files->close_file(files->context, handle);
    buffer_append(out, pages, got < 0 ? 0 : (size_t)got);
    free(pages);
    return got < 0 ? (int)-got : 0;
}
