/*
 * raft_log.c - scans etcd's WAL for a takeover. etcd acknowledges a write before its database has
 * it on disk, so the entries after `applied_index` are kept, and all changes of members. raft_log.h
 * has the format.
 */
#include "etcd/file/raft_log.h"

#include "base/fs/files.h"
#include "etcd/file/message.h"

#include <errno.h>
#include <pthread.h>

enum { TYPE_IDS = 1, TYPE_ENTRY, TYPE_STATE, TYPE_CRC, TYPE_SNAPSHOT };
enum { KIND_REQUEST, KIND_CHANGE };
enum {
    LENGTH_BYTES = 8,
    HEAD_BYTES_MAX = 16, // of a record, before its data
    SECTOR_BYTES = 512,
    READ_BYTES = 64 * 1024,
};

struct place {
    uint64_t index;
    size_t offset;
    size_t bytes;
    bool is_change;
};

/* ---- the checksum ---- */

static uint32_t crc_tables[8][256];

/* The tables of CRC-32C, for eight bytes at a time (slicing-by-8). */
static void fill_crc_tables(void)
{
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t crc = byte;
        for (uint32_t bit = 0; bit < 64; bit++) {
            crc = crc >> 1 ^ ((crc & 1) != 0 ? 0x82F63B78u : 0);
            crc_tables[bit / 8][byte] = crc;
        }
    }
}

uint32_t raft_log_crc(uint32_t crc, struct cs_view data)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, fill_crc_tables);
    size_t at = 0;
    crc = ~crc;
    for (; at + 8 <= data.bytes; at += 8) {
        uint64_t word = load_u64(data.data + at) ^ crc;
        crc = 0;
#pragma GCC unroll 8
        for (unsigned i = 0; i < 8; i++) {
            crc ^= crc_tables[7 - i][word >> 8 * i & 0xff];
        }
    }
    for (; at < data.bytes; at++) {
        crc = crc >> 8 ^ crc_tables[0][(crc ^ data.data[at]) & 0xff];
    }
    return ~crc;
}

/* ---- entries ---- */

size_t raft_log_count(const struct raft_log *log)
{
    return log->places.bytes / sizeof(struct place);
}

static struct place place_at(const struct raft_log *log, size_t position)
{
    struct place place;
    memcpy(&place, log->places.data + position * sizeof place, sizeof place);
    return place;
}

struct raft_entry raft_log_entry(const struct raft_log *log, size_t position)
{
    struct place place = place_at(log, position);
    return (struct raft_entry){place.index, place.is_change,
                               view_of(log->data.data + place.offset, place.bytes)};
}

/* In Raft, an entry replaces all earlier records from its index on: a new leader overwrote them. */
static void drop_from(struct raft_log *log, uint64_t index)
{
    for (size_t count = raft_log_count(log);
         count > 0 && place_at(log, count - 1).index >= index; count--) {
        log->data.bytes = place_at(log, count - 1).offset;
        log->places.bytes -= sizeof(struct place);
    }
    log->missing_index = log->missing_index < index ? log->missing_index : 0;
}

/* Remembers the first needed entry that is not kept, so that the log does not pass as complete. */
static void note_missing(struct raft_log *log, uint64_t index)
{
    log->missing_index = log->missing_index != 0 ? log->missing_index : index;
}

/*
 * Keeps an entry if it is needed, and notes gaps and writes of the v2 API. False: it is malformed.
 */
static bool take_entry(struct raft_log *log, struct cs_view entry)
{
    enum { KIND = 1, TERM, INDEX, DATA };
    uint64_t kind = message_get(entry, KIND).value;
    uint64_t index = message_get(entry, INDEX).value;
    struct cs_view data = message_get(entry, DATA).bytes;
    if (index == 0 || index > INT64_MAX || kind > KIND_CHANGE) {
        return false;
    }
    drop_from(log, index);
    uint64_t known =
        log->last_index > log->applied_index ? log->last_index : log->applied_index;
    if (index > known + 1) {
        note_missing(log, known + 1);
    }
    log->gap_index = index > log->last_index + 1 ? index - 1 : log->gap_index;
    log->last_index = index;
    log->last_term = message_get(entry, TERM).value;
    log->has_run |= kind == KIND_REQUEST;
    struct cs_view path = message_get(data, RAFT_REQUEST_V2_PATH).bytes;
    log->has_v2_keys |= view_begins_with(path, view_of_text("/1/"));
    bool is_change = kind == KIND_CHANGE ||
                     view_begins_with(path, view_of_text(RAFT_V2_MEMBERS)) ||
                     message_get(data, RAFT_REQUEST_ATTRIBUTES).has_bytes;
    if (data.bytes == 0 || (!is_change && index <= log->applied_index)) {
        return true;
    }
    if (log->places.bytes + log->data.bytes + data.bytes > RAFT_LOG_KEPT_BYTES_MAX) {
        note_missing(log, index);
        return true;
    }
    const struct place place = {index, log->data.bytes, data.bytes, is_change};
    buffer_append(&log->places, &place, sizeof place);
    buffer_append(&log->data, data.data, data.bytes);
    return true;
}

