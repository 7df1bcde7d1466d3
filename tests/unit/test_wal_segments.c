/* The log over its segments: switching, preparing, a full disk, recycled files, seals. */
#include "engine/wal/internal.h"
#include "engine/wal/wal.h"

#include "support/log_fixture.h"
#include "support/wal_parts.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* ---- segments ---------------------------------------------------------------------- */

static void make_ready(struct log_fixture *fixture)
{
    uint64_t number = 0;
    while (wal_wants_segment(fixture->wal, &number)) {
        assert_int_equal(wal_prepare_segment(&fixture->files, &fixture->settings, number,
                                             wal_choose_fill(fixture->wal)),
                         WAL_OK);
        wal_adopt_segment(fixture->wal, number);
    }
}

static void a_log_goes_on_over_many_segments(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    for (int i = 0; i < 60; i++) {
        log_fixture_append(fixture, 4, 3000);
        twin_decide(fixture->twin, fixture->twin->length);
        make_ready(fixture);
    }
    assert_true(fixture->wal->segment.number > 10);
    log_fixture_assert_log(fixture, 9);
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 9);
}

/* The bytes written to prepare the segments for `count` blocks. */
static uint64_t zeros_for(struct log_fixture *fixture, uint32_t count, uint32_t bytes)
{
    uint64_t zeros = 0;
    for (uint32_t i = 0; i < count; i++) {
        log_fixture_append(fixture, 1, bytes);
        twin_decide(fixture->twin, fixture->twin->length);
        uint64_t before = sim_disk_counters_of(fixture->disk).bytes_written;
        make_ready(fixture);
        zeros += sim_disk_counters_of(fixture->disk).bytes_written - before;
    }
    return zeros;
}

static void zeros_are_written_only_for_small_blocks(void **state)
{
    struct log_fixture *fixture = *state;
    fixture->settings.segment_bytes = 4 * LOG_FIXTURE_SEGMENT_BYTES;
    log_fixture_open(fixture);
    assert_true(zeros_for(fixture, 30, 64000) > 0); // until the average has followed
    assert_int_equal(zeros_for(fixture, 12, 64000), 0);
    assert_true(zeros_for(fixture, 100, 100) > 0);
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 9);
}

static uint64_t count_written_bytes(const struct log_fixture *fixture)
{
    return sim_disk_counters_of(fixture->disk).bytes_written;
}

static void a_start_leaves_the_zeros_to_the_small_blocks(void **state)
{
    enum { MIB = 1024 * 1024 };
    struct log_fixture *fixture = *state;
    fixture->settings.segment_bytes = 4 * MIB;
    log_fixture_open(fixture);
    assert_int_equal(fixture->wal->ready_count, fixture->settings.ready_segments);
    assert_int_equal(count_written_bytes(fixture) / MIB, 1);
    // A restart finds where the zeros end, and so does the next segment.
    log_fixture_crash(fixture);
    assert_int_equal(count_written_bytes(fixture) / MIB, 1);
    uint32_t padded_count = 0;
    while (fixture->wal->segment.number < 2) {
        uint64_t before = count_written_bytes(fixture);
        log_fixture_append(fixture, 1, 16000);
        twin_decide(fixture->twin, fixture->twin->length);
        padded_count += count_written_bytes(fixture) - before > MIB / 2;
    }
    assert_int_equal(padded_count, 4);
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    assert_int_equal(fixture->recovery.torn_blocks, 0);
    log_fixture_assert_log(fixture, 9);
}

static void large_blocks_are_not_padded(void **state)
{
    enum { BLOCK_BYTES = 400 * 1000 };
    struct log_fixture *fixture = *state;
    fixture->settings.segment_bytes = 4 * 1024 * 1024;
    log_fixture_open(fixture);
    for (int i = 0; i < 6; i++) {
        uint64_t before = count_written_bytes(fixture);
        log_fixture_append(fixture, 1, BLOCK_BYTES);
        twin_decide(fixture->twin, fixture->twin->length);
        assert_true(i < 3 || count_written_bytes(fixture) - before < 2 * BLOCK_BYTES);
    }
}

