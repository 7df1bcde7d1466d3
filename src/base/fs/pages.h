/*
 * pages.h - reads from a disk that may have bad sectors.
 *
 * Thread: any; the handle's owner.
 */
#ifndef CONSENS_BASE_FS_PAGES_H
#define CONSENS_BASE_FS_PAGES_H

#include "base/fs/files.h"

/*
 * Like files->read_at(), but a bad sector does not fail the read. Its page is filled with bytes
 * that match no digest, so that it counts as damage (W7). `*out_error` is then the errno, otherwise
 * 0; it may be NULL.
 */
int64_t pages_read(const struct files *files,
                   int handle,
                   uint8_t *data,
                   size_t bytes,
                   uint64_t offset,
                   int *out_error);

#endif
