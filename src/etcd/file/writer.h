/*
 * writer.h - writes a backup as a snapshot of etcd: a stream of bytes, without a temporary file.
 * README.md describes its content.
 *
 * Thread: any. It blocks on the disk, and counts its memory in the budget (base/limits/memory.h).
 */
#ifndef CONSENS_ETCD_FILE_WRITER_H
#define CONSENS_ETCD_FILE_WRITER_H

#include "base/error.h"
#include "base/progress_bar.h"
#include "engine/snapshot/reader.h"
#include "etcd/file/layout.h"

#include <stdatomic.h>

struct etcd_output {
    // Set by the caller:
    /* Takes the next bytes of the database. If it fails, it must set the error. */
    bool (*write)(struct etcd_output *output, struct cs_view bytes, struct error *error);
    const atomic_bool *is_cancelled; // ends a long pass; may be NULL
    struct progress_bar *progress; // shows the passes before the first write; may be NULL
    uint64_t index_bytes_max;      // 0: as the budget allows

    // Set before the first write:
    uint64_t revision;
    bool has_tokens;
    bool has_auth;  // `auth enable` is in force
    uint64_t bytes; // of the database

    // Set after the last: the SHA-256, which must follow the database in the file.
    uint8_t hash[ETCD_HASH_BYTES];
};

/* The reader is open, on a snapshot_file. After a failure, the bytes written must not be used. */
bool etcd_write(struct snapshot_reader *reader,
                struct etcd_output *output,
                struct error *out_error);

#endif