static void zeros_are_written_in_larger_steps_than_the_log(void **state)
{
    enum { BLOCK_BYTES = 500 * 1000, BYTES = 4 * 1024 * 1024 };
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    fixture->settings.segment_bytes = BYTES;
    fixture->wal->mean_block_bytes = BLOCK_BYTES;
    sim_disk_fail_next(fixture->disk, SIM_DISK_ALLOCATE, 0, EOPNOTSUPP);
    uint64_t writes = sim_disk_counters_of(fixture->disk).writes;
    assert_int_equal(wal_prepare_segment(&fixture->files, &fixture->settings, 9,
                                         wal_choose_fill(fixture->wal)),
                     WAL_OK);
    assert_int_equal(sim_disk_counters_of(fixture->disk).writes - writes,
                     BYTES / (2 * BLOCK_BYTES) + 1);
}

static void a_helper_is_waited_for_and_a_full_disk_is_told_before(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    wal_use_helper(fixture->wal);
    while (fixture->wal->ready_count > 0) {
        log_fixture_append(fixture, 1, 4000);
    }
    enum wal_status status = WAL_OK;
    struct twin *before = NULL;
    for (int i = 0; i < 20 && status == WAL_OK; i++) {
        twin_destroy(&before);
        before = twin_copy(fixture->twin);
        twin_append(fixture->twin, 1, 4000, &fixture->records);
        status = log_fixture_try_commit(fixture);
    }
    assert_int_equal(status, WAL_FULL);
    twin_assign(fixture->twin, before); // nothing was written
    twin_destroy(&before);
    log_fixture_assert_log(fixture, 50);
    make_ready(fixture);
    log_fixture_append(fixture, 1, 4000);
    log_fixture_crash(fixture);
    log_fixture_assert_log(fixture, 50);
}

static void removed_ready_segments_are_made_anew(void **state)
{
    struct log_fixture *fixture = *state;
    const struct files *files = &fixture->files;
    log_fixture_open(fixture);
    make_ready(fixture);
    for (uint64_t i = 1; i <= fixture->wal->ready_count; i++) {
        char name[FILES_NAME_BYTES];
        segment_name(name, SEGMENT_READY, fixture->wal->segment.number + i);
        assert_int_equal(files->remove_file(files->context, name), 0);
    }
    struct twin *before = NULL;
    uint32_t refused = 0;
    for (int i = 0; i < 40; i++) {
        before = twin_copy(fixture->twin);
        twin_append(fixture->twin, 1, 4000, &fixture->records);
        if (log_fixture_try_commit(fixture) != WAL_OK) {
            assert_true(wal_has_space(fixture->wal)); // no 507
            twin_assign(fixture->twin, before);
            refused++;
        }
        twin_destroy(&before);
    }
    assert_int_equal(refused, 1);
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 9);
}

static void a_full_disk_refuses_commits_and_recovers_by_itself(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    sim_disk_set_capacity(fixture->disk, 0);
    uint64_t number = 0;
    log_fixture_append(fixture, 1, 30000);
    log_fixture_append(fixture, 1, 30000);
    assert_true(wal_wants_segment(fixture->wal, &number));
    assert_int_equal(wal_prepare_segment(&fixture->files, &fixture->settings, number,
                                         wal_choose_fill(fixture->wal)),
                     WAL_FULL);
    wal_set_full(fixture->wal, true);
    assert_false(wal_has_space(fixture->wal));
    enum wal_status status = WAL_OK;
    struct twin *before = NULL;
    for (int i = 0; i < 20 && status == WAL_OK; i++) {
        twin_destroy(&before);
        before = twin_copy(fixture->twin);
        twin_append(fixture->twin, 1, 30000, &fixture->records);
        status = log_fixture_try_commit(fixture);
    }
    assert_int_equal(status, WAL_FULL);
    twin_assign(fixture->twin, before);
    twin_destroy(&before);
    log_fixture_assert_log(fixture, 50);
    // It starts again on a full disk: an empty block fits what is left, or it says so.
    sim_disk_set_capacity(fixture->disk, LOG_FIXTURE_DISK_BYTES);
    log_fixture_append(fixture, 1, 30000);
    assert_true(wal_has_space(fixture->wal));
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 50);
}

