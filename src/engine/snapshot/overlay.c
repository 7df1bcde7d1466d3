/*
 * A backup must not contain the cluster's login key. To avoid a second copy of the snapshot on
 * disk, patches replace that record while the file is sent. Further patches keep the parity, the
 * indexes and the headers valid.
 */
#include "engine/snapshot/overlay.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/level.h"

void overlay_fini(struct overlay *overlay)
{
    for (uint32_t i = 0; i < overlay->count; i++) {
        buffer_fini(&overlay->patches[i].bytes);
    }
    *overlay = (struct overlay){};
}

static void
add_patch(struct overlay *overlay, uint64_t offset, const uint8_t *data, size_t bytes)
{
    CHECK(overlay->count < OVERLAY_PATCHES_MAX);
    struct overlay_patch *patch = &overlay->patches[overlay->count++];
    patch->offset = offset;
    buffer_append(&patch->bytes, data, bytes);
}

/*
 * XORs `change` into the piece at reader->data, and records the patch and the new digest. A damaged
 * piece gets zeros and keeps its old digest, so that readers still see the damage.
 */
static void change_piece(struct overlay *overlay,
                         struct snapshot_reader *reader,
                         uint64_t number,
                         size_t at,
                         struct cs_view change)
{
    const struct snapshot_piece *piece = &reader->pieces[number];
    const struct cs_view whole = view_of(reader->data, piece->bytes);
    bool is_intact = snapshot_piece_is(piece, whole);
    for (size_t i = 0; i < change.bytes; i++) {
        reader->data[at + i] = is_intact ? reader->data[at + i] ^ change.data[i] : 0;
    }
    if (is_intact) {
        snapshot_index_set(reader->index, number, whole);
    }
    add_patch(overlay, piece->offset + at, reader->data + at, change.bytes);
}

/*
 * Replaces the record at offset `at` of the chunk in reader->data with `records` of the same size.
 * `records` becomes the XOR of old and new, which patches both the chunk and its parity.
 */
static void replace_record(struct overlay *overlay,
                           struct snapshot_reader *reader,
                           uint64_t chunk,
                           size_t at,
                           struct cs_buffer *records)
{
    struct state_record record;
    reader->head.record_count--;
    for (struct cs_view rest = view_of_buffer(records);
         state_record_take(&rest, &record);) {
        reader->head.record_count++;
    }
    for (size_t i = 0; i < records->bytes; i++) {
        records->data[i] ^= reader->data[at + i];
    }
    change_piece(overlay, reader, snapshot_piece_of(chunk), at, view_of_buffer(records));
    change_piece(overlay, reader, snapshot_reader_parity(reader, chunk), at,
                 view_of_buffer(records));
}

/*
 * Offers each record to `edit`, and patches the one that it replaces. True: the search has ended.
 */
static bool search_chunk(struct overlay *overlay,
                         struct snapshot_reader *reader,
                         uint64_t chunk,
                         state_record_editor edit)
{
    struct cs_view rest = snapshot_reader_chunk(reader, chunk);
    struct cs_buffer records = {};
    struct state_record record = {};
    bool has_ended = reader->status != WAL_OK;
    while (!has_ended && state_record_take(&rest, &record)) {
        has_ended = edit(&record, &records);
    }
    if (records.bytes > 0) {
        CHECK(records.bytes == STATE_RECORD_HEAD_BYTES + record.fields.bytes);
        size_t at = (size_t)(record.fields.data - reader->data) - STATE_RECORD_HEAD_BYTES;
        replace_record(overlay, reader, chunk, at, &records);
    }
    buffer_fini(&records);
    return has_ended;
}

/* Patches both copies of the index and of the header, whose digests cover the changed pieces. */
static void replace_ends(struct overlay *overlay, struct snapshot_reader *reader)
{
    struct snapshot_head *head = &reader->head;
    uint8_t page[SNAPSHOT_HEAD_BYTES];
    size_t bytes = snapshot_index_bytes(head->chunk_count);
    uint64_t last = head->file_bytes - sizeof page;
    head->index = digest_128(reader->index, bytes, 0);
    snapshot_pack_head(page, head);
    add_patch(overlay, 0, page, sizeof page);
    add_patch(overlay, last - 2 * snapshot_disk_bytes(bytes), reader->index, bytes);
    add_patch(overlay, last - snapshot_disk_bytes(bytes), reader->index, bytes);
    add_patch(overlay, last, page, sizeof page);
}

/* Computes the patches once for each snapshot. One from before accounts existed needs none. */
bool overlay_make(struct overlay *overlay,
                  const struct files *files,
                  cs_slot slot,
                  state_record_editor edit)
{
    struct snapshot_reader reader;
    if (overlay->slot == slot) {
        return true;
    }
    overlay_fini(overlay);
    bool has_ended =
        snapshot_reader_open(&reader, files, slot, SNAPSHOT_ANY_TYPE) != WAL_OK ||
        reader.head.level < LEVEL_ACCOUNTS;
    for (uint64_t chunk = 0; !has_ended && chunk < reader.head.chunk_count; chunk++) {
        has_ended = search_chunk(overlay, &reader, chunk, edit);
    }
    if (overlay->count > 0) {
        replace_ends(overlay, &reader);
    }
    overlay->slot = reader.status == WAL_OK ? slot : 0;
    snapshot_reader_close(&reader);
    return overlay->slot != 0;
}

void overlay_apply(const struct overlay *overlay,
                   uint8_t *data,
                   size_t bytes,
                   uint64_t offset)
{
    for (uint32_t i = 0; i < overlay->count; i++) {
        const struct overlay_patch *patch = &overlay->patches[i];
        uint64_t from = larger(offset, patch->offset);
        uint64_t to = smaller(offset + bytes, patch->offset + patch->bytes.bytes);
        if (from < to) {
            memcpy(data + (from - offset), patch->bytes.data + (from - patch->offset),
                   to - from);
        }
    }
}
