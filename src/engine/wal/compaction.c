/*
 * Compaction: moves the beginning of the log past a snapshot, so that old segments can be deleted.
 *
 * One write of the superblock names the snapshot and the last obsolete segment. A crash before it
 * leaves the log unchanged; a crash after it leaves only files that the next start removes
 * (old_files.c).
 *
 * The log still serves slots before its base that remain in its segments, so that a slightly
 * lagging node needs no snapshot.
 */
#include "engine/wal/internal.h"
#include "engine/wal/snapshot_files.h"

#include "base/check.h"
#include "base/extremes.h"

void wal_settle_begin(struct wal *wal)
{
    const struct wal_base *base = &wal->superblock.base;
    faults_forget(&wal->faults, base->slot, base->chain);
    cs_slot first = extents_run_first(&wal->extents, base->slot);
    // The chain before the range is unknown, so its first slot provides only its own chain.
    wal->begin = first < base->slot ? first : base->slot;
}

void wal_forget_segments(struct wal *wal, uint64_t last)
{
    uint64_t count = last - wal->superblock.deleted_segments;
    if (count == 0) {
        return;
    }
    wal_drop_log_files(wal, count);
    extents_forget(&wal->extents, last);
    if (wal->reader.number <= last) {
        segment_reader_close(&wal->reader);
    }
    wal->superblock.deleted_segments = last;
    wal->has_old_files = true;
}

/*
 * The last segment that holds no slot after `slot`. All slots beyond the length in a segment's
 * header were written after that header.
 */
static uint64_t last_before(const struct wal *wal, cs_slot slot)
{
    uint64_t first = wal->segment.number;
    while (first > wal->superblock.deleted_segments + 1 &&
           wal_log_file(wal, first)->length > slot) {
        first--;
    }
    return first - 1;
}

static uint64_t find_last_obsolete(const struct wal *wal, const struct wal_base *base)
{
    uint64_t covered = last_before(wal, base->slot);
    uint64_t unneeded = last_before(wal, base->keep.slot);
    bool is_kept =
        unneeded < covered &&
        (covered - unneeded) * wal->settings.segment_bytes <= base->keep.bytes_max;
    return is_kept ? unneeded : covered;
}

/*
 * The first slot in the segments from this one on. The header's length covers damaged slots. The
 * index covers those that were written again, after a truncation or for a repair.
 */
static cs_slot find_first_slot(const struct wal *wal, uint64_t segment)
{
    const cs_slot length = wal_log_file(wal, segment)->length;
    const cs_slot first = length == UINT64_MAX ? 1 : length + 1;
    for (size_t i = 0; i < wal->extents.count; i++) {
        if (wal->extents.items[i].place.segment >= segment) {
            return smaller(first, wal->extents.items[i].first);
        }
    }
    return first;
}

cs_slot wal_first_slot(const struct wal *wal)
{
    const struct superblock *superblock = &wal->superblock;
    const cs_slot next = superblock->base.slot + 1;
    return wal->log_file_count == 0
               ? next
               : smaller(next, find_first_slot(wal, superblock->deleted_segments + 1));
}

enum wal_status wal_set_base(struct wal *wal, const struct wal_base *base)
{
    if (wal->has_failed) {
        return WAL_FAILED;
    }
    CHECK(base->slot > wal->superblock.base.slot);
    CHECK(base->slot <= wal->state.length);
    // Without a ready segment the log goes on in this one, and wal_first_slot() shows that.
    if (find_first_slot(wal, wal->segment.number) <= base->keep.erased_slot &&
        wal_has_next_segment(wal) && wal_end_segment(wal) == WAL_FAILED) {
        return WAL_FAILED;
    }
    wal->superblock.base = *base;
    wal->superblock.base.keep = (struct wal_keep){};
    wal_forget_segments(wal, find_last_obsolete(wal, base));
    wal_settle_begin(wal);
    wal->has_old_files = true; // at least the previous snapshot
    return wal_write_superblock(wal);
}

void wal_find_compacted(struct wal *wal,
                        cs_slot *out_slot,
                        struct paxos_digest *out_chain)
{
    const struct wal_base *base = &wal->superblock.base;
    *out_slot = wal->begin;
    if (!wal_read_chain(wal, wal->begin, out_chain)) {
        *out_slot = base->slot;
        *out_chain = base->chain;
    }
}

uint64_t wal_bytes_after(const struct wal *wal, cs_slot slot)
{
    const struct wal_fault *fault = faults_find(&wal->faults, slot + 1);
    cs_slot first = fault != nullptr ? fault->last + 1 : slot + 1;
    const struct extent *extent = extents_find(&wal->extents, first);
    if (extent == nullptr) {
        return 0;
    }
    uint64_t segments = wal->segment.number - extent->place.segment;
    uint64_t end = segments * wal->settings.segment_bytes + wal->segment.offset;
    return end > extent->place.offset_bytes ? end - extent->place.offset_bytes : 0;
}

uint64_t wal_segment_bytes(const struct wal *wal)
{
    return wal->log_file_bytes;
}

uint64_t wal_snapshot_bytes(const struct wal *wal)
{
    const struct files *files = &wal->files;
    char name[FILES_NAME_BYTES];
    snapshot_name(name, SNAPSHOT_FINISHED, wal->superblock.base.slot);
    int handle = files->open_file(files->context, name, false);
    if (handle < 0) {
        return 0;
    }
    int64_t bytes = files->size_of(files->context, handle);
    (void)files->close_file(files->context, handle);
    return bytes < 0 ? 0 : (uint64_t)bytes;
}
