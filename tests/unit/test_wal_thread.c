// also under: tsan
/*
 * The log on its thread: records become durable in blocks, slices are read, and what the
 * engine is told meanwhile.
 */
#include "engine/wal/log_thread.h"
#include "engine/wal/segment.h"
#include "unit/support/wal_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

/* Until a call waits for the hold on the disk to end. */
static void wait_for_held(struct wal_rig *rig)
{
    uint64_t deadline_ms = wal_rig_deadline_ms();
    while (atomic_load(&rig->disk.waiting_count) == 0) {
        wal_rig_pause(deadline_ms);
    }
}

static void records_become_durable(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    wal_rig_append(rig, 3, 100);
    wal_rig_receive_durable(rig);
    assert_true(rig->completion.block > 1);
    wal_rig_promise(rig);
    wal_rig_receive_durable(rig);
    wal_rig_assert_durable(rig);
}

static void what_came_during_a_sync_makes_one_block(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    shared_disk_hold(&rig->disk, true);
    wal_rig_append(rig, 1, 100);
    wait_for_held(rig);
    for (int i = 0; i < 50; i++) {
        wal_rig_append(rig, 1, 100);
    }
    shared_disk_hold(&rig->disk, false);
    assert_int_equal(wal_rig_receive_kind(rig, WAL_COMPLETION_DURABLE)->token, 1);
    uint64_t block = rig->completion.block;
    assert_int_equal(wal_rig_receive_kind(rig, WAL_COMPLETION_DURABLE)->token, 51);
    assert_int_equal(rig->completion.block, block + 1);
    wal_rig_assert_durable(rig);
}

static void a_burst_larger_than_a_block_is_split_between_records(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    for (int i = 0; i < 300; i++) {
        wal_rig_append(rig, 2, 1500);
    }
    wal_rig_receive_durable(rig);
    wal_rig_assert_durable(rig);
}

static void slices_come_back_with_their_cookies(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    wal_rig_append(rig, 10, 200);
    wal_rig_append(rig, 1, 0);
    wal_rig_receive_durable(rig);
    for (uint64_t cookie = 1; cookie <= 100; cookie++) {
        wal_rig_read(rig, 3, 11, 5, cookie);
    }
    for (uint64_t cookie = 1; cookie <= 100; cookie++) {
        const struct wal_completion *completion = wal_rig_receive_slice(rig, cookie);
        assert_int_equal(completion->status, WAL_OK);
        assert_int_equal(completion->slice.entry_count, 5);
        assert_int_equal(completion->slice.entries[0].slot, 3);
        struct paxos_digest chain = twin_chain_at(rig->log->twin, 2);
        assert_memory_equal(&completion->slice.before_chain, &chain, sizeof chain);
        chain = twin_chain_at(rig->log->twin, 7);
        assert_memory_equal(&completion->slice.entries[4].chain, &chain, sizeof chain);
        assert_int_equal(completion->slice.payloads[4].bytes,
                         rig->log->twin->slots[7].entry.payload_bytes);
        wal_slice_fini(&rig->completion.slice);
    }
    wal_rig_read(rig, 40, 50, 5, 7);
    assert_int_equal(wal_rig_receive_slice(rig, 7)->slice.entry_count, 0);
    wal_slice_fini(&rig->completion.slice);
}

/* The engine counts these bytes to know when the next snapshot is due (S1). */
static void what_a_commit_adds_to_the_log_is_told_once(void **state)
{
    struct wal_rig *rig = *state;
    uint64_t told = 0;
    wal_rig_start(rig);
    for (int i = 0; i < 20; i++) {
        wal_rig_append(rig, 1, 9000);
        do {
            told += wal_rig_receive_kind(rig, WAL_COMPLETION_DURABLE)->bytes;
        } while (rig->durable_token < rig->log->twin->token);
    }
    assert_int_equal(told, 20 * 3 * FILES_ALIGN_BYTES);
    wal_rig_assert_durable(rig);
    // The seals between the blocks count here, too.
    assert_in_range(rig->log->recovery.log_bytes, told, 3 * told);
}

