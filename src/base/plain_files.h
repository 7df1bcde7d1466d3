/*
 * plain_files.h - reads a file outside the data directory, and gives the text of an errno.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_PLAIN_FILES_H
#define CONSENS_BASE_PLAIN_FILES_H

#include "base/bytes.h"

/*
 * Appends a file or a pipe to `out`, in steps of 4 KiB, until it ends or `out` has `enough_bytes`.
 * `flags` are added to those of open(). Returns 0 or an errno.
 */
int files_load(const char *path, int flags, size_t enough_bytes, struct cs_buffer *out);

struct files_message {
    char text[128];
};

/* A thread-safe strerror(). */
struct files_message files_strerror(int error);

#endif
