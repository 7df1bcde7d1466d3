/*
 * snapshot: a snapshot with overwritten, misplaced and unreadable parts. Without forged
 * digests, a chunk that is given out is the one that was written; and all of them are, if no
 * group has two changed pages and one copy of head and index is whole.
 *
 *   input  edits: kind, page, and what the kind needs
 */
#include "fuzz/input.h"

#include "engine/snapshot/reader.h"
#include "engine/snapshot/writer.h"
#include "support/disk.h"

enum {
    PAGE = FILES_ALIGN_BYTES,
    CHUNKS = 66, // of one page each: a full group and a short one
    TYPES = 5,
    SLOT = 7,
    PIECES = CHUNKS + 2,
    INDEX_PAGE = PIECES + 1, // and the next one
    LAST_PAGE = INDEX_PAGE + 2,
    PAGES = LAST_PAGE + 1,
    ENTRY_BYTES = 24,
    EDITS_MAX = 12,
    EDIT_BYTES_MAX = 32,
};

#define NAME "snapshot-0000000007"

static struct sim_disk *disk;
static uint8_t original[PAGES][PAGE];
static bool is_unreadable[PAGES]; // stays so whatever is written there as rot

/* ---- the file ---------------------------------------------------------------------- */

static size_t bytes_of_chunk(uint32_t number)
{
    return STATE_RECORD_HEAD_BYTES + number * 61;
}

static void make_file(const struct files *files)
{
    struct snapshot_writer writer;
    struct snapshot_chunk chunk;
    struct snapshot_head head = {.revision = 1};
    snapshot_chunk_init(&chunk);
    snapshot_writer_init(&writer, files);
    CHECK(snapshot_writer_begin(&writer, SLOT, 0) == WAL_OK);
    for (uint32_t i = 0; i < CHUNKS; i++) { // one record in each
        chunk.bytes = bytes_of_chunk(i);
        memset(chunk.data, (int)i, chunk.bytes);
        store_u32(chunk.data, (uint32_t)chunk.bytes);
        store_u32(chunk.data + 4, 1 + i % TYPES);
        CHECK(snapshot_writer_append(&writer, &chunk) == WAL_OK);
    }
    CHECK(snapshot_writer_finish(&writer, &head) == WAL_OK);
    CHECK(head.file_bytes == (uint64_t)PAGES * PAGE);
    snapshot_writer_fini(&writer);
    snapshot_chunk_fini(&chunk);
}

static void read_page(uint32_t page, uint8_t *out)
{
    CHECK(sim_disk_read_media(disk, NAME, (uint64_t)page * PAGE, out, PAGE));
}

static void write_page(uint32_t page, const uint8_t *data)
{
    CHECK(sim_disk_overwrite(disk, NAME, (uint64_t)page * PAGE, data, PAGE));
}

static void set_up(void)
{
    disk = sim_disk_new(1, (uint64_t)4 * PAGES * PAGE);
    struct files files = sim_disk_files(disk);
    make_file(&files);
    sim_disk_keep_image(disk);
    for (uint32_t page = 0; page < PAGES; page++) {
        read_page(page, original[page]);
    }
}

/* ---- edits ------------------------------------------------------------------------- */

static void seal(uint8_t *to, const uint8_t *data, size_t bytes, uint64_t seed)
{
    struct cs_digest digest = digest_128(data, bytes, seed);
    store_u64(to, digest.high);
    store_u64(to + 8, digest.low);
}

/* Makes the digests name what is in this page now. */
static void forge(uint32_t page)
{
    uint8_t head[PAGE];
    uint8_t index[PAGE];
    uint8_t piece[PAGE];
    read_page(page == LAST_PAGE ? LAST_PAGE : 0, head);
    read_page(page == INDEX_PAGE + 1 ? INDEX_PAGE + 1 : INDEX_PAGE, index);
    if (page > 0 && page < INDEX_PAGE) {
        uint8_t *entry = index + (size_t)(page - 1) * ENTRY_BYTES;
        uint64_t bytes = load_u64(entry + 16);
        read_page(page, piece);
        seal(entry, piece, bytes < PAGE ? (size_t)bytes : PAGE, 0);
    }
    if (page > 0 && page < LAST_PAGE) {
        seal(head + 120, index, (size_t)PIECES * ENTRY_BYTES, 0);
    }
    seal(head + 16, head + 32, PAGE - 32, load_u32(head + 8));
    write_page(INDEX_PAGE, index);
    write_page(INDEX_PAGE + 1, index);
    write_page(0, head);
    write_page(LAST_PAGE, head);
}

