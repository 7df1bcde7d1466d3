/*
 * output.h - replaces a file atomically: its name always has the old or the complete new content.
 *
 * Bytes are written to a staging file, where the caller can verify them or start over.
 * output_commit() then publishes them:
 *
 *   regular file, new name   The staging file is created beside it and renamed. It gets the
 *                            mode and owner of the old file, or mode 0600.
 *   symbolic link            The same for the link's target, which need not exist. The link stays.
 *   "-", pipe, device,       The staging file is in $TMPDIR or /var/tmp and is copied. Without
 *   /dev/stdout, /dev/fd/N   enough disk space there, bytes are written directly to the stream.
 *
 * A failure or a signal leaves no staging file behind, except for SIGKILL on a file system without
 * O_TMPFILE. output_open() ignores SIGPIPE and SIGXFSZ, which turns them into write errors.
 *
 * Thread: main only; one output at a time.
 */
#ifndef CONSENS_CLI_OUTPUT_H
#define CONSENS_CLI_OUTPUT_H

#include "base/error.h"

#include <stdint.h>
#include <stdio.h>

enum { OUTPUT_PATH_BYTES = 4096 };

struct output {
    const char *path;               // as the user gave it
    int stream;                     // -1: the target is a regular file
    int staging;                    // -1: none
    char target[OUTPUT_PATH_BYTES]; // `path` with its symbolic links followed
    char staged[OUTPUT_PATH_BYTES]; // a path that opens the staging file; "": none
    bool is_private; // set by the caller: an old file passes on neither mode nor owner
    uint64_t bytes;  // written since output_begin()
};

/*
 * Opens the target, so that an unwritable `path` fails early. Blocks until a named pipe has a
 * reader. `path` must outlive the output. Call output_close() even after a failure. Every function
 * here sets out_error when it fails.
 */
bool output_open(struct output *output, const char *path, struct error *out_error);
/* The same, but makes a stream private, and refuses a terminal, which changes line ends. */
bool output_open_backup(struct output *output, const char *path, struct error *out_error);

/* False if bytes were already written directly to a stream. */
bool output_can_begin(const struct output *output);

/* Discards the bytes written so far. `bytes` is the expected size, or 0 if unknown. */
bool output_begin(struct output *output, uint64_t bytes, struct error *out_error);

/* Appends. Alternatively, the caller may write to the staging file directly, if there is one. */
bool output_write(struct output *output,
                  const void *data,
                  size_t bytes,
                  struct error *out_error);

/* Publishes the staging file. A regular file is durable on return. */
bool output_commit(struct output *output, struct error *out_error);

/* Returns the stream for the command's report: stderr if the target is a stream, else stdout. */
FILE *output_messages(const struct output *output);

/* Discards uncommitted bytes. */
void output_close(struct output *output);

/* True for the name of a staging file. The command that writes one holds its flock(). */
bool output_is_staging_name(const char *name);

/*
 * Call it before writing a token or the store's content to a stream. If that is a regular file, as
 * after `>FILE`, it takes all rights from the group and from others. False: they keep some.
 */
bool output_make_private(int handle);

/* Like tmpfile(), but on a disk if possible. */
FILE *output_open_temporary(void);

/* write(2) until all bytes are written. 0 or an errno. */
int output_write_all(int handle, const void *data, size_t bytes);

#endif
