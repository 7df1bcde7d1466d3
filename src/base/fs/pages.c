#include "base/fs/pages.h"

#include <errno.h>
#include <string.h>

enum { GARBAGE_BYTE = 0xbd };

/*
 * The errors that Linux returns for a bad sector: EIO from most drivers and from file systems with
 * checksums, the others from the block layer (medium, target, integrity). Other errors are not
 * specific to one sector.
 */
static bool is_bad_sector(int error)
{
    return error == EIO || error == ENODATA || error == EREMOTEIO || error == EILSEQ;
}

/* Reads page by page, so that a bad sector costs only its own page. */
static int64_t read_each_page(const struct files *files,
                              int handle,
                              uint8_t *data,
                              size_t bytes,
                              uint64_t offset,
                              int *out_error)
{
    for (size_t at = 0; at < bytes; at += FILES_ALIGN_BYTES) {
        int64_t got = files->read_at(files->context, handle, data + at, FILES_ALIGN_BYTES,
                                     offset + at);
        if (got < 0 && !is_bad_sector((int)-got)) {
            return got;
        }
        if (got < 0) {
            *out_error = (int)-got;
            memset(data + at, GARBAGE_BYTE, FILES_ALIGN_BYTES);
        } else if (got < FILES_ALIGN_BYTES) {
            return (int64_t)at + got; // the end of the file
        }
    }
    return (int64_t)bytes;
}

int64_t pages_read(const struct files *files,
                   int handle,
                   uint8_t *data,
                   size_t bytes,
                   uint64_t offset,
                   int *out_error)
{
    int error = 0;
    int64_t got = files->read_at(files->context, handle, data, bytes, offset);
    if (got < 0 && is_bad_sector((int)-got)) {
        got = read_each_page(files, handle, data, bytes, offset, &error);
    }
    if (out_error != nullptr) {
        *out_error = error;
    }
    return got;
}
