#include "engine/wal/restored.h"
#include "node/datadir/inspect.h"

#include "engine/wal/segment.h"
#include "engine/wal/snapshot_files.h"
#include "support/disk.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct wal_base BASE = {.slot = 9, .origin = {.high = 1, .low = 1}};
static const struct paxos_id OTHER_ORIGIN = {.high = 3, .low = 3};
static const struct paxos_id FIRST = {.low = 2};
static const struct paxos_id SECOND = {.low = 4};

static void the_files_of_a_node_are_told_from_others(void **state)
{
    (void)state;
    static const char *const OWN[] = {"superblock", "prepare-superblock", "halted",
                                      "members", "shown"};
    static const char *const OTHERS[] = {
        "", "..", "lost+found", "superblock.bak", "member", "recovering"};
    char name[FILES_NAME_BYTES];
    for (size_t i = 0; i < sizeof OWN / sizeof OWN[0]; i++) {
        assert_true(datadir_is_node_file(OWN[i]));
    }
    for (size_t i = 0; i < sizeof OTHERS / sizeof OTHERS[0]; i++) {
        assert_false(datadir_is_node_file(OTHERS[i]));
    }
    segment_name(name, SEGMENT_LOG, 3);
    assert_true(datadir_is_node_file(name));
    snapshot_name(name, SNAPSHOT_PREPARE, 9);
    assert_true(datadir_is_node_file(name));
}

static int list_unreadable(void *context, const struct files_listing *listing)
{
    (void)context;
    (void)listing;
    return -EIO;
}

/* The directory has no other operation, so any attempt to change it would crash. */
static void a_directory_that_cannot_be_listed_is_not_formatted(void **state)
{
    (void)state;
    const struct files files = {.list = list_unreadable};
    assert_int_equal(restored_format(&files, &BASE, FIRST), EIO);
}

static void a_directory_without_members_can_take_another_origin(void **state)
{
    (void)state;
    struct sim_disk *disk = sim_disk_new(1, UINT32_MAX);
    const struct files files = sim_disk_files(disk);
    struct superblock superblock;
    assert_int_equal(restored_change_origin(&files, OTHER_ORIGIN, SECOND), EIO); // empty
    assert_int_equal(restored_format(&files, &BASE, FIRST), 0);
    assert_int_equal(restored_change_origin(&files, OTHER_ORIGIN, SECOND), 0);
    assert_true(datadir_read_superblock(&files, &superblock));
    assert_memory_equal(&superblock.base.origin, &OTHER_ORIGIN, sizeof OTHER_ORIGIN);
    assert_memory_equal(&superblock.member, &SECOND, sizeof SECOND);
    assert_int_equal(superblock.base.slot, BASE.slot);
    sim_disk_destroy(&disk);
}

static void a_member_is_bound_to_its_origin(void **state)
{
    (void)state;
    struct sim_disk *disk = sim_disk_new(1, UINT32_MAX);
    const struct files files = sim_disk_files(disk);
    const struct paxos_config config = {.cluster_id = {.low = 7},
                                        .member_count = 1,
                                        .incarnation = {FIRST}};
    struct superblock superblock;
    assert_int_equal(restored_format_member(&files, &BASE, &config), 0);
    assert_int_equal(restored_change_origin(&files, OTHER_ORIGIN, SECOND), EIO);
    assert_true(datadir_read_superblock(&files, &superblock));
    assert_memory_equal(&superblock.base.origin, &BASE.origin, sizeof BASE.origin);
    assert_memory_equal(&superblock.incarnation, &FIRST, sizeof FIRST);
    sim_disk_destroy(&disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_files_of_a_node_are_told_from_others),
        cmocka_unit_test(a_directory_that_cannot_be_listed_is_not_formatted),
        cmocka_unit_test(a_directory_without_members_can_take_another_origin),
        cmocka_unit_test(a_member_is_bound_to_its_origin),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
