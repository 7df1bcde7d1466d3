/*
 * Reads entries from the log. The index (extents.h) gives the start of a slot's extent, and a
 * cursor advances from there, record by record and block by block.
 *
 * A corrupt block is detected here. Its slots move from the index to the list of lost slots
 * (faults.h), and the slice ends before them.
 */
#include "base/alloc.h"
#include "engine/wal/internal.h"

#include "base/check.h"
#include "base/marks.h"

#include <inttypes.h>
#include <stdlib.h>

struct cursor {
    struct wal *wal;
    const struct extent *extent; // NULL: look the next slot up
    uint64_t offset;             // of the block
    const uint8_t *block;
    struct block_header header;
    struct cs_view rest;          // the block's records after the current one
    struct record_cursor entries; // of the current record
    cs_slot next;                 // the slot to read next
};

static enum wal_status fail_damaged(struct wal *wal, const struct cursor *cursor)
{
    int error = wal->reader.error;
    return wal_set_error(wal, WAL_DAMAGED,
                         "%s is damaged at offset %" PRIu64
                         ": the block with slot %" PRIu64 " %s%s",
                         wal->reader.name, cursor->offset, cursor->next,
                         error == 0 ? "has a wrong digest" : "cannot be read: ",
                         error == 0 ? "" : files_strerror(error).text);
}

static enum wal_status fail_before(struct wal *wal, cs_slot slot)
{
    return wal_set_error(wal, WAL_BEFORE,
                         "the log begins after slot %" PRIu64 ", and slot %" PRIu64
                         " was requested",
                         wal->begin, slot);
}

/* The valid block at this position, usable until the next read; or NULL. */
static const uint8_t *read_block(struct wal *wal,
                                 uint64_t segment,
                                 uint64_t offset,
                                 struct block_header *out_header)
{
    return segment_reader_open(&wal->reader, segment)
               ? segment_reader_block(&wal->reader, wal_log_file(wal, segment)->seed,
                                      offset, out_header)
               : nullptr;
}

/* Reads the block at cursor->offset. */
static enum wal_status load_block(struct cursor *cursor)
{
    struct wal *wal = cursor->wal;
    cursor->block =
        read_block(wal, cursor->extent->place.segment, cursor->offset, &cursor->header);
    if (cursor->block == nullptr) {
        return fail_damaged(wal, cursor);
    }
    cursor->rest = block_body(cursor->block, &cursor->header);
    cursor->entries = (struct record_cursor){};
    return WAL_OK;
}

/* Moves to the next record with entries, in this block or a later one. */
static enum wal_status next_record(struct cursor *cursor)
{
    while (cursor->entries.left_count == 0) {
        struct record record = {};
        if (cursor->rest.bytes == 0) {
            cursor->offset += block_disk_bytes(cursor->header.body_bytes);
            enum wal_status status = load_block(cursor);
            if (status != WAL_OK) {
                return status;
            }
            continue;
        }
        if (!record_take(&cursor->rest, &record)) {
            return fail_damaged(cursor->wal, cursor);
        }
        // Skips REPAIR records of other slots.
        if (record_changes_log(record.persist.kind) ||
            record.persist.first_slot == cursor->next) {
            cursor->entries = record_entries(&record);
        }
    }
    return WAL_OK;
}

/* Takes the next entry of the extent. `out_payload` is valid until the next call. */
static enum wal_status take_next(struct cursor *cursor,
                                 struct paxos_entry *out_entry,
                                 struct cs_view *out_payload)
{
    enum wal_status status = next_record(cursor);
    if (status != WAL_OK) {
        return status;
    }
    (void)record_take_entry(&cursor->entries, out_entry, out_payload);
    if (out_entry->slot != cursor->next) {
        return fail_damaged(cursor->wal, cursor);
    }
    cursor->next++;
    return WAL_OK;
}

