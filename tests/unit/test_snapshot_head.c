/* Head and index of a snapshot, also with digests that somebody set right. */
#include "engine/snapshot/head.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { PAGE = SNAPSHOT_HEAD_BYTES };

static const struct snapshot_head HEAD = {
    .cluster_id = {.high = 1, .low = 2},
    .slot = 3,
    .chain = {.high = 4, .low = 5},
    .time_ms = 6,
    .revision = 7,
    .state = {.high = 8, .low = 9},
    .record_count = 10,
    .newest_type = 11,
    .chunk_count = 13,
    .file_bytes = 14,
    .index = {.high = 15, .low = 16},
};

static void a_head_is_read_as_written_and_any_changed_byte_is_seen(void **state)
{
    (void)state;
    uint8_t page[PAGE];
    struct snapshot_head written = HEAD;
    struct snapshot_head read;
    snapshot_pack_head(page, &written);
    assert_int_equal(snapshot_unpack_head(page, &read), WAL_OK);
    assert_memory_equal(&read, &written, sizeof read);
    assert_int_equal(load_u64(page + 16), written.digest.high);
    for (size_t i = 0; i < PAGE; i++) {
        bool is_unused = i >= 12 && i < 16;
        page[i] ^= 1;
        assert_int_equal(snapshot_unpack_head(page, &read),
                         is_unused ? WAL_OK : WAL_DAMAGED);
        page[i] ^= 1;
    }
}

static void another_format_is_told_from_damage(void **state)
{
    (void)state;
    uint8_t page[PAGE];
    struct snapshot_head written = HEAD;
    struct snapshot_head read;
    snapshot_pack_head(page, &written);
    store_u32(page + 8, 2);
    assert_int_equal(snapshot_unpack_head(page, &read), WAL_DAMAGED);
    struct cs_digest digest = digest_128(page + 32, PAGE - 32, 2);
    store_u64(page + 16, digest.high);
    store_u64(page + 24, digest.low);
    assert_int_equal(snapshot_unpack_head(page, &read), WAL_VERSION);
}

static void each_group_has_one_more_piece(void **state)
{
    (void)state;
    static const uint64_t COUNTS[][2] = {{1, 2},   {2, 3},     {63, 64},   {64, 65},
                                         {65, 67}, {128, 130}, {129, 132}, {6400, 6500}};
    for (size_t i = 0; i < sizeof COUNTS / sizeof COUNTS[0]; i++) {
        uint64_t last = COUNTS[i][0] - 1;
        assert_int_equal(snapshot_piece_count(COUNTS[i][0]), COUNTS[i][1]);
        assert_int_equal(snapshot_piece_of(last), COUNTS[i][1] - 2);
    }
    assert_int_equal(snapshot_piece_of(0), 0);
}

/* An index of one chunk and its XOR with these lengths, and the head that belongs to it. */
static struct snapshot_head
make_index(struct cs_buffer *index, uint64_t chunk_bytes, uint64_t xor_bytes)
{
    static const uint8_t DATA[1] = {0};
    index->bytes = 0;
    snapshot_index_add(index, view_of(DATA, 1));
    snapshot_index_add(index, view_of(DATA, 1));
    store_u64(index->data + 16, chunk_bytes);
    store_u64(index->data + 40, xor_bytes);
    return (struct snapshot_head){.chunk_count = 1,
                                  .file_bytes = 6 * (uint64_t)PAGE,
                                  .index = digest_128(index->data, index->bytes, 0)};
}

static bool is_accepted(const struct snapshot_head *head, const struct cs_buffer *index)
{
    struct snapshot_piece *pieces = snapshot_unpack_index(head, view_of_buffer(index));
    free(pieces);
    return pieces != NULL;
}

static void an_index_that_contradicts_the_head_is_refused(void **state)
{
    (void)state;
    struct cs_buffer index = {0};
    struct snapshot_head head = make_index(&index, 5, PAGE);
    struct snapshot_piece *pieces = snapshot_unpack_index(&head, view_of_buffer(&index));
    assert_non_null(pieces);
    assert_int_equal(pieces[0].offset, PAGE);
    assert_int_equal(pieces[0].bytes, 5);
    assert_int_equal(pieces[1].offset, 2 * PAGE);
    free(pieces);

    // An index for the last count would have as many bytes as this one, modulo 2^64.
    static const uint64_t COUNTS[] = {0, 2, 64, UINT64_MAX, 2270368501379637123u};
    for (size_t i = 0; i < sizeof COUNTS / sizeof COUNTS[0]; i++) {
        head.chunk_count = COUNTS[i];
        assert_false(is_accepted(&head, &index));
    }
    head.chunk_count = 1;
    head.file_bytes += PAGE;
    assert_false(is_accepted(&head, &index));
    head.file_bytes -= PAGE;
    head.index.low++;
    assert_false(is_accepted(&head, &index));

    static const uint64_t LENGTHS[][2] = {{0, PAGE},          {PAGE, 0},
                                          {PAGE + 1, PAGE},   {PAGE, UINT64_MAX},
                                          {UINT64_MAX, PAGE}, {0, 2 * PAGE}};
    for (size_t i = 0; i < sizeof LENGTHS / sizeof LENGTHS[0]; i++) {
        head = make_index(&index, LENGTHS[i][0], LENGTHS[i][1]);
        assert_false(is_accepted(&head, &index));
    }
    buffer_fini(&index);
}

static void a_piece_longer_than_any_chunk_is_refused(void **state)
{
    (void)state;
    struct cs_buffer index = {0};
    uint64_t longest = snapshot_disk_bytes(SNAPSHOT_CHUNK_BYTES_MAX);
    for (uint64_t more = 0; more <= PAGE; more += PAGE) {
        struct snapshot_head head = make_index(&index, longest + more, PAGE);
        head.file_bytes = 5 * (uint64_t)PAGE + longest + more;
        assert_int_equal(is_accepted(&head, &index), more == 0);
    }
    buffer_fini(&index);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_head_is_read_as_written_and_any_changed_byte_is_seen),
        cmocka_unit_test(another_format_is_told_from_damage),
        cmocka_unit_test(each_group_has_one_more_piece),
        cmocka_unit_test(an_index_that_contradicts_the_head_is_refused),
        cmocka_unit_test(a_piece_longer_than_any_chunk_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
