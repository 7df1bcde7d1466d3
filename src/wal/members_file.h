/*
 * members_file.h - the file `members`: the names and addresses that this node knows (Z9). It holds
 * a packed address book (wire/card.h), which has its own checksum, and zeros up to a whole page.
 *
 * Thread: any, but one writer at a time.
 */
#ifndef CONSENS_WAL_MEMBERS_FILE_H
#define CONSENS_WAL_MEMBERS_FILE_H

#include "base/bytes.h"
#include "fs/files.h"

#define MEMBERS_FILE_NAME "members"

enum { MEMBERS_FILE_BYTES_MAX = 16 * FILES_ALIGN_BYTES };

/* Replaces the file atomically and durably. `content` is not empty. Returns 0 or an errno. */
int members_file_write(const struct files *files, struct cs_view content);

/*
 * Replaces the content of `out` with that of the file, padding included. Returns false if the file
 * is missing, empty or unreadable.
 */
bool members_file_read(const struct files *files, struct cs_buffer *out);

#endif
