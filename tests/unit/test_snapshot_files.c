/* Snapshots in the data directory: their names, and what a start removes. */
#include "engine/wal/snapshot_files.h"

#include "engine/wal/segment.h"
#include "support/disk.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void names_are_read_as_written(void **state)
{
    (void)state;
    static const cs_slot SLOTS[] = {1, 1024, 9999999999u, 12345678901u, UINT64_MAX};
    for (int kind = SNAPSHOT_FINISHED; kind <= SNAPSHOT_PREPARE; kind++) {
        for (size_t i = 0; i < sizeof SLOTS / sizeof SLOTS[0]; i++) {
            char name[FILES_NAME_BYTES];
            enum snapshot_kind read_kind;
            enum segment_kind segment_kind;
            cs_slot slot = 0;
            snapshot_name(name, (enum snapshot_kind)kind, SLOTS[i]);
            assert_true(snapshot_parse_name(name, &read_kind, &slot));
            assert_int_equal(read_kind, kind);
            assert_int_equal(slot, SLOTS[i]);
            assert_false(segment_parse_name(name, &segment_kind, &slot));
        }
    }
}

static void other_names_are_no_snapshots(void **state)
{
    (void)state;
    static const char *const NAMES[] = {"",
                                        "snapshot",
                                        "snapshot-",
                                        "snapshot-1",
                                        "snapshot-0000000000",
                                        "snapshot-00000000001",
                                        "snapshot-0000000001x",
                                        "snapshot-0000000001.old",
                                        "snapshot-18446744073709551617",
                                        "snapshot-99999999999999999999999999999999999999",
                                        "prepare-0000000001",
                                        "prepare-snapshot-x",
                                        "log-0000000001",
                                        "superblock"};
    for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++) {
        enum snapshot_kind kind;
        cs_slot slot = 0;
        assert_false(snapshot_parse_name(NAMES[i], &kind, &slot));
    }
}

static const char *const FILES[] = {
    "snapshot-0000000005", "log-0000000001",
    "snapshot-0000000007", "prepare-snapshot-0000000007",
    "snapshot-0000000009", "prepare-snapshot-0000000003",
    "snapshot-7",          "superblock",
};
enum { FILE_COUNT = sizeof FILES / sizeof FILES[0] };

static bool is_there(const struct files *files, const char *name)
{
    int handle = files->open_file(files->context, name, false);
    if (handle >= 0) {
        assert_int_equal(files->close_file(files->context, handle), 0);
    }
    return handle >= 0;
}

static void make_files(const struct files *files)
{
    for (size_t i = 0; i < FILE_COUNT; i++) {
        int handle = files->open_file(files->context, FILES[i], true);
        assert_true(handle >= 0);
        assert_int_equal(files->close_file(files->context, handle), 0);
    }
    assert_int_equal(files->sync_directory(files->context), 0);
}

static void a_start_removes_all_snapshots_but_one(void **state)
{
    (void)state;
    struct sim_disk *disk = sim_disk_new(1, 1024 * 1024);
    struct files files = sim_disk_files(disk);
    for (cs_slot kept = 0; kept <= 7; kept += 7) {
        sim_disk_reset(disk, kept);
        make_files(&files);
        assert_int_equal(snapshot_remove_others(&files, kept), 0);
        sim_disk_crash(disk);
        for (size_t i = 0; i < FILE_COUNT; i++) {
            enum snapshot_kind kind;
            cs_slot slot = 0;
            bool is_kept = !snapshot_parse_name(FILES[i], &kind, &slot) ||
                           (kept != 0 && strcmp(FILES[i], "snapshot-0000000007") == 0);
            assert_int_equal(is_there(&files, FILES[i]), is_kept);
        }
        uint64_t syncs = sim_disk_counters_of(disk).syncs;
        assert_int_equal(snapshot_remove_others(&files, kept), 0);
        assert_int_equal(sim_disk_counters_of(disk).syncs, syncs);
    }
    sim_disk_destroy(&disk);
}

static void a_removal_that_fails_is_told(void **state)
{
    (void)state;
    static const enum sim_disk_call CALLS[] = {SIM_DISK_LIST, SIM_DISK_REMOVE,
                                               SIM_DISK_SYNC_DIRECTORY};
    struct sim_disk *disk = sim_disk_new(1, 1024 * 1024);
    struct files files = sim_disk_files(disk);
    for (size_t i = 0; i < sizeof CALLS / sizeof CALLS[0]; i++) {
        sim_disk_reset(disk, i);
        make_files(&files);
        sim_disk_fail_next(disk, CALLS[i], 0, EACCES);
        assert_int_equal(snapshot_remove_others(&files, 7), EACCES);
    }
    sim_disk_destroy(&disk);
}

static void only_the_exact_name_is_a_saved_history(void **state)
{
    (void)state;
    cs_slot slot = 0;
    assert_true(snapshot_parse_history_name("history-0000000012", &slot));
    assert_int_equal(slot, 12);
    assert_true(snapshot_parse_history_name("prepare-history", &slot) && slot == 0);
    assert_false(snapshot_parse_history_name("history-12", &slot));
    assert_false(snapshot_parse_history_name("history-0000000012.bak", &slot));
    assert_false(snapshot_parse_history_name("history-0000000000", &slot));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_read_as_written),
        cmocka_unit_test(other_names_are_no_snapshots),
        cmocka_unit_test(only_the_exact_name_is_a_saved_history),
        cmocka_unit_test(a_start_removes_all_snapshots_but_one),
        cmocka_unit_test(a_removal_that_fails_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