static void a_full_disk_is_no_reason_not_to_start(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    log_fixture_append(fixture, 1, 30000);
    wal_close(&fixture->wal);
    assert_int_equal(fixture->files.remove_file(fixture->disk, "ready-0000000003"), 0);
    sim_disk_set_capacity(fixture->disk, 0);
    log_fixture_open(fixture);
    assert_true(wal_has_space(fixture->wal)); // one segment is still ready
    wal_close(&fixture->wal);
    assert_int_equal(fixture->files.remove_file(fixture->disk, "ready-0000000002"), 0);
    log_fixture_open(fixture);
    assert_false(wal_has_space(fixture->wal));
    log_fixture_assert_recovered(fixture);
}

static void opening_tells_how_far_it_is(void **state)
{
    struct log_fixture *fixture = *state;
    struct progress progress = {0};
    log_fixture_open(fixture);
    while (fixture->wal->segment.number < 3) {
        log_fixture_append(fixture, 1, 9000);
    }
    fixture->settings.progress = &progress;
    log_fixture_restart(fixture);
    assert_int_equal(atomic_load(&progress.files), 3);
    assert_int_equal(atomic_load(&progress.file), 3);
}

static void too_many_open_files_are_no_reason_not_to_start(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    enum { SUPERBLOCK = 5, SEGMENT }; // opens before that file is made
    for (uint64_t opens = SUPERBLOCK; opens <= SEGMENT; opens++) {
        wal_close(&fixture->wal);
        assert_int_equal(fixture->files.remove_file(fixture->disk, "ready-0000000003"),
                         0);
        sim_disk_fail_next(fixture->disk, SIM_DISK_OPEN, opens, EMFILE);
        log_fixture_open(fixture);
        assert_true(sim_disk_has_failed(fixture->disk));
        assert_true(wal_has_space(fixture->wal));
        assert_int_equal(fixture->wal->ready_count, opens == SEGMENT ? 1 : 2);
        log_fixture_assert_recovered(fixture);
    }
    log_fixture_restart(fixture);
    assert_int_equal(fixture->recovery.staleness,
                     WAL_STALE_NONE); // it noted where it lies
}

/* A segment that cannot be begun now is begun later. */
static void wait_at(struct log_fixture *fixture, enum sim_disk_call call, int error)
{
    uint64_t number = fixture->wal->segment.number;
    struct twin *before = NULL;
    enum wal_status status = WAL_OK;
    sim_disk_fail_next(fixture->disk, call, 0, error);
    while (status == WAL_OK) {
        assert_true(wal_has_space(fixture->wal));
        twin_destroy(&before);
        before = twin_copy(fixture->twin);
        twin_append(fixture->twin, 1, 9000, &fixture->records);
        status = log_fixture_try_commit(fixture);
    }
    assert_int_equal(status, WAL_FULL);
    assert_false(wal_has_space(fixture->wal));
    assert_non_null(strstr(wal_error(fixture->wal), "log-000000000"));
    assert_int_equal(fixture->wal->segment.number, number);
    twin_assign(fixture->twin, before);
    twin_destroy(&before);
    log_fixture_append(fixture, 1, 9000);
    assert_int_equal(fixture->wal->segment.number, number + 1);
    assert_true(wal_has_space(fixture->wal));
    make_ready(fixture);
}