/* Looks up the extent of cursor->next and moves to this slot. */
static enum wal_status enter_extent(struct cursor *cursor)
{
    cs_slot wanted = cursor->next;
    cursor->extent = extents_find(&cursor->wal->extents, wanted);
    CHECK(cursor->extent != nullptr);
    const struct extent_place *place = &cursor->extent->place;
    cursor->offset = place->offset_bytes;
    cursor->next = cursor->extent->from;
    enum wal_status status = load_block(cursor);
    if (status != WAL_OK) {
        return status;
    }
    size_t skipped = place->record_at_bytes - BLOCK_HEADER_BYTES;
    if (skipped > cursor->rest.bytes) {
        return fail_damaged(cursor->wal, cursor);
    }
    cursor->rest = view_of(cursor->rest.data + skipped, cursor->rest.bytes - skipped);
    struct paxos_entry entry = {};
    struct cs_view payload = {};
    while (status == WAL_OK && cursor->next < wanted) {
        status = take_next(cursor, &entry, &payload);
    }
    return status;
}

/* Takes the entry of cursor->next, which must not be lost. */
static enum wal_status
take(struct cursor *cursor, struct paxos_entry *out_entry, struct cs_view *out_payload)
{
    if (cursor->extent == nullptr || cursor->next > cursor->extent->last) {
        enum wal_status status = enter_extent(cursor);
        if (status != WAL_OK) {
            return status;
        }
    }
    return take_next(cursor, out_entry, out_payload);
}

/* ---- lost slots -------------------------------------------------------------------- */

/* Finds chain(slot) and moves the cursor past this slot. False if it cannot be read. */
static bool
read_chain(struct cursor *cursor, cs_slot slot, struct paxos_digest *out_chain)
{
    const struct wal *wal = cursor->wal;
    *out_chain = (struct paxos_digest){};
    cursor->extent = nullptr;
    cursor->next = slot + 1;
    const struct wal_fault *fault = faults_find(&wal->faults, slot);
    if (fault != nullptr && fault->last == slot && fault->knows_after) {
        *out_chain = fault->after_chain;
        return true;
    }
    if (slot == wal->superblock.base.slot) {
        *out_chain = wal->superblock.base.chain;
        return true;
    }
    if (fault != nullptr) {
        return false;
    }
    cursor->next = slot;
    struct paxos_entry entry = {};
    struct cs_view payload = {};
    bool is_read = take(cursor, &entry, &payload) == WAL_OK;
    *out_chain = entry.chain;
    return is_read;
}

bool wal_read_chain(struct wal *wal, cs_slot slot, struct paxos_digest *out_chain)
{
    struct cursor cursor = {.wal = wal};
    return read_chain(&cursor, slot, out_chain);
}

/* The slot at which the cursor failed. */
static cs_slot failed_slot(const struct cursor *cursor)
{
    CHECK(cursor->extent != nullptr);
    cs_slot first = cursor->extent->first;
    return cursor->next > first ? cursor->next : first;
}

/*
 * Finds the first valid block after the damaged one at `offset`, in the same extent. Its header
 * gives the last lost slot and its chain. `out_place` is where the slots after the damage begin. If
 * the damaged block held no slots, fault->last is below fault->first.
 */
static enum wal_status find_next_block(struct wal *wal,
                                       uint64_t offset,
                                       struct wal_fault *fault,
                                       struct extent_place *out_place)
{
    const struct extent *run = extents_find(&wal->extents, fault->first);
    uint64_t end = run->place.offset_bytes + EXTENT_SPAN_BYTES;
    *out_place = (struct extent_place){};
    fault->last = run->last;
    for (uint64_t at = offset + BLOCK_ALIGN_BYTES; at < end; at += BLOCK_ALIGN_BYTES) {
        struct block_header header = {};
        const uint8_t *block = read_block(wal, run->place.segment, at, &header);
        if (block == nullptr && wal->reader.error != 0) {
            const struct cursor there = {.wal = wal, .offset = at, .next = fault->first};
            return fail_damaged(wal, &there);
        }
        if (block == nullptr || header.length_before < fault->first - 1 ||
            header.length_before > run->last) {
            continue; // damaged, too, or not of this extent
        }
        fault->last = header.length_before;
        fault->after_chain = header.chain_before;
        fault->knows_after = true;
        *out_place = (struct extent_place){.segment = run->place.segment,
                                           .offset_bytes = at,
                                           .record_at_bytes = BLOCK_HEADER_BYTES,
                                           .block = header.number};
        break;
    }
    return WAL_OK;
}

