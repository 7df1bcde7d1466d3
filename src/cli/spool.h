/*
 * spool.h - holds a command's data until it is complete: a few MiB in memory, and the rest in a
 * temporary file (output.h). A container often has no writable directory; the memory then takes up
 * to SPOOL_MEMORY_BYTES_MAX.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_SPOOL_H
#define CONSENS_CLI_SPOOL_H

#include "base/bytes.h"

#include <stdio.h>

enum { SPOOL_MEMORY_BYTES_MAX = 64 * 1024 * 1024 };

struct spool {              // zero at first
    FILE *file;             // chunks, each after its size; NULL: none yet
    uint64_t file_bytes;    // of the complete ones
    struct cs_buffer tail;  // the last chunk; the caller appends to it
    struct cs_buffer chunk; // the one read last
    int error;              // errno of the file; 0: none
};

/* Call it between records, which chunks never split. False: the spool is full; see its error. */
bool spool_settle(struct spool *spool);
/*
 * Reads the chunk at *at, which starts at 0, and advances *at. The view is valid until the next
 * call, and empty at the end. False: see spool->error.
 */
bool spool_read(struct spool *spool, uint64_t *at, struct cs_view *out_chunk);
/* Leaves the spool empty and usable. */
void spool_fini(struct spool *spool);

#endif
