/*
 * small_file.h - replaces a small file of the data directory atomically.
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

#endif