static void overwrite(uint32_t page, struct input *input)
{
    uint8_t data[PAGE];
    uint32_t at = input_take_below(input, PAGE);
    uint32_t wanted = 1 + input_take_below(input, EDIT_BYTES_MAX);
    struct cs_view bytes = input_take(input, wanted < PAGE - at ? wanted : PAGE - at);
    read_page(page, data);
    if (bytes.bytes > 0) {
        memcpy(data + at, bytes.data, bytes.bytes);
    }
    write_page(page, data);
}

/* Returns true if it forged a digest. */
static bool edit(struct input *input)
{
    uint32_t kind = input_take_below(input, 4);
    uint32_t page = input_take_below(input, PAGES);
    switch (kind) {
    case 0:
        CHECK(sim_disk_make_unreadable(disk, NAME, (uint64_t)page * PAGE));
        is_unreadable[page] = true;
        return false;
    case 1:
        write_page(page, original[input_take_below(input, PAGES)]);
        return false;
    case 2:
        overwrite(page, input);
        return false;
    default:
        overwrite(page, input);
        forge(page);
        return true;
    }
}

/* ---- what must hold ---------------------------------------------------------------- */

static bool is_whole(uint32_t page)
{
    uint8_t data[PAGE];
    read_page(page, data);
    return !is_unreadable[page] && memcmp(data, original[page], PAGE) == 0;
}

static bool can_be_read(void)
{
    uint32_t bad[2] = {0, 0};
    for (uint32_t page = 1; page < INDEX_PAGE; page++) {
        bad[(page - 1) / (SNAPSHOT_GROUP_CHUNKS + 1)] += !is_whole(page);
    }
    return bad[0] <= 1 && bad[1] <= 1 && (is_whole(0) || is_whole(LAST_PAGE)) &&
           (is_whole(INDEX_PAGE) || is_whole(INDEX_PAGE + 1));
}

static void check_chunk(struct cs_view records, uint32_t chunk)
{
    uint32_t page = 1 + chunk + chunk / SNAPSHOT_GROUP_CHUNKS;
    CHECK(records.bytes == bytes_of_chunk(chunk));
    CHECK(memcmp(records.data, original[page], records.bytes) == 0);
}

static void check_file(const struct files *files, bool is_forged)
{
    struct snapshot_reader reader;
    bool is_lossless = can_be_read();
    enum wal_status status = snapshot_reader_open(&reader, files, SLOT, TYPES);
    CHECK(is_forged || status == WAL_OK || !is_lossless);
    for (uint32_t i = 0; i < CHUNKS && status == WAL_OK; i++) {
        struct cs_view records = snapshot_reader_chunk(&reader, i);
        CHECK(is_forged || records.data != NULL || !is_lossless);
        if (records.data != NULL && !is_forged) {
            check_chunk(records, i);
        }
    }
    snapshot_reader_close(&reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct input input = input_over(data, bytes);
    struct snapshot_report report;
    bool is_forged = false;
    if (disk == NULL) {
        set_up();
    }
    sim_disk_put_image_back(disk);
    memset(is_unreadable, 0, sizeof is_unreadable);
    for (int i = 0; i < EDITS_MAX && input.left_bytes > 0; i++) {
        is_forged = edit(&input) || is_forged;
    }
    struct files files = sim_disk_files(disk);
    check_file(&files, is_forged);
    enum wal_status status = snapshot_verify(&files, SLOT, TYPES, &report);
    CHECK((status == WAL_OK) == (report.error[0] == '\0'));
    return 0;
}
