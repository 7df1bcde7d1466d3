#include "wal/members_file.h"

#include "wal/small_file.h"

#include "base/check.h"

int members_file_write(const struct files *files, struct cs_view content)
{
    CHECK(content.bytes <= MEMBERS_FILE_BYTES_MAX);
    return small_file_replace(files, MEMBERS_FILE_NAME, content);
}

bool members_file_read(const struct files *files, struct cs_buffer *out)
{
    out->bytes = 0;
    return small_file_read(files, MEMBERS_FILE_NAME, MEMBERS_FILE_BYTES_MAX, out) == 0 &&
           out->bytes > 0;
}