static void what_may_pass_ends_no_log(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    wait_at(fixture, SIM_DISK_OPEN, EMFILE);
    wait_at(fixture, SIM_DISK_OPEN, ENFILE);
    wait_at(fixture, SIM_DISK_OPEN, ENOMEM);
    wait_at(fixture, SIM_DISK_RENAME, ENOSPC);
    wait_at(fixture, SIM_DISK_RENAME, EDQUOT);
    log_fixture_assert_log(fixture, 50);
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 50);
}

/* Not even for want of room: nobody could tell later whether the name is durable. */
static void a_name_that_is_not_synced_ends_the_log(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    log_fixture_append(fixture, 1, 30000);
    sim_disk_fail_next(fixture->disk, SIM_DISK_SYNC_DIRECTORY, 0, ENOSPC);
    twin_append(fixture->twin, 1, 30000, &fixture->records);
    assert_int_equal(log_fixture_try_commit(fixture), WAL_FAILED);
    twin_append(fixture->twin, 1, 100, &fixture->records);
    assert_int_equal(log_fixture_try_commit(fixture), WAL_FAILED);
}

static void another_segment_size_is_taken_from_the_next_segment_on(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    log_fixture_append(fixture, 3, 9000);
    wal_close(&fixture->wal);
    fixture->settings.segment_bytes = 4 * LOG_FIXTURE_SEGMENT_BYTES;
    log_fixture_open(fixture);
    for (int i = 0; i < 4; i++) {
        log_fixture_append(fixture, 4, 30000);
    }
    assert_int_equal(fixture->wal->segment.bytes, 4 * LOG_FIXTURE_SEGMENT_BYTES);
    log_fixture_crash(fixture);
    log_fixture_assert_log(fixture, 50);
    wal_close(&fixture->wal);
    fixture->settings.segment_bytes = LOG_FIXTURE_SEGMENT_BYTES;
    log_fixture_open(fixture);
    log_fixture_assert_log(fixture, 50);
}

/* Copies the bytes of log-1 into ready-2: a file that has lived before. */
static void recycle(struct log_fixture *fixture)
{
    uint8_t *bytes = malloc(LOG_FIXTURE_SEGMENT_BYTES);
    assert_non_null(bytes);
    assert_true(sim_disk_read_media(fixture->disk, "log-0000000001", 0, bytes,
                                    LOG_FIXTURE_SEGMENT_BYTES));
    assert_true(sim_disk_overwrite(fixture->disk, "ready-0000000002", 0, bytes,
                                   LOG_FIXTURE_SEGMENT_BYTES));
    free(bytes);
}

static void old_content_of_a_recycled_segment_never_validates(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    // The stale copy holds whole blocks, one of them where the next block will go.
    log_fixture_append(fixture, 1, 3000);
    log_fixture_append(fixture, 1, 3000);
    recycle(fixture);
    log_fixture_append(fixture, 1, 30000);
    log_fixture_append(fixture, 1, 30000);
    assert_int_equal(fixture->wal->segment.number, 2);
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    log_fixture_append(fixture, 1, 100);
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 50);
}

/* Power is lost between a segment's header and its name: it is begun a second time. */
static void a_segment_begun_twice_survives_the_loss_of_its_header(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    log_fixture_append(fixture, 1, 30000);
    struct twin *before = twin_copy(fixture->twin);
    sim_disk_fail_next(fixture->disk, SIM_DISK_RENAME, 0, EIO);
    twin_append(fixture->twin, 1, 30000, &fixture->records);
    assert_int_equal(log_fixture_try_commit(fixture), WAL_FAILED);
    uint8_t magic = 0;
    assert_true(sim_disk_read_media(fixture->disk, "ready-0000000002", 0, &magic, 1));
    assert_int_equal(magic, 'C'); // the header was durable
    twin_assign(fixture->twin, before);
    twin_destroy(&before);
    log_fixture_crash(fixture);
    log_fixture_append(fixture, 1, 30000);
    log_fixture_append(fixture, 3, 100);
    assert_int_equal(fixture->wal->segment.number, 2);
    assert_int_equal(wal_seal(fixture->wal), WAL_OK);
    wal_close(&fixture->wal);
    const uint8_t rot[64] = {0};
    assert_true(sim_disk_overwrite(fixture->disk, "log-0000000002", 0, rot, sizeof rot));
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.damaged_places, 1);
    assert_int_equal(fixture->recovery.fault_count, 0);
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 50);
}

