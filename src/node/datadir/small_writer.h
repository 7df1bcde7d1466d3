/*
 * small_writer.h - replaces one small file of a data directory in the background, so that the
 * engine never waits for the disk. It logs the first of a series of failures. The owner decides
 * when to write again.
 *
 * Thread: one owner. A task writes the file.
 */
#ifndef CONSENS_NODE_DATADIR_SMALL_WRITER_H
#define CONSENS_NODE_DATADIR_SMALL_WRITER_H

#include "base/bytes.h"
#include "base/fs/files.h"

struct small_write {
    const struct files *files;
    const char *name;
    const char *event;      // of the warning after a failure
    const char *meaning;    // likewise
    uint64_t reserve_bytes; // of free space that the file must leave; 0: no check
    // The file describes what went to stderr, which must therefore be durable first.
    bool follows_stderr;
};

struct small_writer {  // starts as zero
    struct task *task; // NULL: no write is running
    bool has_failed;   // the last write
    int stderr_error;  // of a sync. It stays, as the next would pass without the lines
};

/* Copies the content. The writer must be idle. */
void small_writer_start(struct small_writer *writer,
                        struct small_write write,
                        struct cs_view content);
/* Takes the result of a write that has ended. */
bool small_writer_is_idle(struct small_writer *writer);
/* Call it before the files are closed. */
void small_writer_wait(struct small_writer *writer);

#endif