/* ---- the other records ---- */

/* Each segment repeats the ids. False: this one belongs to another member or cluster. */
static bool take_ids(struct raft_log *log, struct cs_view ids)
{
    uint64_t member_id = message_get(ids, 1).value;
    uint64_t cluster_id = message_get(ids, 2).value;
    bool is_same = log->member_id == 0 ||
                   (member_id == log->member_id && cluster_id == log->cluster_id);
    log->member_id = member_id;
    log->cluster_id = cluster_id;
    return is_same && member_id != 0;
}

static void take_snapshot(struct raft_log *log, struct cs_view snapshot)
{
    struct cs_view members = message_get(snapshot, 3).bytes;
    log->pending.index = message_get(snapshot, 1).value;
    log->pending.term = message_get(snapshot, 2).value;
    log->pending.members.bytes = 0;
    buffer_append(&log->pending.members, members.data, members.bytes);
}

/*
 * Adopts the pending snapshot only once its index is committed. A crash can leave the record of a
 * received snapshot that etcd then never uses.
 */
static void commit_snapshot(struct raft_log *log)
{
    const struct raft_snapshot pending = log->pending;
    if (pending.index > log->snapshot.index &&
        (pending.index <= log->commit_index || pending.index <= log->applied_index)) {
        log->pending = log->snapshot;
        log->snapshot = pending;
        if (pending.term > log->last_term ||
            (pending.term == log->last_term && pending.index > log->last_index)) {
            drop_from(log, pending.index + 1);
            log->gap_index = pending.index;
            log->last_index = pending.index;
            log->last_term = pending.term;
            log->has_run |= pending.term > 1;
        }
    }
}

static bool take_record(struct raft_log *log, uint64_t type, struct cs_view data)
{
    if (!message_is_valid(data)) {
        return false;
    }
    switch (type) {
    case TYPE_IDS:
        return take_ids(log, data);
    case TYPE_ENTRY:
        return take_entry(log, data);
    case TYPE_STATE:
        log->current_term = message_get(data, 1).value;
        log->commit_index = message_get(data, 3).value;
        commit_snapshot(log);
        return !message_get(data, 4).has_bytes; // an entry: no checksum covers the type
    case TYPE_SNAPSHOT:
        take_snapshot(log, data);
        commit_snapshot(log);
        return true;
    default:
        return type == TYPE_CRC;
    }
}

/* ---- frames ---- */

struct segment {
    FILE *file;
    uint64_t bytes;
    uint64_t offset;        // of the current frame
    uint64_t record_bytes;  // as its length says
    uint64_t end;           // likewise
    struct cs_buffer frame; // without the length
};

/* Leaves the bytes that the file has in segment->frame. False: the frame is not whole. */
static bool read_frame(struct segment *segment)
{
    uint8_t length[LENGTH_BYTES] = {};
    size_t got = fread(length, 1, sizeof length, segment->file);
    uint64_t bytes = load_u64(length) & UINT64_MAX >> 8;
    uint64_t padded = (bytes + 7) / 8 * 8;
    uint64_t top = padded > bytes ? 0x80 + padded - bytes : 0;
    segment->record_bytes = bytes;
    segment->end = segment->offset + LENGTH_BYTES + padded;
    segment->frame.bytes = 0;
    if (got < sizeof length || bytes == 0 || bytes > RAFT_LOG_RECORD_BYTES_MAX ||
        length[7] != top || segment->offset + LENGTH_BYTES >= segment->bytes) {
        return false;
    }
    uint64_t left = segment->bytes - segment->offset - LENGTH_BYTES;
    size_t wanted = padded < left ? padded : left;
    segment->frame.bytes =
        fread(buffer_reserve(&segment->frame, wanted), 1, wanted, segment->file);
    return segment->frame.bytes == padded;
}