static void a_slow_sync_is_told_while_it_is_in_flight(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    shared_disk_hold(&rig->disk, true);
    wal_rig_append(rig, 1, 100);
    const struct wal_completion *completion =
        wal_rig_receive_kind(rig, WAL_COMPLETION_SLOW);
    assert_true(completion->sync_us >= WAL_SLOW_US);
    uint64_t told_us = completion->sync_us;
    // Told again, so that a second in flight is noticed (E6).
    completion = wal_rig_receive_kind(rig, WAL_COMPLETION_SLOW);
    assert_true(completion->sync_us >= told_us + WAL_SLOW_US);
    shared_disk_hold(&rig->disk, false);
    wal_rig_receive_durable(rig);
    assert_true(rig->completion.sync_us >= 2 * WAL_SLOW_US);
    assert_false(wal_thread_receive(rig->thread, &rig->completion));
}

static void an_idle_log_seals_its_last_block(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    uint64_t before = shared_disk_counters_of(&rig->disk).writes;
    wal_rig_append(rig, 1, 100);
    wal_rig_receive_durable(rig);
    uint64_t block = rig->completion.block;
    uint64_t deadline_ms = wal_rig_deadline_ms();
    while (shared_disk_counters_of(&rig->disk).writes < before + 2) {
        wal_rig_pause(deadline_ms);
    }
    assert_int_equal(wal_thread_stop(&rig->thread), WAL_OK);
    enum { SUPERBLOCK_WRITES = 2 }; // it names the end
    assert_int_equal(shared_disk_counters_of(&rig->disk).writes,
                     before + 2 + SUPERBLOCK_WRITES);
    log_fixture_open(rig->log);
    // The seal and the block of this start hold nothing.
    assert_int_equal(rig->log->recovery.core.block, block);
}

/* The time that the last of `count` writes waits for a seal. Their pauses alternate. */
static uint64_t seal_wait_ms(uint64_t sync_ms, const uint64_t pauses_ms[2], int count)
{
    struct log_pace pace = {0};
    uint64_t now_ms = 1000;
    uint64_t wait_ms = 0;
    for (int i = 0; i < count; i++) {
        uint64_t seal_ms = log_pace_plan_seal(&pace, now_ms, sync_ms);
        assert_in_range(seal_ms, now_ms, now_ms + WAL_SEAL_AFTER_MS);
        now_ms += pauses_ms[i % 2];
        log_pace_note_record(&pace, now_ms);
        wait_ms = now_ms >= seal_ms && now_ms < seal_ms + sync_ms
                      ? seal_ms + sync_ms - now_ms
                      : 0;
        now_ms += wait_ms + sync_ms;
    }
    return wait_ms;
}

static void only_a_writer_that_keeps_meeting_the_seal_gets_it_early(void **state)
{
    (void)state;
    assert_int_equal(seal_wait_ms(20, (uint64_t[]){25, 25}, 2), 15);
    assert_int_equal(seal_wait_ms(20, (uint64_t[]){25, 25}, 3), 0);
    assert_int_equal(seal_wait_ms(20, (uint64_t[]){25, 25}, 10), 0);
    assert_int_equal(seal_wait_ms(50, (uint64_t[]){1, 1}, 10), 0);
    assert_int_equal(seal_wait_ms(20, (uint64_t[]){25, 1}, 10), 0);
    assert_int_equal(seal_wait_ms(20, (uint64_t[]){500, 1}, 10), 0);
}

static void a_file_that_somebody_removes_is_told_and_its_return(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    wal_rig_append(rig, 1, 100);
    wal_rig_receive_durable(rig);
    struct files files = shared_disk_files(&rig->disk);
    assert_int_equal(files.rename_file(files.context, "log-0000000001", "away"), 0);
    const struct wal_completion *completion =
        wal_rig_receive_kind(rig, WAL_COMPLETION_VANISHED);
    assert_int_not_equal(completion->status, WAL_OK);
    assert_string_equal(completion->message, "log-0000000001");
    assert_int_equal(files.rename_file(files.context, "away", "log-0000000001"), 0);
    completion = wal_rig_receive_kind(rig, WAL_COMPLETION_VANISHED);
    assert_int_equal(completion->status, WAL_OK);
    assert_string_equal(completion->message, "");
}

