/* Reading a snapshot: what is healed, what is lost, and what is said about it. */
#include "unit/support/draw.h"
#include "unit/support/snapshot_rig.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/*
 * Two full groups and a short one. Each piece has one page, and pages are: 0 head, 1 to 64
 * chunks, 65 XOR, 66 to 129 chunks, 130 XOR, 131 and 132 chunks, 133 XOR, 134 and 135 index,
 * 136 head.
 */
static const struct snapshot_plan PLAN = {.seed = 2,
                                          .chunks = 130,
                                          .records = 3,
                                          .bytes_max = 900};
enum { PAGES = 137, INDEX_PAGE = 134, INDEX_BYTES = 133 * 24, LAST_PAGE = PAGES - 1 };

static bool is_xor(uint64_t page)
{
    return page == 65 || page == 130 || page == 133;
}

static void damage(struct snapshot_rig *rig, uint64_t page, bool is_unreadable)
{
    static const uint8_t JUNK[3] = {0xaa, 0xbb, 0xcc};
    uint64_t offset = page * RIG_PAGE;
    assert_true(is_unreadable
                    ? sim_disk_make_unreadable(rig->disk, RIG_NAME, offset)
                    : sim_disk_overwrite(rig->disk, RIG_NAME, offset, JUNK, sizeof JUNK));
}

static enum wal_status open_once(struct snapshot_rig *rig, char *out_error)
{
    struct snapshot_reader reader;
    enum wal_status status =
        snapshot_reader_open(&reader, &rig->files, RIG_SLOT, RIG_TYPES);
    (void)snprintf(out_error, SNAPSHOT_ERROR_BYTES, "%s", reader.error);
    snapshot_reader_close(&reader);
    return status;
}

static void chunks_come_back_as_they_were(void **state)
{
    struct snapshot_rig *rig = *state;
    uint64_t seed = 3;
    for (int i = 0; i < 50; i++) {
        struct snapshot_plan plan = {.seed = draw(&seed)};
        plan.chunks = 1 + draw_below(&seed, 140);
        plan.records = 1 + draw_below(&seed, 8);
        plan.bytes_max = draw_below(&seed, 5000);
        sim_disk_reset(rig->disk, 1);
        assert_int_equal(rig_write(rig, &plan), WAL_OK);
        assert_int_equal(rig_check(rig, &plan), 0);
    }
    // The largest records, one of them lost.
    const struct snapshot_plan large = {.seed = 4,
                                        .chunks = 4,
                                        .records = 1,
                                        .bytes_max = STATE_RECORD_BYTES_MAX -
                                                     STATE_RECORD_HEAD_BYTES};
    sim_disk_reset(rig->disk, 1);
    assert_int_equal(rig_write(rig, &large), WAL_OK);
    damage(rig, 1, false);
    assert_int_equal(rig_check(rig, &large), 1);
}

static void any_one_damaged_page_costs_nothing(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_report report;
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    assert_int_equal(rig->head.file_bytes, PAGES * RIG_PAGE);
    sim_disk_keep_image(rig->disk);
    for (uint64_t page = 0; page < PAGES; page++) {
        bool is_end = page == 0 || page >= INDEX_PAGE;
        sim_disk_put_image_back(rig->disk);
        damage(rig, page, page % 2 == 0);
        assert_int_equal(rig_check(rig, &PLAN), !is_xor(page));
        assert_int_equal(rig_verify(rig, &report), WAL_OK);
        assert_int_equal(report.repaired_count, !is_xor(page) && !is_end);
        assert_int_equal(report.bad_spares, is_xor(page) || is_end);
        assert_int_equal(report.lost_count, 0);
        assert_string_equal(report.error, "");
    }
}

