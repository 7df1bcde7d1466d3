/*
 * block.h - a block, the unit that one commit writes: a header, records, and zero padding to a
 * multiple of 4 KiB. block.c begins with the byte layout.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_WAL_BLOCK_H
#define CONSENS_ENGINE_WAL_BLOCK_H

#include "base/fs/files.h"
#include "engine/wal/fields.h"

enum {
    BLOCK_HEADER_BYTES = 208,
    BLOCK_ALIGN_BYTES = FILES_ALIGN_BYTES,
};

struct block_header {
    uint32_t body_bytes; // of the records
    uint32_t record_count;
    uint64_t number; // from 1, without gaps, across segments
    uint64_t floor;  // the last block that was durable when this one was written
    uint64_t boot;
    uint64_t generation;       // of the segment
    struct cs_digest previous; // digest of the previous block; zero in block 1
    // The state of the log after this block, unless a name ends in _before.
    uint32_t epoch;
    struct paxos_ballot promised;
    struct paxos_ballot accepted;
    uint64_t token;
    cs_slot decided;
    cs_slot first_slot; // the lowest slot that this block writes; 0: none
    cs_slot length_before;
    cs_slot length;
    struct paxos_digest chain_before;
    struct paxos_digest chain;
    uint64_t truncation_count; // how many records so far replaced a suffix of the log
    struct cs_digest digest;   // of this block; block_pack() and block_unpack() set it
};

/*
 * The seed of all digests in one segment. The offset is added, so a block is valid at only one
 * position and a misdirected write is detected (W1).
 */
uint64_t block_seed(struct paxos_id incarnation, uint64_t segment, uint64_t generation);

/* The size on disk of a block with `body_bytes` of records. */
size_t block_disk_bytes(size_t body_bytes);

/*
 * Writes the header and padding around the records, which are at block + BLOCK_HEADER_BYTES.
 * `block` has block_disk_bytes() bytes; `offset` is its position in the file.
 */
void block_pack(uint8_t *block,
                struct block_header *header,
                uint64_t seed,
                uint64_t offset);

/* True if a block may begin with this page; out_disk_bytes is then its size. */
bool block_peek(const uint8_t *page, size_t *out_disk_bytes);

/* `bytes` holds the whole block. Returns false if it is invalid or belongs elsewhere. */
bool block_unpack(struct cs_view bytes,
                  uint64_t seed,
                  uint64_t offset,
                  struct block_header *out_header);

struct cs_view block_body(const uint8_t *block, const struct block_header *header);

#endif
