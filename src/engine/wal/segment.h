/*
 * segment.h - the files that hold the blocks: names, headers, preallocation, reading.
 *
 *   prepare-N   is being created, or is obsolete and being removed or wiped; a start never reads it
 *   ready-N     reads as zeros, is synced, and waits to become log-N
 *   log-N       has a header (4 KiB) and blocks. It gets this name when all blocks before
 *               it are durable
 *
 * Thread: segment_prepare() any; a reader belongs to its owner.
 */
#ifndef CONSENS_ENGINE_WAL_SEGMENT_H
#define CONSENS_ENGINE_WAL_SEGMENT_H

#include "base/fs/files.h"
#include "engine/wal/block.h"
#include "engine/wal/fields.h"
#include "engine/wal/wal.h"

enum {
    SEGMENT_HEADER_BYTES = FILES_ALIGN_BYTES,
    SEGMENT_BYTES_MIN = 64 * 1024,     // fits the header and a few blocks
    SEGMENT_CHUNK_BYTES = 1024 * 1024, // for preparing a segment and for the scan
    SEGMENT_FORMAT_VERSION = 2,
};

enum segment_kind { SEGMENT_LOG, SEGMENT_READY, SEGMENT_PREPARE };

void segment_name(char out_name[FILES_NAME_BYTES],
                  enum segment_kind kind,
                  uint64_t number);
/* False: this is not the name of a segment. */
bool segment_parse_name(const char *name,
                        enum segment_kind *out_kind,
                        uint64_t *out_number);

struct segment_header {
    struct paxos_id incarnation;
    struct paxos_id cluster_id; // none if the cluster had not formed
    uint64_t number;            // as in the name
    uint64_t generation;        // always 1: a reused file has another number
    uint64_t first_block;       // number of the first block
    struct cs_digest previous;  // digest of the block before it
    bool has_state;             // the fields below hold the state after that block
    struct paxos_ballot promised;
    struct paxos_ballot accepted;
    cs_slot decided;
    cs_slot length;
    struct paxos_digest chain;
    uint64_t token;
    uint64_t truncation_count;
};

enum [[nodiscard]] segment_status { SEGMENT_VALID, SEGMENT_BAD, SEGMENT_OTHER };

void segment_pack_header(uint8_t *page, const struct segment_header *header);
enum segment_status segment_unpack_header(const uint8_t *page,
                                          struct segment_header *out);

/* Allocates memory aligned for direct I/O; free() it. Aborts if out of memory. */
uint8_t *segment_alloc(size_t bytes);
/*
 * The same for a buffer of large transfers. From 1 MiB on it requests a huge page: the
 * device then gets one contiguous buffer instead of 256 pages, which makes a virtual disk several
 * times as fast.
 */
uint8_t *segment_alloc_bulk(size_t bytes);

/*
 * Classifies the errno of a failed open, rename or removal, which has changed nothing. WAL_FULL: no
 * space. WAL_UNUSABLE: too many open files, too little memory or a removed file. Both may be
 * temporary. All other errors are WAL_FAILED.
 */
enum wal_status segment_classify_error(int error);

/*
 * Creates ready-N durably. WAL_FULL: no space; no file is left over. WAL_UNUSABLE: retry later.
 * WAL_FAILED is fatal. `out_error` gets a message without a final period.
 */
enum wal_status segment_prepare(const struct files *files,
                                uint64_t bytes,
                                uint64_t number,
                                struct wal_fill fill,
                                char *out_error,
                                size_t error_bytes);

/*
 * Durably overwrites a file with zeros (W9). With `bytes` above 0, it must have reserved space of
 * exactly that size. Returns 0 or an errno; EBUSY: it has not, or has another hard link.
 */
int segment_wipe(const struct files *files, const char *name, uint64_t bytes);

/* Reads log files in chunks, one file at a time. */
struct segment_reader {
    const struct files *files;
    size_t chunk_bytes;
    char name[FILES_NAME_BYTES]; // of the open file
    uint64_t number;             // of the open file; 0: none is open
    int handle;
    uint64_t file_bytes;
    uint8_t *data; // valid_bytes of the file, from start_bytes on
    size_t capacity_bytes;
    uint64_t start_bytes;
    size_t valid_bytes;
    int error; // errno of the last failed call; 0: it read past the end of the file
};

void segment_reader_init(struct segment_reader *reader,
                         const struct files *files,
                         size_t chunk_bytes);
/* Opens log-N unless it is already open. On failure see reader->error. */
bool segment_reader_open(struct segment_reader *reader, uint64_t number);
/*
 * Returns `bytes` of the file at `offset`, both aligned; valid until the next call. On NULL see
 * reader->error. A bad sector reads as garbage (pages.h).
 */
const uint8_t *
segment_reader_at(struct segment_reader *reader, uint64_t offset, size_t bytes);
/*
 * Returns the valid block at `offset`, usable until the next call. Returns NULL if there is none or
 * it is unreadable; see reader->error.
 */
const uint8_t *segment_reader_block(struct segment_reader *reader,
                                    uint64_t seed,
                                    uint64_t offset,
                                    struct block_header *out_header);
/* Discards the buffered bytes, because the file may have changed. */
void segment_reader_forget(struct segment_reader *reader);
void segment_reader_close(struct segment_reader *reader);
void segment_reader_fini(struct segment_reader *reader);

#endif