static void two_damaged_pieces_of_a_group_are_lost(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_report report;
    uint64_t seed = 5;
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    sim_disk_keep_image(rig->disk);
    for (int i = 0; i < 150; i++) {
        uint64_t first = 1 + draw_below(&seed, INDEX_PAGE - 1);
        uint64_t second = 1 + draw_below(&seed, INDEX_PAGE - 1);
        bool is_same_group = (first - 1) / 65 == (second - 1) / 65;
        if (first == second) {
            continue;
        }
        sim_disk_put_image_back(rig->disk);
        damage(rig, first, i % 2 == 0);
        damage(rig, second, i % 3 == 0);
        uint64_t xors = (uint64_t)is_xor(first) + (uint64_t)is_xor(second);
        assert_int_equal(rig_verify(rig, &report), is_same_group ? WAL_DAMAGED : WAL_OK);
        assert_int_equal(report.lost_count, is_same_group ? 2 - xors : 0);
        assert_int_equal(report.repaired_count, is_same_group ? 0 : 2 - xors);
        assert_int_equal(report.bad_spares, xors);
        if (is_same_group) {
            char place[64];
            (void)snprintf(place, sizeof place, "%llu",
                           (unsigned long long)(second * RIG_PAGE));
            assert_non_null(strstr(report.error, place));
            assert_non_null(strstr(report.error, RIG_NAME));
        }
    }
}

/* The zeros behind a chunk belong to the XOR, but to no digest. */
static void a_chunk_is_healed_although_zeros_behind_others_are_damaged(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_reader reader;
    static const uint8_t JUNK = 0xaa;
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    assert_int_equal(snapshot_reader_open(&reader, &rig->files, RIG_SLOT, RIG_TYPES),
                     WAL_OK);
    size_t longest = 0;
    for (size_t i = 1; i < SNAPSHOT_GROUP_CHUNKS; i++) {
        longest = reader.pieces[i].bytes > reader.pieces[longest].bytes ? i : longest;
    }
    for (size_t i = 0; i < SNAPSHOT_GROUP_CHUNKS; i++) {
        uint64_t end = reader.pieces[i].offset + reader.pieces[i].bytes;
        assert_true(sim_disk_overwrite(rig->disk, RIG_NAME, end, &JUNK, 1));
    }
    snapshot_reader_close(&reader);
    damage(rig, longest + 1, true);
    assert_int_equal(rig_check(rig, &PLAN), 1);
}

static void a_lost_chunk_is_told_and_others_are_read(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_reader reader;
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    damage(rig, 3, false);
    damage(rig, 5, true);
    assert_int_equal(snapshot_reader_open(&reader, &rig->files, RIG_SLOT, RIG_TYPES),
                     WAL_OK);
    for (uint64_t chunk = 0; chunk < PLAN.chunks; chunk++) {
        bool is_lost = chunk == 2 || chunk == 4;
        assert_int_equal(snapshot_reader_chunk(&reader, chunk).data == NULL, is_lost);
        assert_int_equal(reader.status, is_lost ? WAL_DAMAGED : WAL_OK);
    }
    assert_string_equal(
        reader.error, RIG_NAME
        " is damaged at bytes 20480 and 12288. One of these places could be repaired, "
        "but not two");
    snapshot_reader_close(&reader);
}

static void both_copies_of_head_or_index_must_be_damaged(void **state)
{
    struct snapshot_rig *rig = *state;
    char error[SNAPSHOT_ERROR_BYTES];
    uint8_t pages[2][RIG_PAGE];
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    for (int part = 0; part < 2; part++) {
        const uint64_t places[2] = {part == 0 ? 0 : INDEX_PAGE * RIG_PAGE,
                                    part == 0 ? LAST_PAGE * RIG_PAGE
                                              : (INDEX_PAGE + 1) * RIG_PAGE};
        for (int copy = 0; copy < 2; copy++) {
            assert_true(sim_disk_read_media(rig->disk, RIG_NAME, places[copy],
                                            pages[copy], RIG_PAGE));
        }
        assert_memory_equal(pages[0], pages[1], RIG_PAGE);
        size_t used_bytes = part == 0 ? RIG_PAGE : INDEX_BYTES;
        for (size_t i = 0; i < used_bytes; i++) {
            bool is_unused = part == 0 && i >= 12 && i < 16;
            uint8_t flipped = pages[0][i] ^ 0x10;
            for (int copy = 0; copy < 2; copy++) {
                assert_true(sim_disk_overwrite(rig->disk, RIG_NAME, places[copy] + i,
                                               &flipped, 1));
                assert_int_equal(open_once(rig, error),
                                 copy == 0 || is_unused ? WAL_OK : WAL_DAMAGED);
            }
            for (int copy = 0; copy < 2; copy++) {
                assert_true(sim_disk_overwrite(rig->disk, RIG_NAME, places[copy] + i,
                                               &pages[0][i], 1));
            }
        }
        assert_non_null(strstr(error, part == 0 ? "at its end" : "index"));
    }
}

