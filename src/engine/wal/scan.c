/*
 * Scans the log from its first block to its end. The recovery table classifies each position.
 */
#include "engine/wal/scan.h"

#include "base/extremes.h"
#include "engine/wal/recovery.h"

#include "base/check.h"

#include <inttypes.h>
#include <string.h>

struct found { // at the position where the next block should begin
    struct recovery_observation observation;
    const uint8_t *block; // if is_valid; until the next read
    struct block_header header;
    struct log_state after; // if is_chained
};

bool scan_has_segment(const struct wal_scan *scan)
{
    return scan->number > scan->wal->superblock.deleted_segments;
}

/* ---- error messages ---------------------------------------------------------------- */

enum wal_status scan_fail_unreadable(struct wal_scan *scan, uint64_t offset)
{
    return wal_set_error(
        scan->wal, WAL_DAMAGED, "%s cannot be read at offset %" PRIu64 ": %s. %s",
        scan->reader.name, offset,
        scan->reader.error == 0 ? "the file ends there"
                                : files_strerror(scan->reader.error).text,
        wal_advice(scan->wal));
}

/* Only a single node refuses to start: in a cluster the node becomes a learner. */
static enum wal_status fail_short(struct wal_scan *scan)
{
    return wal_set_error(
        scan->wal, WAL_AMNESIA,
        "the log ends after block %" PRIu64 ", but it once had block %" PRIu64
        " in log-%010" PRIu64
        ". This directory has lost files, or some of them are older copies. If the "
        "original files were moved, put them back. %s",
        scan->wal->block, scan->wal->superblock.floor_block,
        scan->wal->superblock.floor_segment, wal_advice(scan->wal));
}

/* ---- segments ---------------------------------------------------------------------- */

enum wal_status scan_read_next_header(struct wal_scan *scan,
                                      struct segment_header *out_header,
                                      bool *out_is_valid)
{
    if (!segment_reader_open(&scan->reader, scan->number + 1)) {
        return scan_fail_unreadable(scan, 0);
    }
    const uint8_t *page = segment_reader_at(&scan->reader, 0, SEGMENT_HEADER_BYTES);
    if (page == nullptr) {
        return scan_fail_unreadable(scan, 0);
    }
    enum segment_status header_status = segment_unpack_header(page, out_header);
    if (header_status == SEGMENT_OTHER) {
        return wal_set_error(
            scan->wal, WAL_VERSION,
            "%s was written by another release of consens. Start that release. "
            "Nothing was changed.",
            scan->reader.name);
    }
    if (header_status == SEGMENT_VALID &&
        !id_equal(out_header->incarnation, scan->wal->superblock.incarnation)) {
        return wal_set_error(
            scan->wal, WAL_DAMAGED,
            "%s belongs to the log of another node: it is in the wrong directory. "
            "Nothing was changed. Put this node's own file back.",
            scan->reader.name);
    }
    *out_is_valid =
        header_status == SEGMENT_VALID && out_header->number == scan->number + 1;
    return WAL_OK;
}

/* Checks whether the next segment continues after wal->block. */
static enum wal_status check_next_segment(struct wal_scan *scan,
                                          struct segment_header *header,
                                          bool *out_follows)
{
    const struct wal *wal = scan->wal;
    bool is_valid = false;
    enum wal_status status = scan_read_next_header(scan, header, &is_valid);
    *out_follows = status == WAL_OK && is_valid &&
                   header->first_block == wal->block + 1 &&
                   field_same_digest(header->previous, wal->digest);
    return status;
}

void scan_enter_segment(struct wal_scan *scan, const struct segment_header *header)
{
    scan->number = header->number;
    scan->generation = header->generation;
    scan->offset = SEGMENT_HEADER_BYTES;
    scan->seed = block_seed(header->incarnation, header->number, header->generation);
    scan->result->used_bytes = scan->offset;
    const struct log_file file = {scan->seed,
                                  header->has_state ? header->length : UINT64_MAX,
                                  scan->reader.file_bytes};
    wal_add_log_file(scan->wal, file);
    if (scan->wal->settings.progress != nullptr) {
        atomic_store(&scan->wal->settings.progress->file, scan->wal->log_file_count);
    }
}

/* ---- examining a position ---------------------------------------------------------- */

bool scan_is_zero(const uint8_t *data, size_t bytes)
{
    return data[0] == 0 && memcmp(data, data + 1, bytes - 1) == 0;
}

bool scan_is_inside(const struct wal_scan *scan, uint64_t offset, size_t bytes)
{
    return offset <= scan->reader.file_bytes && bytes <= scan->reader.file_bytes - offset;
}

