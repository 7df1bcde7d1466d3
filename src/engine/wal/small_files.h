/*
 * small_files.h - the small files of a data directory beside the log: `halted`, `shown` and
 * `members`. Each is padded with zeros to whole pages.
 *
 * Thread: any, but one at a time for each file.
 */
#ifndef CONSENS_ENGINE_WAL_SMALL_FILES_H
#define CONSENS_ENGINE_WAL_SMALL_FILES_H

#include "base/bytes.h"
#include "base/fs/files.h"

#include <consens/paxos.h>

/* ---- any small file ---- */

/*
 * Writes the content, padded with zeros to whole pages, to NAME-new and renames that. It is durable
 * on return; a crash leaves the old file or the new one. Returns 0 or an errno.
 */
int small_file_replace(const struct files *files,
                       const char *name,
                       struct cs_view content);

/* Appends at most `bytes_max`, which is a size in whole pages. Returns 0 or an errno. */
int small_file_read(const struct files *files,
                    const char *name,
                    size_t bytes_max,
                    struct cs_buffer *out);

/* ---- halted ---- */

/*
 * Records why this node halted. While the file exists, the node refuses to start and prints the
 * reason again. It has HALTED_BYTES: the text, a newline, and zeros.
 */
#define HALTED_NAME    "halted"
#define HALTED_REMOVED "removed: " // begins the text of a former member

enum { HALTED_BYTES = FILES_ALIGN_BYTES };

/* The file is durable on return; a long text is truncated. Returns 0 or an errno. */
int halted_write(const struct files *files, const char *text);

/* Returns false if the file does not exist. If it cannot be read, `out_text` reports that. */
bool halted_read(const struct files *files, char out_text[HALTED_BYTES]);

bool halted_is_removal(const char *text);

/* ---- shown ---- */

/*
 * A node that stops records the last slot that its clients can have seen (N4). The log cannot tell
 * that: a node applies slots before they are on its own disk.
 *
 *   offset  bytes
 *        0      8  the boot number of the run that wrote the file
 *        8      8  the slot
 *       16      8  XXH3 of the above; zeros follow
 *
 * The file is valid only if the digest matches and no other run has begun since. It is optional.
 */
#define LAST_SERVED_NAME "shown"

/* Call it when the run serves no more. A failure is ignored, as it equals a crash. */
void last_served_write(const struct files *files, uint64_t boot, cs_slot slot);

/* The slot that the previous run has recorded, or 0. */
cs_slot last_served_read(const struct files *files,
                         const struct paxos_recovered *recovered);

/* ---- members ---- */

/*
 * The names and addresses that this node knows (Z9): a packed address book
 * (protocol/wire/member_info.h), which has its own checksum.
 */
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
