/*
 * A log that begins behind a snapshot: which files and slots it keeps, what a start finds, and
 * that damage and missing files are still noticed.
 */
#include "engine/wal/internal.h"
#include "engine/wal/snapshot_files.h"

#include "unit/support/damaged_log.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { VERSION_AT = 8 }; // in the superblock
enum { STEP_BYTES = LOG_FIXTURE_SEGMENT_BYTES / 2 };

static void make_snapshot(struct log_fixture *fixture, cs_slot slot)
{
    const struct files *files = &fixture->files;
    char name[FILES_NAME_BYTES];
    snapshot_name(name, SNAPSHOT_FINISHED, slot);
    int handle = files->open_file(files->context, name, true);
    assert_true(handle >= 0);
    assert_int_equal(files->close_file(files->context, handle), 0);
    assert_int_equal(files->sync_directory(files->context), 0);
}

static bool has_file(struct log_fixture *fixture, const char *name)
{
    const struct files *files = &fixture->files;
    int handle = files->open_file(files->context, name, false);
    return handle >= 0 && files->close_file(files->context, handle) == 0;
}

static void set_base(struct log_fixture *fixture, cs_slot slot)
{
    make_snapshot(fixture, slot);
    twin_set_base(fixture->twin, slot);
    if (wal_set_base(fixture->wal, &fixture->twin->base) != WAL_OK) {
        fail_msg("%s", wal_error(fixture->wal));
    }
}

static void remove_old_files(struct log_fixture *fixture)
{
    for (int i = 0; wal_has_old_files(fixture->wal); i++) {
        assert_true(i < 100);
        wal_remove_old_file(fixture->wal, STEP_BYTES);
    }
}

/* Ten segments or so, all decided but the last two slots. */
static void write_log(struct log_fixture *fixture)
{
    log_fixture_open(fixture);
    twin_configure(fixture->twin, &fixture->records);
    log_fixture_commit(fixture);
    for (int i = 0; i < 40; i++) {
        log_fixture_append(fixture, 4, 3000);
        twin_decide(fixture->twin, fixture->twin->length - 2);
        if (i % 8 == 0) {
            log_fixture_promise(fixture);
        }
    }
    log_fixture_promise(fixture);
    assert_true(fixture->wal->segment.number > 8);
}

static void assert_whole(struct log_fixture *fixture)
{
    const struct wal_recovery *recovery = &fixture->recovery;
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 7);
    assert_memory_equal(&recovery->base, &fixture->twin->base, sizeof recovery->base);
    assert_true(recovery->core.decided >= recovery->base.slot);
    assert_int_equal(recovery->staleness, WAL_STALE_NONE);
    assert_int_equal(recovery->damaged_places, 0);
    assert_int_equal(recovery->fault_count, 0);
}

static void assert_size(const struct log_fixture *fixture)
{
    uint64_t deleted = fixture->wal->superblock.deleted_segments;
    assert_int_equal(fixture->wal->log_file_bytes,
                     (fixture->wal->segment.number - deleted) *
                         LOG_FIXTURE_SEGMENT_BYTES);
}

static void segments_wholly_before_the_snapshot_are_deleted(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    set_base(fixture, 30);
    remove_old_files(fixture);
    set_base(fixture, 100);
    uint64_t deleted = fixture->wal->superblock.deleted_segments;
    assert_true(deleted > 3);
    assert_true(deleted + 1 < fixture->wal->segment.number);
    assert_true(has_file(fixture, "log-0000000003")); // one at a time
    assert_size(fixture);
    log_fixture_assert_log(fixture, 7);
    remove_old_files(fixture);
    for (uint64_t number = 1; number <= fixture->wal->segment.number; number++) {
        char name[FILES_NAME_BYTES];
        segment_name(name, SEGMENT_LOG, number);
        assert_int_equal(has_file(fixture, name), number > deleted);
    }
    assert_false(has_file(fixture, "snapshot-0000000030"));
    assert_true(has_file(fixture, "snapshot-0000000100"));
    for (int start = 0; start < 3; start++) {
        log_fixture_crash(fixture);
        assert_whole(fixture);
        assert_size(fixture);
        log_fixture_append(fixture, 4, 3000);
    }
}