/* Applies the block's records. False if they cannot follow or contradict the header. */
static bool apply_records(const struct found *found, struct log_state *after)
{
    const struct block_header *header = &found->header;
    struct cs_view rest = block_body(found->block, header);
    struct record record = {};
    uint32_t count = 0;
    while (record_take(&rest, &record)) {
        if (!log_state_apply(after, &record)) {
            return false;
        }
        count++;
    }
    if (count == 0 && paxos_ballot_compare(after->promised, header->promised) < 0) {
        // This is the first block after the directory was found stale: the log lacked this promise,
        // and only the superblock had it.
        after->promised = header->promised;
    }
    return rest.bytes == 0 && count == header->record_count &&
           after->length == header->length && digest_equal(after->chain, header->chain) &&
           after->token == header->token &&
           after->truncation_count == header->truncation_count &&
           paxos_ballot_compare(after->promised, header->promised) == 0 &&
           paxos_ballot_compare(after->accepted, header->accepted) == 0;
}

bool scan_is_next_block(const struct wal_scan *scan, const struct block_header *header)
{
    const struct wal *wal = scan->wal;
    return header->number == wal->block + 1 &&
           field_same_digest(header->previous, wal->digest) &&
           header->length_before == wal->state.length &&
           digest_equal(header->chain_before, wal->state.chain);
}

/* Examines scan->offset alone, ignoring later data. */
static enum wal_status observe_place(struct wal_scan *scan, struct found *found)
{
    struct recovery_observation *observation = &found->observation;
    const struct superblock *superblock = &scan->wal->superblock;
    *found = (struct found){};
    observation->superblock = SUPERBLOCK_VALID;
    observation->asks_block = true;
    observation->is_below_floor = scan->wal->block + 1 <= superblock->floor_block;
    if (!scan_is_inside(scan, scan->offset, BLOCK_ALIGN_BYTES)) {
        observation->is_blank = true; // the segment is full
        return WAL_OK;
    }
    const uint8_t *page =
        segment_reader_at(&scan->reader, scan->offset, BLOCK_ALIGN_BYTES);
    if (page == nullptr) {
        return scan_fail_unreadable(scan, scan->offset);
    }
    observation->is_blank = scan_is_zero(page, BLOCK_ALIGN_BYTES);
    found->block =
        segment_reader_block(&scan->reader, scan->seed, scan->offset, &found->header);
    if (scan->reader.error != 0) {
        return scan_fail_unreadable(scan, scan->offset);
    }
    observation->is_valid = found->block != nullptr;
    if (observation->is_valid && scan_is_next_block(scan, &found->header)) {
        found->after = scan->wal->state;
        observation->is_chained = apply_records(found, &found->after);
        // A valid, correctly linked block whose records cannot follow is not a torn write.
        observation->has_evidence = !observation->is_chained;
    }
    return WAL_OK;
}

/* Searches the rest of the segment for proof that the missing block was durable. */
static enum wal_status find_evidence(struct wal_scan *scan, bool *has_evidence)
{
    uint64_t missing = scan->wal->block + 1;
    uint64_t offset = scan->offset;
    while (!*has_evidence && scan_is_inside(scan, offset, BLOCK_ALIGN_BYTES)) {
        const uint8_t *page = segment_reader_at(&scan->reader, offset, BLOCK_ALIGN_BYTES);
        if (page != nullptr && !scan_is_zero(page, BLOCK_ALIGN_BYTES)) {
            scan->result->used_bytes = offset + BLOCK_ALIGN_BYTES;
            struct block_header header = {};
            bool is_valid = segment_reader_block(&scan->reader, scan->seed, offset,
                                                 &header) != nullptr;
            if (is_valid && header.floor >= missing) {
                *has_evidence = true;
            }
        }
        if (scan->reader.error != 0) {
            return scan_fail_unreadable(scan, offset);
        }
        offset += BLOCK_ALIGN_BYTES;
    }
    return WAL_OK;
}

/* Examines where the next block should begin: at scan->offset, or in the next segment. */
static enum wal_status observe(struct wal_scan *scan, struct found *found)
{
    enum wal_status status = observe_place(scan, found);
    struct recovery_observation *observation = &found->observation;
    while (status == WAL_OK && !observation->is_chained &&
           scan->number < scan->last_segment) {
        struct segment_header header = {};
        bool follows = false;
        status = check_next_segment(scan, &header, &follows);
        if (status != WAL_OK || !follows) {
            // A segment gets its name only after all blocks before it are durable.
            observation->has_evidence = true;
            break;
        }
        scan_enter_segment(scan, &header);
        status = observe_place(scan, found);
    }
    if (status == WAL_OK && !observation->is_chained && !observation->has_evidence &&
        scan_has_segment(scan)) {
        status = find_evidence(scan, &observation->has_evidence);
    }
    return status;
}

/* ---- accepting a block ------------------------------------------------------------- */

