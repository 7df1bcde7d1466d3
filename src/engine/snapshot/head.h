/*
 * head.h - a snapshot's metadata: the header, and the index with the digest of each piece. A piece
 * is a chunk, or the parity (XOR) of a group of chunks.
 *
 * The header's digest identifies the whole file: it covers the digest of the index, which holds
 * those of the chunks.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_SNAPSHOT_HEAD_H
#define CONSENS_ENGINE_SNAPSHOT_HEAD_H

#include "engine/snapshot/chunk.h"
#include "engine/wal/wal.h"

#include "base/digest.h"

enum {
    SNAPSHOT_FORMAT_VERSION = 1,
    SNAPSHOT_HEAD_BYTES = FILES_ALIGN_BYTES,
    SNAPSHOT_GROUP_CHUNKS = 64, // followed by their parity
};

struct snapshot_head {
    // The caller of snapshot_writer_finish() sets these.
    struct paxos_id cluster_id;
    cs_slot slot;              // the last one that the state contains
    struct paxos_digest chain; // chain(slot)
    uint64_t time_ms;          // log time of the slot
    uint64_t revision;
    struct cs_digest state; // kv_digest()
    uint32_t level;         // kv_level(); 0 in files of release 0.1.0

    // The writer sets these.
    uint64_t record_count;
    uint32_t newest_type; // the highest type of all records
    uint64_t chunk_count;
    uint64_t file_bytes;
    struct cs_digest index;  // digest of the index
    struct cs_digest digest; // of this header: identifies the file's content
};

struct snapshot_piece {
    struct cs_digest digest;
    size_t bytes; // padded on disk to a multiple of 4 KiB
    uint64_t offset;
};

/* The base of a log that continues from this snapshot. */
static inline struct wal_base snapshot_base_of(const struct snapshot_head *head)
{
    return (struct wal_base){.slot = head->slot,
                             .chain = head->chain,
                             .time_ms = head->time_ms};
}

/* Rounds up to the alignment of direct I/O. */
size_t snapshot_disk_bytes(size_t bytes);

/* Packs the header into SNAPSHOT_HEAD_BYTES and sets its digest. */
void snapshot_pack_head(uint8_t *page, struct snapshot_head *head);
/* WAL_DAMAGED: not a valid header. WAL_VERSION: written in another release's format. */
enum wal_status snapshot_unpack_head(const uint8_t *page, struct snapshot_head *out_head);

/* ---- the index --------------------------------------------------------------------- */

uint64_t snapshot_piece_count(uint64_t chunk_count);
/* The piece number of a chunk. Both count from 0. */
uint64_t snapshot_piece_of(uint64_t chunk);

/* The size of the index without padding. */
uint64_t snapshot_index_bytes(uint64_t chunk_count);
void snapshot_index_add(struct cs_buffer *index, struct cs_view piece);
void snapshot_index_set(uint8_t *index, uint64_t number, struct cs_view piece);
/* Returns all pieces; free() them. Returns NULL if the index does not match the header. */
struct snapshot_piece *snapshot_unpack_index(const struct snapshot_head *head,
                                             struct cs_view index);

/* True if the bytes match the piece's size and digest. */
bool snapshot_piece_is(const struct snapshot_piece *piece, struct cs_view bytes);

/* XORs the first `bytes` of a piece, a multiple of 4 KiB, into `sum`. */
void snapshot_xor(uint8_t *restrict sum, const uint8_t *restrict piece, size_t bytes);

#endif