/* Without a word of its end the node would count as one whose disk is stuck (E6). */
static void the_end_of_a_slow_seal_is_told(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    wal_rig_hold_seal(rig);
    uint64_t token = rig->completion.token;
    uint64_t block = rig->completion.block;
    const struct wal_completion *completion =
        wal_rig_receive_kind(rig, WAL_COMPLETION_SLOW);
    assert_true(completion->sync_us >= WAL_SLOW_US);
    shared_disk_hold(&rig->disk, false);
    completion = wal_rig_receive_kind(rig, WAL_COMPLETION_DURABLE);
    assert_true(completion->sync_us >= WAL_SLOW_US);
    assert_int_equal(completion->token, token);
    assert_int_equal(completion->block, block);
    wal_rig_assert_durable(rig);
}

static void the_end_of_a_slow_sync_of_an_interval_is_told(void **state)
{
    struct wal_rig *rig = *state;
    rig->log->settings.durability = WAL_INTERVAL;
    wal_rig_start(rig);
    shared_disk_hold_syncs(&rig->disk, true);
    wal_rig_append(rig, 1, 100);
    wal_rig_receive_durable(rig); // written
    (void)wal_rig_receive_kind(rig, WAL_COMPLETION_SLOW);
    shared_disk_hold_syncs(&rig->disk, false);
    const struct wal_completion *completion =
        wal_rig_receive_kind(rig, WAL_COMPLETION_DURABLE);
    assert_true(completion->sync_us >= WAL_SLOW_US);
    wal_rig_assert_durable(rig);
}

static void with_durability_interval_answers_come_before_the_sync(void **state)
{
    struct wal_rig *rig = *state;
    rig->log->settings.durability = WAL_INTERVAL;
    wal_rig_start(rig);
    uint64_t before = shared_disk_counters_of(&rig->disk).syncs;
    shared_disk_hold(&rig->disk, true); // written-through blocks: there are none
    // They fit into one segment: the header of the next one would be written through.
    for (int i = 0; i < 8; i++) {
        wal_rig_append(rig, 1, 100);
        wal_rig_receive_durable(rig);
    }
    uint64_t deadline_ms = wal_rig_deadline_ms();
    while (shared_disk_counters_of(&rig->disk).syncs == before) {
        wal_rig_pause(deadline_ms);
    }
    shared_disk_hold(&rig->disk, false);
    wal_rig_assert_durable(rig);
}

/* A write, and behind it reads that keep the log's thread at work for some 120 ms. */
enum { LONG_READS = 60 };

static void write_and_read_for_long(struct wal_rig *rig)
{
    wal_rig_append(rig, 1, 100);
    wal_rig_receive_durable(rig);
    shared_disk_hold(&rig->disk, true);
    wal_rig_read(rig, 1, 1, 1, 0);
    wait_for_held(rig); // all that follows is queued before the first ends
    shared_disk_slow_reads(&rig->disk, 2000);
    wal_rig_append(rig, 1, 100);
    for (uint64_t cookie = 1; cookie < LONG_READS; cookie++) {
        wal_rig_read(rig, 1, 1, 1, cookie);
    }
    shared_disk_hold(&rig->disk, false);
    for (uint64_t slices = 0; slices < LONG_READS;) {
        if (wal_rig_receive(rig)->kind == WAL_COMPLETION_SLICE) {
            assert_int_equal(rig->completion.cookie, slices);
            assert_int_equal(rig->completion.slice.entry_count, 1);
            wal_slice_fini(&rig->completion.slice);
            slices++;
        }
    }
}

static void an_interval_ends_also_while_there_is_much_to_read(void **state)
{
    struct wal_rig *rig = *state;
    rig->log->settings.durability = WAL_INTERVAL;
    wal_rig_start(rig);
    write_and_read_for_long(rig);
    assert_int_equal(wal_thread_stop(&rig->thread), WAL_OK);
    assert_in_range(rig->disk.reads_before_sync, 1, LONG_READS - 1);
    assert_in_range(rig->disk.reads, LONG_READS, UINT64_MAX);
    wal_rig_assert_durable(rig);
}

static void a_seal_comes_also_while_there_is_much_to_read(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    uint64_t writes = shared_disk_counters_of(&rig->disk).writes;
    write_and_read_for_long(rig);
    assert_true(shared_disk_counters_of(&rig->disk).writes >= writes + 3); // with a seal
    assert_in_range(shared_disk_reads_before_write(&rig->disk), 2, LONG_READS - 1);
    wal_rig_assert_durable(rig);
}