/* ---- btrfs ------------------------------------------------------------------------- */

/* Files up to this identity were made before their directory had the no-copy flag. */
static struct {
    int (*identify)(void *context, int handle, struct files_identity *out_identity);
    uint64_t last_old;
} btrfs;

static int
identify_on_btrfs(void *context, int handle, struct files_identity *out_identity)
{
    int error = btrfs.identify(context, handle, out_identity);
    out_identity->lacks_space =
        handle != FILES_DIRECTORY && out_identity->id <= btrfs.last_old;
    return error;
}

static uint64_t identity_of(struct log_fixture *fixture, const char *name)
{
    const struct files *files = &fixture->files;
    struct files_identity identity = {0};
    int handle = files->open_file(files->context, name, false);
    assert_true(handle >= 0);
    assert_int_equal(btrfs.identify(files->context, handle, &identity), 0);
    assert_int_equal(files->close_file(files->context, handle), 0);
    return identity.id;
}

/* All files so far are old. */
static void move_to_btrfs(struct log_fixture *fixture)
{
    log_fixture_open(fixture);
    log_fixture_append(fixture, 3, 1000);
    wal_close(&fixture->wal);
    btrfs.identify = fixture->files.identify;
    fixture->files.identify = identify_on_btrfs;
    btrfs.last_old = identity_of(fixture, "ready-0000000003");
    assert_true(identity_of(fixture, "log-0000000001") <= btrfs.last_old);
}

static void files_that_keep_no_space_are_replaced_at_a_start(void **state)
{
    struct log_fixture *fixture = *state;
    move_to_btrfs(fixture);
    log_fixture_open(fixture);
    uint64_t last = identity_of(fixture, "log-0000000001");
    assert_true(last > btrfs.last_old);
    assert_true(identity_of(fixture, "ready-0000000002") > btrfs.last_old);
    assert_true(identity_of(fixture, "ready-0000000003") > btrfs.last_old);
    log_fixture_append(fixture, 1, 100);
    log_fixture_crash(fixture);
    assert_int_equal(identity_of(fixture, "log-0000000001"), last); // once is enough
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 10);
}

static void a_file_that_cannot_be_replaced_is_used_as_it_is(void **state)
{
    struct log_fixture *fixture = *state;
    move_to_btrfs(fixture);
    uint64_t last = identity_of(fixture, "log-0000000001");
    sim_disk_set_capacity(fixture->disk, 0);
    log_fixture_open(fixture);
    assert_int_equal(identity_of(fixture, "log-0000000001"), last);
    assert_false(wal_has_space(fixture->wal));
    assert_string_equal(wal_space_error(fixture->wal),
                        "the next file of the log needs 1 MiB of free disk space");
    log_fixture_append(fixture, 1, 100);
    log_fixture_assert_log(fixture, 10);
}

/* ---- seal, durability -------------------------------------------------------------- */

static void a_seal_follows_each_block_once(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    assert_false(wal_wants_seal(fixture->wal));
    log_fixture_append(fixture, 1, 100);
    assert_true(wal_wants_seal(fixture->wal));
    uint64_t block = fixture->wal->block;
    assert_int_equal(wal_seal(fixture->wal), WAL_OK);
    assert_false(wal_wants_seal(fixture->wal));
    assert_int_equal(wal_seal(fixture->wal), WAL_OK);
    assert_int_equal(fixture->wal->block, block + 1);
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    assert_int_equal(fixture->wal->block, block + 2); // the seal, this start's
}