static void old_files_left_by_a_crash_are_removed_later(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    make_snapshot(fixture, 20);
    make_snapshot(fixture, 150); // not named yet
    set_base(fixture, 100);
    wal_remove_old_file(fixture->wal, STEP_BYTES);
    log_fixture_crash(fixture);
    assert_whole(fixture);
    assert_false(has_file(fixture, "snapshot-0000000020"));
    assert_false(has_file(fixture, "snapshot-0000000150"));
    assert_true(has_file(fixture, "snapshot-0000000100"));
    remove_old_files(fixture);
    assert_false(has_file(fixture, "log-0000000001"));
    assert_false(has_file(fixture, "log-0000000002"));
    log_fixture_crash(fixture);
    assert_whole(fixture);
}

static void a_file_shrinks_only_under_its_prepare_name(void **state)
{
    struct log_fixture *fixture = *state;
    const struct files *files = &fixture->files;
    write_log(fixture);
    set_base(fixture, 30);
    wal_remove_old_file(fixture->wal, FILES_ALIGN_BYTES);
    wal_remove_old_file(fixture->wal, FILES_ALIGN_BYTES);
    uint32_t partial_count = 0;
    for (uint64_t number = 1; number <= fixture->wal->segment.number; number++) {
        char name[FILES_NAME_BYTES];
        segment_name(name, SEGMENT_PREPARE, number);
        bool is_partial = has_file(fixture, name);
        segment_name(name, is_partial ? SEGMENT_PREPARE : SEGMENT_LOG, number);
        int handle = files->open_file(files->context, name, false);
        assert_int_equal(files->size_of(files->context, handle),
                         LOG_FIXTURE_SEGMENT_BYTES -
                             (is_partial ? 2 * FILES_ALIGN_BYTES : 0));
        assert_int_equal(files->close_file(files->context, handle), 0);
        partial_count += is_partial;
    }
    assert_int_equal(partial_count, 1);
}

static void the_end_of_an_earlier_removal_does_not_end_the_next(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    set_base(fixture, 30);
    struct wal_old_files old = wal_old_files_of(fixture->wal);
    set_base(fixture, 100);
    wal_note_removed(fixture->wal, old);
    assert_true(wal_has_old_files(fixture->wal));
}

static void a_slot_before_the_beginning_is_not_lost(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    set_base(fixture, 100);
    cs_slot begin = fixture->wal->begin;
    assert_true(begin > 1);
    assert_true(begin < 100); // its segment has earlier slots, too
    struct wal_slice slice = {0};
    assert_int_equal(wal_read(fixture->wal, 1, 160, 9, 99999, &slice), WAL_BEFORE);
    assert_int_equal(wal_read(fixture->wal, begin, 160, 9, 99999, &slice), WAL_BEFORE);
    assert_int_equal(slice.entry_count, 0);
    slice = log_fixture_read(fixture, begin + 1, 160, 9, 99999);
    assert_int_equal(slice.entry_count, 9);
    wal_slice_fini(&slice);
    // The core hears where the log on disk begins.
    log_fixture_restart(fixture);
    assert_int_equal(fixture->recovery.core.cut, begin);
    assert_true(
        damaged_log_is_chain(fixture->recovery.core.cut_chain, fixture->twin, begin));
}

static void a_log_without_a_slot_behind_its_snapshot_goes_on(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    twin_decide(fixture->twin, fixture->twin->length);
    set_base(fixture, fixture->twin->length);
    remove_old_files(fixture);
    for (int start = 0; start < 3; start++) {
        log_fixture_crash(fixture);
        assert_whole(fixture);
        const struct paxos_recovered *core = &fixture->recovery.core;
        assert_int_equal(core->base, fixture->twin->base.slot);
        assert_int_equal(core->base_time_ms, 1000 + core->base);
        assert_int_equal(core->tail_count, start);
        log_fixture_append(fixture, 1, 100);
    }
}

/* ---- crashes ----------------------------------------------------------------------- */

enum { OLD_SLOT = 30, NEW_SLOT = 100 };

