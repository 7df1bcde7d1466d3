/*
 * A snapshot, in units of 4 KiB:
 *
 *   header | pieces | index | index | header
 *
 * The pieces are the chunks and their parity. Each group of 64 chunks, and the last partial group,
 * is followed by its XOR, which is as long as its longest chunk. So any one bad piece per group can
 * be repaired, and one bad copy of the header or index is harmless.
 *
 * The header, little endian:
 *
 *    0   8  "CNSSSNAP"
 *    8   4  format version (1)
 *   12   4  zero
 *   16  16  XXH3-128 of bytes 32 .. 4095, seeded by the version. The same in all versions
 *   32  16  cluster id
 *   48   8  slot
 *   56  16  chain(slot)
 *   72   8  log time of the slot in ms
 *   80   8  revision
 *   88  16  digest of the state
 *  104   8  number of chunks
 *  112   8  bytes of the file
 *  120  16  XXH3-128 of the index
 *  136   8  number of records
 *  144   4  the highest type of all records
 *  148   4  the cluster level
 *  152      zeros up to 4 KiB
 *
 * The index has 24 bytes per piece: its XXH3-128 and its size. Readers ignore its padding, in which
 * a recovered backup has a label (cli/admin/recover_position.h).
 */
#include "engine/snapshot/head.h"

#include "base/alloc.h"
#include "engine/wal/fields.h"

#include <stdlib.h>

enum { ENTRY_BYTES = 24 };

static const uint8_t MAGIC[8] = {'C', 'N', 'S', 'S', 'S', 'N', 'A', 'P'};

size_t snapshot_disk_bytes(size_t bytes)
{
    return (bytes + FILES_ALIGN_BYTES - 1) / FILES_ALIGN_BYTES * FILES_ALIGN_BYTES;
}

/* ---- header ------------------------------------------------------------------------ */

void snapshot_pack_head(uint8_t *page, struct snapshot_head *head)
{
    memset(page, 0, SNAPSHOT_HEAD_BYTES);
    uint8_t *at = page + SEAL_BODY_AT;
    field_put_id(&at, head->cluster_id);
    field_put_u64(&at, head->slot);
    field_put_chain(&at, head->chain);
    field_put_u64(&at, head->time_ms);
    field_put_u64(&at, head->revision);
    field_put_digest(&at, head->state);
    field_put_u64(&at, head->chunk_count);
    field_put_u64(&at, head->file_bytes);
    field_put_digest(&at, head->index);
    field_put_u64(&at, head->record_count);
    field_put_u32(&at, head->newest_type);
    field_put_u32(&at, head->level);
    head->digest = seal_pack(page, MAGIC, SNAPSHOT_FORMAT_VERSION);
}

enum wal_status snapshot_unpack_head(const uint8_t *page, struct snapshot_head *out_head)
{
    uint32_t version = load_u32(page + SEAL_VERSION_AT);
    const uint8_t *at = page + SEAL_DIGEST_AT;
    *out_head = (struct snapshot_head){.digest = field_take_digest(&at)};
    if (!seal_is_intact(page, MAGIC)) {
        return WAL_DAMAGED;
    }
    if (version != SNAPSHOT_FORMAT_VERSION) {
        return WAL_VERSION;
    }
    out_head->cluster_id = field_take_id(&at);
    out_head->slot = field_take_u64(&at);
    out_head->chain = field_take_chain(&at);
    out_head->time_ms = field_take_u64(&at);
    out_head->revision = field_take_u64(&at);
    out_head->state = field_take_digest(&at);
    out_head->chunk_count = field_take_u64(&at);
    out_head->file_bytes = field_take_u64(&at);
    out_head->index = field_take_digest(&at);
    out_head->record_count = field_take_u64(&at);
    out_head->newest_type = field_take_u32(&at);
    out_head->level = field_take_u32(&at);
    return WAL_OK;
}

/* ---- index ------------------------------------------------------------------------- */

uint64_t snapshot_piece_count(uint64_t chunk_count)
{
    uint64_t full_groups = chunk_count / SNAPSHOT_GROUP_CHUNKS;
    return chunk_count + full_groups + (chunk_count % SNAPSHOT_GROUP_CHUNKS != 0);
}

uint64_t snapshot_piece_of(uint64_t chunk)
{
    return chunk + chunk / SNAPSHOT_GROUP_CHUNKS;
}

uint64_t snapshot_index_bytes(uint64_t chunk_count)
{
    return snapshot_piece_count(chunk_count) * ENTRY_BYTES;
}

void snapshot_index_add(struct cs_buffer *index, struct cs_view piece)
{
    snapshot_index_set(buffer_extend(index, ENTRY_BYTES), 0, piece);
}

/*
 * Writes the index entry of one piece. A backup that patches a piece must also replace its entry.
 */
void snapshot_index_set(uint8_t *index, uint64_t number, struct cs_view piece)
{
    uint8_t *at = index + number * ENTRY_BYTES;
    field_put_digest(&at, digest_128(piece.data, piece.bytes, 0));
    field_put_u64(&at, piece.bytes);
}

/* Returns the end offset of the pieces; 0 if one has an impossible size. */
static uint64_t take_pieces(struct snapshot_piece *pieces, struct cs_view index)
{
    uint64_t offset = SNAPSHOT_HEAD_BYTES;
    const uint8_t *end = index.data + index.bytes;
    for (const uint8_t *at = index.data; at < end; pieces++) {
        pieces->digest = field_take_digest(&at);
        uint64_t bytes = field_take_u64(&at);
        if (bytes == 0 || bytes > snapshot_disk_bytes(SNAPSHOT_CHUNK_BYTES_MAX)) {
            return 0;
        }
        pieces->bytes = (size_t)bytes;
        pieces->offset = offset;
        offset += snapshot_disk_bytes((size_t)bytes);
    }
    return offset;
}

struct snapshot_piece *snapshot_unpack_index(const struct snapshot_head *head,
                                             struct cs_view index)
{
    // Checks the count first, so that the next line cannot overflow.
    if (head->chunk_count == 0 || head->chunk_count > index.bytes ||
        index.bytes != snapshot_index_bytes(head->chunk_count) ||
        !field_same_digest(head->index, digest_128(index.data, index.bytes, 0))) {
        return nullptr;
    }
    size_t count = index.bytes / ENTRY_BYTES;
    struct snapshot_piece *pieces = alloc_zeroed(count, sizeof *pieces);
    uint64_t end = take_pieces(pieces, index);
    uint64_t rest = 2 * snapshot_disk_bytes(index.bytes) + SNAPSHOT_HEAD_BYTES;
    if (end == 0 || end + rest != head->file_bytes) {
        free(pieces);
        return nullptr;
    }
    return pieces;
}

bool snapshot_piece_is(const struct snapshot_piece *piece, struct cs_view bytes)
{
    return piece->bytes == bytes.bytes &&
           field_same_digest(piece->digest, digest_128(bytes.data, bytes.bytes, 0));
}

void snapshot_xor(uint8_t *restrict sum, const uint8_t *restrict piece, size_t bytes)
{
    // Compilers turn a loop of fixed length into vector instructions.
    for (size_t page = 0; page < bytes; page += FILES_ALIGN_BYTES) {
        for (size_t i = 0; i < FILES_ALIGN_BYTES; i++) {
            sum[page + i] ^= piece[page + i];
        }
    }
}