/* Finds the chain before the lost range; extends the range if that cannot be read. */
static enum wal_status find_chain_before(struct wal *wal, struct wal_fault *fault)
{
    struct cursor cursor = {.wal = wal};
    while (fault->first > wal->begin &&
           faults_find(&wal->faults, fault->first - 1) == nullptr &&
           !read_chain(&cursor, fault->first - 1, &fault->before_chain)) {
        if (wal->reader.error != 0) {
            return WAL_DAMAGED; // a failed read does not prove that the slot is lost
        }
        fault->first--;
    }
    return WAL_OK;
}

/*
 * Marks the slots of the damaged block at `offset`, from `slot` on, as lost, along with unreadable
 * slots before them. After a read error (an errno, not a wrong digest) nothing is marked.
 */
static enum wal_status mark_lost(struct wal *wal, cs_slot slot, uint64_t offset)
{
    struct wal_fault fault = {.first = slot};
    struct extent_place place;
    enum wal_status status = find_next_block(wal, offset, &fault, &place);
    bool is_lost = fault.last >= slot;
    if (status == WAL_OK && is_lost) {
        status = find_chain_before(wal, &fault);
    }
    if (status != WAL_OK) {
        return status;
    }
    cs_slot last = extents_drop_rest(&wal->extents, slot);
    extents_fill(&wal->extents, fault.last + 1, (uint32_t)(last - fault.last), &place);
    for (cs_slot before = slot - 1; before >= fault.first && is_lost; before--) {
        (void)extents_drop_rest(&wal->extents, before);
    }
    if (is_lost) {
        MARK(W3);
        faults_add(&wal->faults, &fault);
        wal_settle_begin(wal);
    }
    return WAL_OK;
}

/* ---- slices ------------------------------------------------------------------------ */

struct limits {
    cs_slot last;
    uint32_t max_entries;
    uint64_t max_bytes;
};

static void add_entry(struct wal_slice *slice,
                      const struct paxos_entry *entry,
                      struct cs_view payload)
{
    uint32_t at = slice->entry_count++;
    slice->entries[at] = *entry;
    slice->payloads[at].bytes = payload.bytes;
    buffer_append(&slice->bytes, payload.data, payload.bytes);
}

/* Sets the views into slice->bytes, which is no longer reallocated. */
static void set_payload_views(struct wal_slice *slice)
{
    const uint8_t *at = slice->bytes.data;
    for (uint32_t i = 0; i < slice->entry_count; i++) {
        slice->payloads[i].data = at;
        at = at == nullptr ? nullptr : at + slice->payloads[i].bytes;
    }
}

/* True if cursor->next is lost: the slice then ends here. */
static bool is_next_lost(const struct cursor *cursor, struct wal_slice *slice)
{
    const struct wal_fault *fault = faults_find(&cursor->wal->faults, cursor->next);
    if (fault != nullptr) {
        slice->fault = *fault;
    }
    return fault != nullptr;
}

struct taken {
    struct paxos_entry entry;
    struct cs_view payload;
    bool is_lost; // it has just been marked as lost
};

/* Takes the next entry, which must continue `previous` where that chain is known. */
static enum wal_status take_checked(struct cursor *cursor,
                                    const struct paxos_digest *previous,
                                    struct taken *out)
{
    cs_slot wanted = cursor->next;
    *out = (struct taken){};
    enum wal_status status = take(cursor, &out->entry, &out->payload);
    cs_slot failed = status == WAL_OK ? wanted : failed_slot(cursor);
    bool is_right =
        previous == nullptr ||
        digest_equal(paxos_chain_next(*previous, &out->entry), out->entry.chain);
    if (status == WAL_OK && !is_right) {
        status = fail_damaged(cursor->wal, cursor);
    }
    if (status != WAL_DAMAGED || cursor->wal->reader.error != 0) {
        return status;
    }
    // If an earlier slot of the extent failed, the next round finds `wanted`.
    out->is_lost = true;
    status = mark_lost(cursor->wal, failed, cursor->offset);
    cursor->next = wanted;
    cursor->extent = nullptr;
    return status;
}

