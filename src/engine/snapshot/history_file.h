/*
 * history_file.h - the file `history-N`, which has the changes that led to the snapshot of slot N,
 * back to the previous such file (V4). Like a snapshot's, its records are only bytes here.
 *
 * The file is a head and a series of blocks, the newest first, so that any beginning is of use.
 * Each begins at a multiple of 4 KiB. Fields are little endian, and have 8 bytes.
 *
 *   head   "cshist01"; the cluster's id (2); N; chain(N) (2); the snapshot's revision; digest
 *   block  floor; bytes of the records; their digest; digest; records
 *          (engine/kv/history/history_pack.h)
 *   end    the history's floor; 0; link; digest
 *
 * `digest` is XXH3 of the fields before it, seeded with the previous `digest`. A block's `floor` is
 * the revision of the change before its first. `link` is the digest of the previous file's head,
 * or one of enum history_link. A block is valid if all digests up to its own match.
 *
 * Releases up to 0.11.0 wrote one such file at a stop. Its end repeats the floor of the last
 * block, so its link is never followed.
 *
 * Thread: the snapshot worker's. A start reads the files before that thread exists.
 */
#ifndef CONSENS_ENGINE_SNAPSHOT_HISTORY_FILE_H
#define CONSENS_ENGINE_SNAPSHOT_HISTORY_FILE_H

#include "base/bytes.h"
#include "base/fs/files.h"

#include <consens/paxos.h>

enum { HISTORY_BLOCK_BYTES_MAX = 3 * 1024 * 1024 }; // of its records

enum history_link : uint64_t {
    HISTORY_LINK_NONE,   // the history has no older change
    HISTORY_LINK_BROKEN, // it has, but the disk had no room for them
};

struct history_anchor { // the snapshot at which a file ends
    struct paxos_id cluster_id;
    cs_slot slot;
    struct paxos_digest chain;
    uint64_t revision;
};

/* The link that leads to the file of this anchor. */
uint64_t history_file_link(const struct history_anchor *anchor);
/* The space of a block on disk. The head and the end each take that of an empty block. */
uint64_t history_file_block_bytes(size_t records_bytes);

/* ---- writing ---- */

struct history_part { // a block, or the end if there are no records
    struct history_anchor anchor;
    uint64_t floor;
    uint64_t link; // of the end
};

struct history_writer { // begins zeroed, but for `files`
    const struct files *files;
    uint8_t *buffer; // NULL: no file is begun
    int handle;
    uint64_t digest; // of the last head or block
    uint64_t bytes;
};

/*
 * Adds a part to `prepare-history`, which the first part creates. After the end the file is
 * durable, and has replaced any `history-N`. Returns 0, or an errno after removing the file.
 */
[[nodiscard]] int history_writer_add(struct history_writer *writer,
                                     const struct history_part *part,
                                     struct cs_view records);
/* Removes an unfinished file. */
void history_writer_fini(struct history_writer *writer);

/* ---- reading ---- */

struct history_block {
    uint64_t offset;
    uint64_t floor;
    uint64_t records_bytes;  // 0: this is the end, and ...
    uint64_t records_digest; // ... this is its link
    uint64_t digest;
};

struct history_reader {
    const struct files *files;
    uint8_t *buffer;
    int handle;
    struct history_anchor anchor;
    struct history_block block; // the last that history_reader_next() has found
};

/* False: the file cannot be read, or its head is not valid. Close the reader in either case. */
bool history_reader_open(struct history_reader *reader,
                         const struct files *files,
                         cs_slot slot);
/* Finds the next older block, or the end. False: it is not valid. */
bool history_reader_next(struct history_reader *reader);
/* The records of any block of this file, until the next call. False: they are damaged. */
bool history_reader_read(struct history_reader *reader,
                         const struct history_block *block,
                         struct cs_view *out_records);
void history_reader_close(struct history_reader *reader);

/* ---- the directory ---- */

/* Appends the cs_slot of each file, in no order; 0 stands for an unfinished one. */
void history_file_list(const struct files *files, struct cs_buffer *out_slots);
/* Removes all files but those of these cs_slots. A later call repeats a removal that fails. */
void history_file_keep_only(const struct files *files, struct cs_view slots);

#endif