/* Replaces the file by its first pages, and as many zeros. */
static void cut(struct snapshot_rig *rig, uint64_t pages, uint64_t zero_pages)
{
    static _Alignas(RIG_PAGE) uint8_t bytes[2 * PAGES * RIG_PAGE];
    size_t kept = pages * RIG_PAGE;
    size_t total = kept + zero_pages * RIG_PAGE;
    assert_true(total <= sizeof bytes);
    memset(bytes, 0, sizeof bytes);
    assert_true(kept == 0 || sim_disk_read_media(rig->disk, RIG_NAME, 0, bytes, kept));
    assert_int_equal(rig->files.remove_file(rig->disk, RIG_NAME), 0);
    int handle = rig->files.open_file(rig->disk, RIG_NAME, true);
    assert_true(total == 0 || rig->files.write_at(rig->disk, handle, bytes, total, 0) ==
                                  (int64_t)total);
    assert_int_equal(rig->files.sync_file(rig->disk, handle), 0);
    assert_int_equal(rig->files.close_file(rig->disk, handle), 0);
}

static void a_torn_file_is_refused(void **state)
{
    struct snapshot_rig *rig = *state;
    char error[SNAPSHOT_ERROR_BYTES];
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    assert_int_equal(rig->files.sync_directory(rig->disk), 0);
    sim_disk_keep_image(rig->disk);
    for (uint64_t pages = 0; pages < PAGES; pages++) {
        sim_disk_put_image_back(rig->disk);
        cut(rig, pages, 0);
        assert_int_equal(open_once(rig, error), WAL_DAMAGED);
        assert_non_null(strstr(error, " bytes"));
        sim_disk_put_image_back(rig->disk);
        cut(rig, pages, PAGES - pages);
        assert_int_equal(open_once(rig, error),
                         pages > INDEX_PAGE ? WAL_OK : WAL_DAMAGED);
    }
}

static void zeros_may_follow_a_nodes_snapshot_but_not_a_backup(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_report report;
    struct snapshot_reader reader;
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    cut(rig, PAGES, 9);
    assert_int_equal(rig->files.sync_directory(rig->disk), 0);
    assert_int_equal(rig_verify(rig, &report), WAL_OK);
    assert_int_equal(report.bad_spares, 0);
    sim_disk_keep_image(rig->disk);
    for (uint64_t page = 0; page < PAGES + 9; page++) { // as without the zeros
        sim_disk_put_image_back(rig->disk);
        damage(rig, page, page % 2 == 0);
        assert_int_equal(rig_verify(rig, &report), WAL_OK);
        assert_int_equal(report.repaired_count + report.bad_spares, page < PAGES);
    }
    assert_int_equal(rig->files.rename_file(rig->disk, RIG_NAME, "backup"), 0);
    assert_int_equal(snapshot_reader_open_name(&reader, &rig->files, "backup", RIG_TYPES),
                     WAL_DAMAGED);
    snapshot_reader_close(&reader);
}

/* A spare reads as zeros. If one did not, the header of its old snapshot would still not count. */
static void the_end_of_an_older_snapshot_is_never_taken(void **state)
{
    struct snapshot_rig *rig = *state;
    char error[SNAPSHOT_ERROR_BYTES];
    uint8_t page[RIG_PAGE];
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    cut(rig, PAGES, 9);
    struct snapshot_head older = rig->head;
    older.slot--;
    older.file_bytes += (uint64_t)9 * RIG_PAGE;
    snapshot_pack_head(page, &older);
    assert_true(sim_disk_overwrite(rig->disk, RIG_NAME, older.file_bytes - RIG_PAGE, page,
                                   sizeof page));
    assert_int_equal(rig_check(rig, &PLAN), 0);
    damage(rig, 0, false);
    assert_int_equal(open_once(rig, error), WAL_DAMAGED);
}