/* Advances the checksum if the record has the right one. */
static bool verify(struct raft_log *log, struct cs_view record, bool is_first)
{
    uint64_t stored = message_get(record, 2).value;
    bool is_crc = message_get(record, 1).value == TYPE_CRC;
    uint32_t crc = is_first && log->segment_count == 0
                       ? (uint32_t)stored // etcd has purged the segments before it
                       : raft_log_crc(log->crc, message_get(record, 3).bytes);
    if (!message_is_valid(record) || is_first != is_crc || crc != stored) {
        return false;
    }
    log->crc = crc;
    return true;
}

/*
 * The offset after the last byte that is not zero, from the current frame on. Segments are
 * preallocated, so their size does not show it.
 */
static uint64_t find_written_end(struct segment *segment)
{
    static const uint8_t ZEROS[READ_BYTES];
    uint8_t block[READ_BYTES];
    uint64_t end = segment->offset;
    size_t got = 0;
    if (fseeko(segment->file, (off_t)end, SEEK_SET) != 0) {
        return segment->bytes;
    }
    for (uint64_t at = end; (got = fread(block, 1, sizeof block, segment->file)) > 0;
         at += got) {
        size_t used = memcmp(block, ZEROS, got) == 0 ? 0 : got;
        while (used > 0 && block[used - 1] == 0) {
            used--;
        }
        end = used > 0 ? at + used : end;
    }
    return end;
}

/*
 * Compares the frame's length with the size inside its record. A damaged length could otherwise
 * pass as a torn write, and hide all later records.
 */
static bool is_length_confirmed(const struct segment *segment)
{
    struct cs_view rest = view_of_buffer(&segment->frame);
    uint64_t value = 0;
    for (int i = 0; i < 6; i++) { // three tags; the type, the CRC, and the data's size
        if (!varint_take(&rest, VARINT_64_BYTES, &value)) {
            return false;
        }
    }
    return segment->frame.bytes - rest.bytes + value == segment->record_bytes;
}

/*
 * True if a crash has cut the invalid frame short: the file ends in it, or has only zeros from one
 * of its sectors on. Such a write was never acknowledged, so it may be ignored.
 */
static bool is_torn(const struct segment *segment, uint64_t written_end)
{
    uint64_t sector_end = (written_end + SECTOR_BYTES - 1) / SECTOR_BYTES * SECTOR_BYTES;
    bool is_cut = sector_end < segment->end || segment->bytes < segment->end;
    return is_cut && (written_end <= segment->offset + LENGTH_BYTES + HEAD_BYTES_MAX ||
                      is_length_confirmed(segment));
}

/* Only zeros may follow the valid frames, or in the last segment a torn write. */
static bool scan_frames(struct raft_log *log, struct segment *segment, bool is_last)
{
    while (read_frame(segment)) {
        struct cs_view record = view_of(segment->frame.data, segment->record_bytes);
        if (!verify(log, record, segment->offset == 0)) {
            break;
        }
        if (!take_record(log, message_get(record, 1).value,
                         message_get(record, 3).bytes)) {
            return error_set(&log->why,
                             "has a record that this release cannot read, at byte %llu",
                             (unsigned long long)segment->offset);
        }
        segment->offset = segment->end;
    }
    uint64_t written_end = find_written_end(segment);
    if (ferror(segment->file)) {
        return error_set(&log->why, "cannot be read: %s", files_strerror(errno).text);
    }
    bool is_whole =
        written_end == segment->offset || (is_last && is_torn(segment, written_end));
    return (is_whole && segment->offset > 0 && log->member_id != 0) ||
           error_set(&log->why, "is damaged at byte %llu",
                     (unsigned long long)segment->offset);
}

bool raft_log_scan(struct raft_log *log, FILE *segment, uint64_t bytes, bool is_last)
{
    struct segment reading = {.file = segment, .bytes = bytes};
    bool is_valid = scan_frames(log, &reading, is_last);
    buffer_fini(&reading.frame);
    log->segment_count++;
    return is_valid;
}

void raft_log_fini(struct raft_log *log)
{
    buffer_fini(&log->snapshot.members);
    buffer_fini(&log->pending.members);
    buffer_fini(&log->places);
    buffer_fini(&log->data);
}