static struct log_fixture *new_log(void)
{
    struct log_fixture *fixture = log_fixture_new();
    write_log(fixture);
    set_base(fixture, OLD_SLOT);
    make_snapshot(fixture, NEW_SLOT);
    return fixture;
}

/* The beginning moves, and old files go. Each call to the disk may be the last one. */
static enum wal_status move_on(struct log_fixture *fixture, struct wal_base *base)
{
    *base = fixture->twin->base;
    twin_set_base(fixture->twin, NEW_SLOT);
    enum wal_status status = wal_set_base(fixture->wal, &fixture->twin->base);
    for (int i = 0; i < 100 && wal_has_old_files(fixture->wal); i++) {
        wal_remove_old_file(fixture->wal, STEP_BYTES);
    }
    return status;
}

static void assert_old_or_new(struct log_fixture *fixture,
                              enum wal_status status,
                              const struct wal_base *old)
{
    log_fixture_open(fixture);
    if (fixture->recovery.base.slot == OLD_SLOT) {
        assert_int_equal(status, WAL_FAILED);
        fixture->twin->base = *old;
    }
    assert_whole(fixture);
    char name[FILES_NAME_BYTES];
    snapshot_name(name, SNAPSHOT_FINISHED, fixture->recovery.base.slot);
    assert_true(has_file(fixture, name));
    remove_old_files(fixture);
    log_fixture_append(fixture, 4, 3000);
    log_fixture_crash(fixture);
    assert_whole(fixture);
}

static void a_crash_at_any_call_leaves_the_old_or_the_new_beginning(void **state)
{
    (void)state;
    bool has_struck = true;
    for (uint64_t at = 0; has_struck; at++) {
        struct log_fixture *fixture = new_log();
        struct wal_base old;
        sim_disk_crash_after(fixture->disk, at);
        enum wal_status status = move_on(fixture, &old);
        has_struck = sim_disk_is_off(fixture->disk);
        sim_disk_crash(fixture->disk);
        sim_disk_restart(fixture->disk);
        wal_close(&fixture->wal);
        // The start may be cut short, too.
        sim_disk_crash_after(fixture->disk, at * 7 % 60);
        (void)log_fixture_try_open(fixture);
        sim_disk_crash(fixture->disk);
        sim_disk_restart(fixture->disk);
        wal_close(&fixture->wal);
        assert_old_or_new(fixture, status, &old);
        assert_true(has_struck || at > 20);
        log_fixture_destroy(&fixture);
    }
}

static void a_failed_call_leaves_the_old_or_the_new_beginning(void **state)
{
    (void)state;
    bool has_struck = true;
    for (uint64_t at = 0; has_struck; at++) {
        struct log_fixture *fixture = new_log();
        struct wal_base old;
        sim_disk_fail_next(fixture->disk, SIM_DISK_ANY, at, at % 2 == 0 ? EIO : ENOSPC);
        enum wal_status status = move_on(fixture, &old);
        has_struck = sim_disk_has_failed(fixture->disk);
        damaged_log_kill(fixture);
        assert_old_or_new(fixture, status, &old);
        log_fixture_destroy(&fixture);
    }
}

/* ---- earlier releases -------------------------------------------------------------- */

static uint8_t superblock_version(struct log_fixture *fixture)
{
    uint8_t version = 0;
    assert_true(
        sim_disk_read_media(fixture->disk, "superblock", VERSION_AT, &version, 1));
    return version;
}

/* They know versions 1 and 2, and say of others that another release wrote them. */
static void earlier_releases_refuse_a_log_that_begins_late(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    assert_int_equal(superblock_version(fixture), 1);
    set_base(fixture, 2); // deletes nothing yet
    assert_int_equal(superblock_version(fixture), 3);
    log_fixture_restart(fixture);
    assert_int_equal(superblock_version(fixture), 3);
    assert_whole(fixture);
}

/* ---- missing files, damage --------------------------------------------------------- */

static void remove_segments(struct log_fixture *fixture, uint64_t first, uint64_t last)
{
    for (uint64_t number = first; number <= last; number++) {
        char name[FILES_NAME_BYTES];
        segment_name(name, SEGMENT_LOG, number);
        assert_int_equal(fixture->files.remove_file(fixture->disk, name), 0);
    }
}