static int64_t odd_size(void *context, int handle)
{
    (void)context;
    (void)handle;
    return PAGES * RIG_PAGE - 1;
}

static void a_file_cut_within_a_page_is_refused(void **state)
{
    struct snapshot_rig *rig = *state;
    char error[SNAPSHOT_ERROR_BYTES];
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    rig->files.size_of = odd_size;
    assert_int_equal(open_once(rig, error), WAL_DAMAGED);
    assert_non_null(strstr(error, "has 561151 bytes, but was written with 561152"));
}

static void write_copies(struct snapshot_rig *rig,
                         const uint8_t *page,
                         uint64_t first_page,
                         uint64_t second_page)
{
    assert_true(
        sim_disk_overwrite(rig->disk, RIG_NAME, first_page * RIG_PAGE, page, RIG_PAGE));
    assert_true(
        sim_disk_overwrite(rig->disk, RIG_NAME, second_page * RIG_PAGE, page, RIG_PAGE));
}

static void write_head(struct snapshot_rig *rig, struct snapshot_head head)
{
    uint8_t page[RIG_PAGE];
    snapshot_pack_head(page, &head);
    write_copies(rig, page, 0, LAST_PAGE);
}

/* Changes a byte of the piece in this page, and sets all digests right. */
static void forge(struct snapshot_rig *rig, uint64_t page, size_t at, uint8_t value)
{
    uint8_t piece[RIG_PAGE];
    uint8_t index[RIG_PAGE];
    uint64_t place = page * RIG_PAGE;
    assert_true(sim_disk_read_media(rig->disk, RIG_NAME, place, piece, RIG_PAGE));
    assert_true(
        sim_disk_read_media(rig->disk, RIG_NAME, INDEX_PAGE * RIG_PAGE, index, RIG_PAGE));
    piece[at] = value;
    assert_true(sim_disk_overwrite(rig->disk, RIG_NAME, place, piece, RIG_PAGE));
    uint8_t *entry = index + (page - 1) * 24;
    struct cs_digest digest = digest_128(piece, load_u64(entry + 16), 0);
    store_u64(entry, digest.high);
    store_u64(entry + 8, digest.low);
    write_copies(rig, index, INDEX_PAGE, INDEX_PAGE + 1);
    rig->head.index = digest_128(index, (size_t)INDEX_BYTES, 0);
    write_head(rig, rig->head);
}

static void a_chunk_is_only_healed_to_what_it_was(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_report report;
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    forge(rig, 65, 0, 0xee);
    damage(rig, 2, true);
    assert_int_equal(rig_verify(rig, &report), WAL_DAMAGED);
    assert_string_equal(report.error,
                        RIG_NAME " is damaged at byte 8192 and cannot be repaired");
}

static void a_head_that_contradicts_the_file_is_refused(void **state)
{
    struct snapshot_rig *rig = *state;
    char error[SNAPSHOT_ERROR_BYTES];
    // Two indexes for the last count would have 2^64 bytes, which is 0.
    static const uint64_t COUNTS[] = {0,     129,        131,
                                      PAGES, UINT64_MAX, 378394750229939520u};
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    for (size_t i = 0; i < sizeof COUNTS / sizeof COUNTS[0]; i++) {
        struct snapshot_head head = rig->head;
        head.chunk_count = COUNTS[i];
        write_head(rig, head);
        assert_int_equal(open_once(rig, error), WAL_DAMAGED);
        assert_non_null(strstr(error, "index"));
    }
    rig->head.file_bytes--;
    rig->files.size_of = odd_size;
    write_head(rig, rig->head);
    assert_int_equal(open_once(rig, error), WAL_DAMAGED);
    assert_non_null(strstr(error, "index"));
}