/* Reads that come later find only what is left, and the old files go without being asked. */
static void a_log_begins_behind_a_snapshot_while_it_runs(void **state)
{
    struct wal_rig *rig = *state;
    struct twin *twin = rig->log->twin;
    const struct files *files = &rig->log->files;
    wal_rig_start(rig);
    for (int i = 0; i < 40; i++) {
        wal_rig_append(rig, 1, 5000);
    }
    wal_rig_receive_durable(rig);
    twin_decide(twin, twin->length);
    twin_set_base(twin, 39);
    int handle = files->open_file(files->context, "snapshot-0000000039", true);
    assert_int_equal(files->close_file(files->context, handle), 0);
    wal_thread_set_base(rig->thread, &twin->base);
    wal_rig_receive_kind(rig, WAL_COMPLETION_COMPACTED);
    cs_slot cut = rig->completion.compacted_slot; // earlier slots are no longer there
    assert_in_range(cut, 2, 39);
    struct paxos_digest chain = twin_chain_at(twin, cut);
    assert_memory_equal(&rig->completion.compacted_chain, &chain, sizeof chain);
    wal_rig_read(rig, cut, 40, 5, 3);
    assert_int_equal(wal_rig_receive_slice(rig, 3)->status, WAL_BEFORE);
    wal_rig_read(rig, cut + 1, cut + 1, 5, 4);
    assert_int_equal(wal_rig_receive_slice(rig, 4)->slice.entry_count, 1);
    wal_slice_fini(&rig->completion.slice);
    uint64_t deadline_ms = wal_rig_deadline_ms();
    while (handle >= 0) {
        wal_rig_pause(deadline_ms);
        handle = files->open_file(files->context, "log-0000000001", false);
        assert_true(handle < 0 || files->close_file(files->context, handle) == 0);
    }
    wal_rig_append(rig, 1, 100);
    wal_rig_receive_durable(rig);
    wal_rig_assert_durable(rig);
}

enum { LARGE_SEGMENT_BYTES = 2 * 1024 * 1024 }; // two steps of its removal

/* Makes the first segment obsolete, under this limit. Truncations wait for the test. */
static void compact_large_segment(struct wal_rig *rig, uint64_t limit_bytes)
{
    struct twin *twin = rig->log->twin;
    const struct wal_limit limit = {.bytes = limit_bytes, .waiting_bytes = limit_bytes};
    rig->log->settings.segment_bytes = LARGE_SEGMENT_BYTES;
    wal_rig_start(rig);
    wal_thread_set_limit(rig->thread, &limit);
    shared_disk_hold_shrinks(&rig->disk, true);
    for (int i = 0; i < 45; i++) {
        wal_rig_append(rig, 1, 60000);
    }
    wal_rig_receive_durable(rig);
    twin_decide(twin, twin->length);
    twin_set_base(twin, twin->length);
    wal_thread_set_base(rig->thread, &twin->base);
}

/* Returns once the helper is held in a truncation, and a commit has passed it. */
static void commit_during_removal(struct wal_rig *rig)
{
    uint64_t deadline_ms = wal_rig_deadline_ms();
    while (atomic_load(&rig->disk.waiting_count) == 0) {
        wal_rig_pause(deadline_ms);
    }
    wal_rig_append(rig, 1, 100);
    wal_rig_receive_durable(rig);
    shared_disk_hold_shrinks(&rig->disk, false);
}

static void with_room_nothing_waits_for_the_removal(void **state)
{
    struct wal_rig *rig = *state;
    compact_large_segment(rig, 10 * LARGE_SEGMENT_BYTES);
    wal_rig_receive_kind(rig, WAL_COMPLETION_COMPACTED);
    commit_during_removal(rig);
}

static void with_little_room_the_next_snapshot_waits_for_the_removal(void **state)
{
    struct wal_rig *rig = *state;
    compact_large_segment(rig, 5 * LARGE_SEGMENT_BYTES);
    commit_during_removal(rig);
    wal_rig_receive_kind(rig, WAL_COMPLETION_COMPACTED);
}