static void a_missing_first_segment_is_noticed(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    set_base(fixture, 100);
    remove_old_files(fixture);
    uint64_t first = fixture->wal->superblock.deleted_segments + 1;
    char expected[FILES_NAME_BYTES];
    char name[FILES_NAME_BYTES] = "";
    assert_false(wal_find_vanished(fixture->wal, name));
    remove_segments(fixture, first, first);
    segment_name(expected, SEGMENT_LOG, first);
    assert_true(wal_find_vanished(fixture->wal, name));
    assert_string_equal(name, expected);
    wal_close(&fixture->wal);
    assert_int_equal(log_fixture_try_open(fixture), WAL_AMNESIA);
    assert_non_null(strstr(fixture->recovery.message, expected));
}

static void a_missing_snapshot_is_noticed(void **state)
{
    struct log_fixture *fixture = *state;
    char name[FILES_NAME_BYTES] = "";
    write_log(fixture);
    set_base(fixture, 100);
    assert_int_equal(fixture->files.remove_file(fixture->disk, "snapshot-0000000100"), 0);
    assert_true(wal_find_vanished(fixture->wal, name));
    assert_string_equal(name, "snapshot-0000000100");
}

static void a_snapshot_alone_is_no_empty_directory(void **state)
{
    struct log_fixture *fixture = *state;
    make_snapshot(fixture, 100);
    assert_int_equal(log_fixture_try_open(fixture), WAL_AMNESIA);
}

/* Nothing is left but the snapshot. What came after it comes from the others. */
static void a_log_that_lost_all_segments_is_empty_behind_its_snapshot(void **state)
{
    struct log_fixture *fixture = *state;
    struct twin *twin = fixture->twin;
    write_log(fixture);
    set_base(fixture, 100);
    remove_old_files(fixture);
    uint64_t last = fixture->wal->segment.number;
    remove_segments(fixture, fixture->wal->superblock.deleted_segments + 1, last);
    wal_close(&fixture->wal);
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.staleness, WAL_STALE_SHORT);
    const struct paxos_recovered *core = &fixture->recovery.core;
    assert_int_equal(core->length, 100);
    assert_int_equal(core->decided, 100);
    assert_int_equal(core->base, 100);
    twin->length = 100;
    twin->decided = 100;
    twin->accepted = core->accepted;
    twin->token = core->token;
    twin->config = core->config;
    memcpy(twin->watermarks, core->watermarks, sizeof twin->watermarks);
    for (int start = 0; start < 4; start++) {
        log_fixture_append(fixture, 3, 9000);
        log_fixture_crash(fixture);
        assert_whole(fixture);
    }
}

/* Each page in turn, of a log that begins in the middle. */
static void damage_costs_only_slots_behind_the_snapshot(void **state)
{
    (void)state;
    uint64_t lost = 0;
    for (uint64_t page = 0; page < DAMAGED_LOG_PAGES; page++) {
        struct log_fixture *fixture = damaged_log_new();
        cs_slot slot = fixture->twin->decided / 2;
        log_fixture_open(fixture);
        set_base(fixture, slot);
        uint64_t deleted = fixture->wal->superblock.deleted_segments;
        assert_true(deleted > 0);
        remove_old_files(fixture);
        assert_int_equal(wal_seal(fixture->wal), WAL_OK);
        damaged_log_kill(fixture);
        if (page >= deleted * DAMAGED_LOG_FILE_PAGES &&
            damaged_log_has_page(fixture, page)) {
            damaged_log_spoil(fixture, page);
            log_fixture_open(fixture);
            damaged_log_assert_faults_are_true(fixture);
            assert_int_equal(fixture->recovery.damaged_places, 1);
            assert_true(paxos_ballot_compare(fixture->recovery.core.promised,
                                             fixture->twin->promised) == 0);
            lost += damaged_log_count_lost(fixture);
            damaged_log_repair(fixture, 2);
        }
        log_fixture_destroy(&fixture);
    }
    assert_true(lost > 0);
}