static void add_entries(struct tail *tail, const struct record *record)
{
    bool is_repair = record->persist.kind == PAXOS_PERSIST_REPAIR;
    if (!is_repair && record_writes_slots(record->persist.kind)) {
        tail_truncate(tail, record->persist.first_slot - 1);
    }
    struct record_cursor cursor = record_entries(record);
    struct paxos_entry entry = {};
    struct cs_view payload = {};
    while (record_take_entry(&cursor, &entry, &payload)) {
        if (is_repair) {
            tail_fill(tail, &entry);
        } else {
            tail_append(tail, &entry);
        }
    }
}

static void accept_block(struct wal_scan *scan, const struct found *found)
{
    struct wal *wal = scan->wal;
    struct cs_view body = block_body(found->block, &found->header);
    struct cs_view rest = body;
    struct record record = {};
    wal->block = found->header.number;
    wal_index_entries(wal, body, scan->number, scan->offset);
    while (record_take(&rest, &record)) {
        add_entries(scan->tail, &record);
    }
    wal->state = found->after;
    wal->reported_block = records_are_reported(body) ? wal->block : wal->reported_block;
    wal->digest = found->header.digest;
    scan->result->last_segment = scan->number;
    scan->result->last_offset = scan->offset;
    scan->result->last_bytes = block_disk_bytes(found->header.body_bytes);
    scan->result->highest_boot = larger(scan->result->highest_boot, found->header.boot);
    if (found->header.record_count > 0 &&
        found->header.boot > scan->result->record_boot) {
        scan->result->record_boot = found->header.boot;
    }
    scan->offset += scan->result->last_bytes;
    scan->result->used_bytes = scan->offset;
}

static void finish(struct wal_scan *scan)
{
    struct wal *wal = scan->wal;
    wal->segment = (struct wal_segment){
        .number = scan->number,
        .generation = scan->generation,
        .seed = scan->seed,
        .bytes = scan_has_segment(scan) ? scan->reader.file_bytes : 0,
        .offset = scan->offset,
    };
}

/*
 * Acts on the table's decision for a position without a next block. If `*out_continues`, the log
 * continues at the new scan->offset.
 */
static enum wal_status apply_decision(struct wal_scan *scan,
                                      enum recovery_decision decision,
                                      bool *out_continues)
{
    *out_continues = false;
    switch (decision) {
    case RECOVERY_TRUNCATE:
    case RECOVERY_END:
        scan->result->is_torn = decision == RECOVERY_TRUNCATE;
        return WAL_OK;
    case RECOVERY_DAMAGED:
        return damage_skip(scan, out_continues);
    case RECOVERY_AMNESIA:
        scan->result->is_short = true;
        return wal_is_alone(scan->wal) ? fail_short(scan) : WAL_OK;
    case RECOVERY_ACCEPT:
    case RECOVERY_FORMAT:
    case RECOVERY_OTHER:
    case RECOVERY_UNREADABLE:
        break;
    }
    CHECK(false); // the caller handles ACCEPT; the others are about the superblock
}

/* True if earlier segments are deleted, or if the log began after a restored snapshot (C9). */
static bool begins_late(struct wal_scan *scan)
{
    struct segment_header header = {};
    bool is_valid = false;
    if (scan->number > 0 || scan->wal->superblock.base.slot == 0) {
        return scan->number > 0;
    }
    return scan_read_next_header(scan, &header, &is_valid) == WAL_OK && is_valid &&
           header.has_state && header.first_block == 1 && header.length > 0;
}

static enum wal_status scan_blocks(struct wal_scan *scan)
{
    bool continues = true;
    enum wal_status status = WAL_OK;
    if (scan->number < scan->last_segment && begins_late(scan)) {
        // As after damage, the next header provides the preceding state.
        status = damage_skip(scan, &continues);
    }
    while (status == WAL_OK && continues) {
        struct found found;
        status = observe(scan, &found);
        if (status != WAL_OK) {
            return status;
        }
        enum recovery_decision decision = recovery_decide(&found.observation);
        if (decision == RECOVERY_ACCEPT) {
            accept_block(scan, &found);
            continue;
        }
        status = apply_decision(scan, decision, &continues);
    }
    finish(scan);
    return status;
}

enum wal_status scan_log(struct wal *wal,
                         uint64_t last_segment,
                         struct tail *tail,
                         struct scan_result *out_result)
{
    *out_result = (struct scan_result){};
    struct wal_scan scan = {.wal = wal,
                            .tail = tail,
                            .result = out_result,
                            .last_segment = last_segment,
                            .number = wal->superblock.deleted_segments};
    if (wal->settings.progress != nullptr) {
        atomic_store(&wal->settings.progress->files, minus(last_segment, scan.number));
    }
    segment_reader_init(&scan.reader, &wal->files, SEGMENT_CHUNK_BYTES);
    enum wal_status status = scan_blocks(&scan);
    segment_reader_fini(&scan.reader);
    return status;
}