static void without_room_files_are_removed_whole(void **state)
{
    struct wal_rig *rig = *state;
    compact_large_segment(rig, 4 * LARGE_SEGMENT_BYTES);
    wal_rig_receive_kind(rig, WAL_COMPLETION_COMPACTED);
    const struct files *files = &rig->log->files;
    assert_true(files->open_file(files->context, "log-0000000001", false) < 0);
}

/* Else a peer that needs these slots would ask for them in vain until the next snapshot. */
static void damage_before_the_snapshot_is_told_with_the_read(void **state)
{
    struct wal_rig *rig = *state;
    struct twin *twin = rig->log->twin;
    static const uint8_t WRONG[64] = {7};
    wal_rig_start(rig);
    for (int i = 0; i < 8; i++) {
        wal_rig_append(rig, 30, 500);
    }
    wal_rig_receive_durable(rig);
    twin_decide(twin, twin->length);
    twin_set_base(twin, 123); // in the middle of a block
    wal_thread_set_base(rig->thread, &twin->base);
    wal_rig_receive_kind(rig, WAL_COMPLETION_COMPACTED);
    cs_slot cut = rig->completion.compacted_slot;
    assert_true(cut < 123);
    for (uint64_t page = 1; page < LOG_FIXTURE_SEGMENT_BYTES / FILES_ALIGN_BYTES;
         page++) {
        for (uint64_t number = 1; number < 4; number++) {
            char name[FILES_NAME_BYTES];
            segment_name(name, SEGMENT_LOG, number);
            (void)shared_disk_overwrite(&rig->disk, name, page * FILES_ALIGN_BYTES + 64,
                                        view_of(WRONG, sizeof WRONG));
        }
    }
    wal_rig_read(rig, cut + 1, 240, 5, 3);
    assert_int_equal(wal_rig_receive_slice(rig, 3)->status, WAL_BEFORE);
    assert_int_equal(rig->completion.compacted_slot, 123);
    struct paxos_digest chain = twin_chain_at(twin, 123);
    assert_memory_equal(&rig->completion.compacted_chain, &chain, sizeof chain);
}

static void without_descriptors_the_wal_stays_with_the_caller(void **state)
{
    struct wal_rig *rig = *state;
    struct log_fixture *log = rig->log;
    log_fixture_open(log);
    struct rlimit before = {0};
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    int first_free = dup(STDERR_FILENO);
    assert_int_equal(close(first_free), 0);
    for (rlim_t left = 0; left < 5; left++) {
        const struct rlimit tight = {(rlim_t)first_free + left, before.rlim_max};
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &tight), 0);
        rig->thread =
            wal_thread_start(&log->wal, &log->files, &log->settings, WAL_RIG_INTERVAL_MS);
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
        assert_null(rig->thread);
        assert_non_null(log->wal);
    }
    struct wal_thread *none = NULL;
    assert_int_equal(wal_thread_stop(&none), WAL_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, wal_rig_set_up, wal_rig_tear_down)
        TEST(records_become_durable),
        TEST(what_came_during_a_sync_makes_one_block),
        TEST(a_burst_larger_than_a_block_is_split_between_records),
        TEST(slices_come_back_with_their_cookies),
        TEST(what_a_commit_adds_to_the_log_is_told_once),
        TEST(a_slow_sync_is_told_while_it_is_in_flight),
        TEST(an_idle_log_seals_its_last_block),
        cmocka_unit_test(only_a_writer_that_keeps_meeting_the_seal_gets_it_early),
        TEST(a_file_that_somebody_removes_is_told_and_its_return),
        TEST(the_end_of_a_slow_seal_is_told),
        TEST(the_end_of_a_slow_sync_of_an_interval_is_told),
        TEST(with_durability_interval_answers_come_before_the_sync),
        TEST(an_interval_ends_also_while_there_is_much_to_read),
        TEST(a_seal_comes_also_while_there_is_much_to_read),
        TEST(a_log_begins_behind_a_snapshot_while_it_runs),
        TEST(with_room_nothing_waits_for_the_removal),
        TEST(with_little_room_the_next_snapshot_waits_for_the_removal),
        TEST(without_room_files_are_removed_whole),
        TEST(damage_before_the_snapshot_is_told_with_the_read),
        TEST(without_descriptors_the_wal_stays_with_the_caller),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
