#include "wal/members_file.h"

#include "wal/segment.h"
#include "wal/small_file.h"

#include "base/check.h"

#include <stdlib.h>

int members_file_write(const struct files *files, struct cs_view content)
{
    CHECK(content.bytes <= MEMBERS_FILE_BYTES_MAX);
    return small_file_replace(files, MEMBERS_FILE_NAME, content);
}

bool members_file_read(const struct files *files, struct cs_buffer *out)
{
    out->bytes = 0;
    int handle = files->open_file(files->context, MEMBERS_FILE_NAME, false);
    if (handle < 0) {
        return false;
    }
    uint8_t *pages = segment_alloc(MEMBERS_FILE_BYTES_MAX);
    int64_t got =
        files->read_at(files->context, handle, pages, MEMBERS_FILE_BYTES_MAX, 0);
    (void)files->close_file(files->context, handle);
    if (got > 0) {
        buffer_append(out, pages, (size_t)got);
    }
    free(pages);
    return got > 0;
}