static void a_seal_without_room_is_made_up_for(void **state)
{
    struct log_fixture *fixture = *state;
    log_fixture_open(fixture);
    wal_use_helper(fixture->wal);
    fixture->wal->ready_count = 0;
    while (fixture->wal->segment.offset < fixture->wal->segment.bytes) {
        log_fixture_append(fixture, 1, 100);
    }
    assert_int_equal(wal_seal(fixture->wal), WAL_FULL);
    assert_true(wal_wants_seal(fixture->wal));
    uint64_t block = fixture->wal->block;
    fixture->wal->ready_count = 2;
    assert_int_equal(wal_seal(fixture->wal), WAL_OK);
    assert_int_equal(fixture->wal->block, block + 1);
    assert_false(wal_wants_seal(fixture->wal));
    log_fixture_append(fixture, 1, 100);
    log_fixture_assert_log(fixture, 100);
}

static void without_sync_a_crash_may_lose_the_end_but_never_the_middle(void **state)
{
    struct log_fixture *fixture = *state;
    fixture->settings.durability = WAL_INTERVAL;
    log_fixture_open(fixture);
    for (int round = 0; round < 60; round++) {
        cs_slot synced = fixture->twin->length;
        assert_int_equal(wal_sync(fixture->wal), WAL_OK);
        for (int i = 0; i < 7; i++) {
            log_fixture_append(fixture, 1, 2500);
        }
        struct twin *written = twin_copy(fixture->twin);
        sim_disk_crash(fixture->disk);
        log_fixture_restart(fixture);
        const struct paxos_recovered *core = &fixture->recovery.core;
        assert_true(core->length >= synced);
        assert_true(core->length <= written->length);
        twin_assign(fixture->twin, written);
        fixture->twin->length = core->length;
        fixture->twin->token = core->token;
        fixture->twin->decided = core->decided;
        log_fixture_assert_log(fixture, 30);
        // The next round appends anew.
        twin_decide(fixture->twin, core->length);
        twin_destroy(&written);
    }
}

static void without_sync_promises_are_durable_all_the_same(void **state)
{
    struct log_fixture *fixture = *state;
    fixture->settings.durability = WAL_NONE;
    log_fixture_open(fixture);
    log_fixture_append(fixture, 3, 500);
    log_fixture_promise(fixture);
    log_fixture_crash(fixture);
    log_fixture_assert_recovered(fixture);
    log_fixture_append(fixture, 3, 500);
    wal_close(&fixture->wal); // a clean stop syncs
    sim_disk_crash(fixture->disk);
    log_fixture_open(fixture);
    log_fixture_assert_recovered(fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, log_fixture_set_up, log_fixture_tear_down)
        TEST(a_log_goes_on_over_many_segments),
        TEST(a_helper_is_waited_for_and_a_full_disk_is_told_before),
        TEST(zeros_are_written_only_for_small_blocks),
        TEST(a_start_leaves_the_zeros_to_the_small_blocks),
        TEST(large_blocks_are_not_padded),
        TEST(zeros_are_written_in_larger_steps_than_the_log),
        TEST(removed_ready_segments_are_made_anew),
        TEST(a_full_disk_refuses_commits_and_recovers_by_itself),
        TEST(a_full_disk_is_no_reason_not_to_start),
        TEST(opening_tells_how_far_it_is),
        TEST(too_many_open_files_are_no_reason_not_to_start),
        TEST(what_may_pass_ends_no_log),
        TEST(a_name_that_is_not_synced_ends_the_log),
        TEST(another_segment_size_is_taken_from_the_next_segment_on),
        TEST(old_content_of_a_recycled_segment_never_validates),
        TEST(a_segment_begun_twice_survives_the_loss_of_its_header),
        TEST(files_that_keep_no_space_are_replaced_at_a_start),
        TEST(a_file_that_cannot_be_replaced_is_used_as_it_is),
        TEST(a_seal_follows_each_block_once),
        TEST(a_seal_without_room_is_made_up_for),
        TEST(without_sync_a_crash_may_lose_the_end_but_never_the_middle),
        TEST(without_sync_promises_are_durable_all_the_same),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
