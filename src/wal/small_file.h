/*
 * small_file.h - reads a small file of the data directory, or replaces it atomically.
 *
 * Thread: any, but one at a time for each name.
 */
#ifndef CONSENS_WAL_SMALL_FILE_H
#define CONSENS_WAL_SMALL_FILE_H

#include "base/bytes.h"
#include "fs/files.h"

/*
 * Writes the content, padded with zeros to whole pages, to NAME-new and renames that. It is durable
 * on return; a crash leaves the old file or the new one. Returns 0 or an errno.
 */
int small_file_replace(const struct files *files,
                       const char *name,
                       struct cs_view content);

/* Likewise without a sync, which would delay a stop: a crash can leave no file, or a torn one. */
int small_file_overwrite(const struct files *files,
                         const char *name,
                         struct cs_view content);

/* Appends at most `bytes_max`, which is a size in whole pages. Returns 0 or an errno. */
int small_file_read(const struct files *files,
                    const char *name,
                    size_t bytes_max,
                    struct cs_buffer *out);

#endif