static void other_files_and_newer_ones_are_refused_in_words(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_reader reader;
    char error[SNAPSHOT_ERROR_BYTES];
    assert_int_equal(open_once(rig, error), WAL_UNUSABLE);
    assert_non_null(strstr(error, "cannot be opened: No such file"));
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    assert_int_equal(snapshot_reader_open(&reader, &rig->files, RIG_SLOT, RIG_TYPES - 1),
                     WAL_VERSION);
    assert_string_equal(reader.error, RIG_NAME
                        " was written by a newer release: it has records of type "
                        "5, and this one knows types up to 4");
    snapshot_reader_close(&reader);
    assert_int_equal(rig->files.rename_file(rig->disk, RIG_NAME, "snapshot-0000000008"),
                     0);
    assert_int_equal(snapshot_reader_open(&reader, &rig->files, 8, RIG_TYPES),
                     WAL_DAMAGED);
    assert_string_equal(reader.error, "snapshot-0000000008 is the snapshot of slot 7");
    snapshot_reader_close(&reader);
}

static void a_disk_that_does_not_answer_is_no_damage(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_report report;
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    for (uint64_t read = 0; read < PLAN.chunks + 3; read++) {
        sim_disk_fail_next(rig->disk, SIM_DISK_READ, read, ENXIO);
        assert_int_equal(rig_verify(rig, &report), WAL_UNUSABLE);
        assert_non_null(strstr(report.error, "cannot be read"));
    }
    sim_disk_fail_next(rig->disk, SIM_DISK_SIZE, 0, EIO);
    assert_int_equal(rig_verify(rig, &report), WAL_UNUSABLE);
}

static void the_same_chunks_make_the_same_file(void **state)
{
    struct snapshot_rig *rig = *state;
    struct snapshot_reader reader;
    struct snapshot_writer writer;
    struct sim_disk *disk = sim_disk_new(2, 4 * PAGES * RIG_PAGE);
    struct files files = sim_disk_files(disk);
    assert_int_equal(rig_write(rig, &PLAN), WAL_OK);
    assert_int_equal(snapshot_reader_open(&reader, &rig->files, RIG_SLOT, RIG_TYPES),
                     WAL_OK);
    struct snapshot_head head = reader.head;
    snapshot_writer_init(&writer, &files);
    assert_int_equal(snapshot_writer_begin(&writer, head.slot, head.file_bytes), WAL_OK);
    for (uint64_t chunk = 0; chunk < head.chunk_count; chunk++) {
        struct cs_view bytes = snapshot_reader_chunk(&reader, chunk);
        memcpy(rig->chunk.data, bytes.data, bytes.bytes);
        rig->chunk.bytes = bytes.bytes;
        assert_int_equal(snapshot_writer_append(&writer, &rig->chunk), WAL_OK);
    }
    assert_null(snapshot_reader_chunk(&reader, head.chunk_count).data);
    assert_null(snapshot_reader_chunk(&reader, UINT64_MAX).data);
    assert_int_equal(snapshot_writer_finish(&writer, &head), WAL_OK);
    assert_memory_equal(&head.digest, &rig->head.digest, sizeof head.digest);
    snapshot_writer_fini(&writer);
    snapshot_reader_close(&reader);
    sim_disk_destroy(&disk);
}

int main(void)
{
#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, snapshot_rig_set_up, snapshot_rig_tear_down)
    const struct CMUnitTest tests[] = {
        TEST(chunks_come_back_as_they_were),
        TEST(any_one_damaged_page_costs_nothing),
        TEST(two_damaged_pieces_of_a_group_are_lost),
        TEST(a_chunk_is_healed_although_zeros_behind_others_are_damaged),
        TEST(a_lost_chunk_is_told_and_others_are_read),
        TEST(both_copies_of_head_or_index_must_be_damaged),
        TEST(a_torn_file_is_refused),
        TEST(zeros_may_follow_a_nodes_snapshot_but_not_a_backup),
        TEST(the_end_of_an_older_snapshot_is_never_taken),
        TEST(a_file_cut_within_a_page_is_refused),
        TEST(a_chunk_is_only_healed_to_what_it_was),
        TEST(a_head_that_contradicts_the_file_is_refused),
        TEST(other_files_and_newer_ones_are_refused_in_words),
        TEST(a_disk_that_does_not_answer_is_no_damage),
        TEST(the_same_chunks_make_the_same_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