static enum wal_status
collect(struct cursor *cursor, const struct limits *limits, struct wal_slice *slice)
{
    struct paxos_digest previous = slice->before_chain;
    struct taken taken;
    while (slice->entry_count < limits->max_entries && cursor->next <= limits->last) {
        if (cursor->next <= cursor->wal->begin) { // mark_lost() may just have moved it
            return slice->entry_count > 0 ? WAL_OK
                                          : fail_before(cursor->wal, cursor->next);
        }
        if (is_next_lost(cursor, slice)) {
            return WAL_OK;
        }
        bool is_known = slice->entry_count > 0 || !slice->is_before_lost;
        enum wal_status status =
            take_checked(cursor, is_known ? &previous : nullptr, &taken);
        if (status != WAL_OK) {
            return status;
        }
        if (taken.is_lost) {
            continue;
        }
        if (slice->entry_count > 0 &&
            slice->bytes.bytes + taken.payload.bytes > limits->max_bytes) {
            return WAL_OK;
        }
        previous = taken.entry.chain;
        add_entry(slice, &taken.entry, taken.payload);
    }
    return WAL_OK;
}

/* Finds the chain before the slice. Slots that prove unreadable are marked as lost. */
static enum wal_status
find_slice_begin(struct cursor *cursor, cs_slot slot, struct wal_slice *slice)
{
    struct wal *wal = cursor->wal;
    while (slot >= wal->begin && !read_chain(cursor, slot, &slice->before_chain)) {
        slice->is_before_lost = faults_find(&wal->faults, slot) != nullptr;
        if (slice->is_before_lost) {
            break;
        }
        if (wal->reader.error != 0) {
            return WAL_DAMAGED;
        }
        enum wal_status status = mark_lost(wal, failed_slot(cursor), cursor->offset);
        if (status != WAL_OK) {
            return status;
        }
        const struct wal_fault *fault = faults_find(&wal->faults, slot);
        if (fault != nullptr) {
            slice->fault = *fault;
            break;
        }
    }
    cursor->extent = slice->fault.first != 0 ? nullptr : cursor->extent;
    cursor->next = slot + 1;
    return WAL_OK;
}

/* Empties the slice, and keeps the memory for payloads. */
static void recycle(struct wal_slice *slice)
{
    struct cs_buffer bytes = slice->bytes;
    bytes.bytes = 0;
    free(slice->entries);
    free(slice->payloads);
    *slice = (struct wal_slice){.bytes = bytes};
}

static void free_large_buffer(struct segment_reader *reader)
{
    if (reader->capacity_bytes > WAL_READ_IDLE_BYTES) {
        segment_reader_fini(reader);
    }
}

enum wal_status wal_read(struct wal *wal,
                         cs_slot first,
                         cs_slot last,
                         uint32_t max_entries,
                         uint64_t max_bytes,
                         struct wal_slice *out_slice)
{
    CHECK(first > 0);
    CHECK(first <= last);
    CHECK(max_entries > 0);
    recycle(out_slice);
    const struct limits limits = {
        .last = last < wal->state.length ? last : wal->state.length,
        .max_entries = max_entries,
        .max_bytes = max_bytes,
    };
    if (first <= wal->begin) {
        return fail_before(wal, first);
    }
    if (first > limits.last) {
        return WAL_OK;
    }
    uint64_t count = limits.last - first + 1;
    count = count < max_entries ? count : max_entries;
    out_slice->entries = alloc_zeroed((size_t)count, sizeof *out_slice->entries);
    out_slice->payloads = alloc_zeroed((size_t)count, sizeof *out_slice->payloads);
    if (wal->reader.number >= wal->reader_active) {
        segment_reader_forget(&wal->reader); // blocks may have been added to this file
    }
    wal->reader_active = wal->segment.number;
    struct cursor cursor = {.wal = wal};
    enum wal_status status = find_slice_begin(&cursor, first - 1, out_slice);
    if (status == WAL_OK && out_slice->fault.first == 0) {
        status = collect(&cursor, &limits, out_slice);
    }
    free_large_buffer(&wal->reader);
    if (status != WAL_OK) {
        wal_slice_fini(out_slice);
        return status;
    }
    set_payload_views(out_slice);
    return WAL_OK;
}

void wal_slice_fini(struct wal_slice *slice)
{
    free(slice->entries);
    free(slice->payloads);
    buffer_fini(&slice->bytes);
    *slice = (struct wal_slice){};
}