static void damage_found_before_the_snapshot_moves_the_beginning(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    set_base(fixture, 100);
    cs_slot begin = fixture->wal->begin;
    uint64_t first = fixture->wal->superblock.deleted_segments;
    for (uint64_t page = 1; page < 5; page++) {
        damaged_log_spoil(fixture, first * DAMAGED_LOG_FILE_PAGES + page);
    }
    struct wal_slice slice = {0};
    assert_int_equal(wal_read(fixture->wal, begin + 1, 160, 200, 999999, &slice),
                     WAL_BEFORE);
    assert_true(fixture->wal->begin > begin);
    assert_true(fixture->wal->begin <= 100);
    assert_int_equal(damaged_log_count_lost(fixture), 0);
    log_fixture_assert_log(fixture, 7);
}

#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, log_fixture_set_up, log_fixture_tear_down)

static void segments_that_a_peer_lacks_stay_if_they_fit(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    for (cs_slot slot = 100; slot <= 101; slot++) {
        make_snapshot(fixture, slot);
        twin_set_base(fixture->twin, slot);
        struct wal_base base = fixture->twin->base;
        base.keep = (struct wal_keep){
            .slot = 30,
            .bytes_max = slot == 100 ? UINT64_MAX : LOG_FIXTURE_SEGMENT_BYTES};
        assert_int_equal(wal_set_base(fixture->wal, &base), WAL_OK);
        remove_old_files(fixture);
        log_fixture_crash(fixture);
        assert_whole(fixture);
        assert_true(fixture->recovery.core.cut > 0);
        assert_int_equal(fixture->recovery.core.cut <= 30, slot == 100);
    }
}

static void set_erasing_base(struct log_fixture *fixture, cs_slot slot, cs_slot erased)
{
    make_snapshot(fixture, slot);
    twin_set_base(fixture->twin, slot);
    struct wal_base base = fixture->twin->base;
    base.keep.erased_slot = erased;
    assert_int_equal(wal_set_base(fixture->wal, &base), WAL_OK);
    remove_old_files(fixture);
}

static void the_segment_of_an_erasure_ends_once_and_goes_with_its_last_slot(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    const cs_slot last = fixture->twin->length;
    twin_decide(fixture->twin, last);
    log_fixture_crash(fixture); // a start prepares the next segment
    const uint64_t segment = fixture->wal->segment.number;
    const cs_slot first = wal_log_file(fixture->wal, segment)->length + 1;
    assert_true(first + 1 < last);
    for (cs_slot slot = last - 2; slot <= last; slot++) {
        set_erasing_base(fixture, slot, first);
        log_fixture_crash(fixture);
        assert_whole(fixture);
        assert_int_equal(fixture->wal->segment.number, segment + 1);
        assert_int_equal(fixture->recovery.first_slot, slot < last ? first : last + 1);
    }
    assert_int_equal(fixture->wal->superblock.deleted_segments, segment);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(segments_wholly_before_the_snapshot_are_deleted),
        TEST(segments_that_a_peer_lacks_stay_if_they_fit),
        TEST(the_segment_of_an_erasure_ends_once_and_goes_with_its_last_slot),
        TEST(old_files_left_by_a_crash_are_removed_later),
        TEST(a_file_shrinks_only_under_its_prepare_name),
        TEST(the_end_of_an_earlier_removal_does_not_end_the_next),
        TEST(a_slot_before_the_beginning_is_not_lost),
        TEST(a_log_without_a_slot_behind_its_snapshot_goes_on),
        cmocka_unit_test(a_crash_at_any_call_leaves_the_old_or_the_new_beginning),
        cmocka_unit_test(a_failed_call_leaves_the_old_or_the_new_beginning),
        TEST(earlier_releases_refuse_a_log_that_begins_late),
        TEST(a_missing_first_segment_is_noticed),
        TEST(a_missing_snapshot_is_noticed),
        TEST(a_snapshot_alone_is_no_empty_directory),
        TEST(a_log_that_lost_all_segments_is_empty_behind_its_snapshot),
        cmocka_unit_test(damage_costs_only_slots_behind_the_snapshot),
        TEST(damage_found_before_the_snapshot_moves_the_beginning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
