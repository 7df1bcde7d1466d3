/* Records are cut into chunks between two of them. */
#include "unit/support/snapshot_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static void put_record(struct cs_buffer *records, uint32_t bytes)
{
    uint8_t *record = buffer_extend(records, bytes);
    memset(record, (int)(bytes & 0xff), bytes);
    store_u32(record, bytes);
    store_u32(record + 4, 1);
}

static void a_chunk_ends_with_the_record_that_fills_it(void **state)
{
    struct snapshot_rig *rig = *state;
    struct cs_buffer *records = &rig->records;
    put_record(records, SNAPSHOT_CHUNK_FULL_BYTES - 1);
    struct cs_view left = view_of_buffer(records);
    assert_false(snapshot_chunk_fill(&rig->chunk, &left));
    assert_int_equal(left.bytes, 0);
    assert_false(snapshot_chunk_fill(&rig->chunk, &left));
    records->bytes = 0;
    put_record(records, STATE_RECORD_BYTES_MAX);
    left = view_of_buffer(records);
    assert_true(snapshot_chunk_fill(&rig->chunk, &left)); // it waits for the next chunk
    assert_int_equal(left.bytes, STATE_RECORD_BYTES_MAX);
    records->bytes = 0;
    put_record(records, SNAPSHOT_CHUNK_BYTES_MAX - SNAPSHOT_CHUNK_FULL_BYTES + 1);
    put_record(records, STATE_RECORD_HEAD_BYTES);
    left = view_of_buffer(records);
    assert_true(snapshot_chunk_fill(&rig->chunk, &left));
    assert_int_equal(rig->chunk.bytes, SNAPSHOT_CHUNK_BYTES_MAX);
    assert_int_equal(left.bytes, STATE_RECORD_HEAD_BYTES);
    assert_true(snapshot_chunk_fill(&rig->chunk, &left));
    assert_int_equal(left.bytes, STATE_RECORD_HEAD_BYTES);

    rig->chunk.bytes = 0;
    records->bytes = 0;
    put_record(records, SNAPSHOT_CHUNK_FULL_BYTES);
    put_record(records, STATE_RECORD_HEAD_BYTES);
    left = view_of_buffer(records);
    assert_true(snapshot_chunk_fill(&rig->chunk, &left));
    assert_int_equal(left.bytes, STATE_RECORD_HEAD_BYTES);
}

static void no_byte_is_lost_between_chunks(void **state)
{
    struct snapshot_rig *rig = *state;
    uint64_t seed = 1;
    const struct snapshot_plan plan = {.records = 40, .bytes_max = 200 * 1000};
    for (int i = 0; i < 20; i++) {
        struct cs_view left = rig_make_chunk(rig, &seed, &plan);
        while (left.bytes > 0) {
            const uint8_t *first = left.data;
            bool is_full = snapshot_chunk_fill(&rig->chunk, &left);
            assert_true(is_full || left.bytes == 0);
            assert_ptr_equal(left.data, first + rig->chunk.bytes);
            assert_memory_equal(rig->chunk.data, first, rig->chunk.bytes);
            rig->chunk.bytes = 0;
        }
    }
}

int main(void)
{
#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, snapshot_rig_set_up, snapshot_rig_tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_chunk_ends_with_the_record_that_fills_it),
        TEST(no_byte_is_lost_between_chunks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
