/* The size of a node's spares follows its reserve (W9). test_spares_crash has their use. */
#include "engine/wal/spares.h"

#include "support/disk.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const uint64_t UNIT_BYTES = (uint64_t)64 * 1024;
enum { DISK_UNITS = 20 };

static int set_up(void **state)
{
    struct sim_disk *disk = sim_disk_new(1, DISK_UNITS * UNIT_BYTES);
    sim_disk_set_can_reserve(disk, true);
    sim_disk_set_says_room(disk, true);
    *state = disk;
    return 0;
}

static int tear_down(void **state)
{
    struct sim_disk *disk = *state;
    sim_disk_destroy(&disk);
    return 0;
}

static uint64_t used_units(const struct files *files)
{
    return DISK_UNITS - files->free_bytes(files->context) / UNIT_BYTES;
}

/* Returns the units that both spares then take. */
static uint64_t reserve(const struct files *files, uint64_t units)
{
    spares_reserve(files, 0, units * UNIT_BYTES, units * UNIT_BYTES);
    return used_units(files);
}

static void spares_grow_as_far_as_the_volume_has_room(void **state)
{
    const struct files files = sim_disk_files(*state);
    assert_int_equal(reserve(&files, 2), 2 + 2);
    assert_int_equal(reserve(&files, 8), 8 + 8);
    assert_int_equal(reserve(&files, 11), 11 + 8);
}

static void spares_are_cut_once_they_are_a_quarter_too_large(void **state)
{
    const struct files files = sim_disk_files(*state);
    assert_int_equal(reserve(&files, 5), 5 + 5);
    assert_int_equal(reserve(&files, 4), 5 + 5);
    assert_int_equal(reserve(&files, 3), 3 + 3);
}

static void removed_spares_give_their_space_back(void **state)
{
    const struct files files = sim_disk_files(*state);
    assert_int_equal(reserve(&files, 5), 5 + 5);
    spares_remove(&files);
    assert_int_equal(used_units(&files), 0);
}

static void a_snapshot_that_would_outgrow_the_volume_takes_no_spare(void **state)
{
    const struct files files = sim_disk_files(*state);
    char name[FILES_NAME_BYTES];
    snapshot_name(name, SNAPSHOT_PREPARE, 9);
    assert_int_equal(reserve(&files, 9), 9 + 9);
    assert_int_equal(spares_open(&files, name, 12 * UNIT_BYTES, 9 * UNIT_BYTES), -ENOSPC);
    assert_int_equal(spares_measure(&files, name), -ENOENT);
    int handle = spares_open(&files, name, 11 * UNIT_BYTES, 9 * UNIT_BYTES);
    assert_int_equal(files.close_file(files.context, handle), 0);
    assert_int_equal(spares_measure(&files, name), 9 * UNIT_BYTES);
}

/* Cuts a snapshot that has 3 units of content and owns 9. Returns its size in units. */
static uint64_t cut_snapshot(const struct files *files, uint64_t units_max)
{
    char name[FILES_NAME_BYTES];
    snapshot_name(name, SNAPSHOT_FINISHED, 9);
    (void)files->remove_file(files->context, name);
    int handle = files->open_file(files->context, name, true);
    assert_int_equal(files->allocate(files->context, handle, 3 * UNIT_BYTES), 0);
    assert_int_equal(files->reserve(files->context, handle, 9 * UNIT_BYTES), 0);
    assert_int_equal(files->close_file(files->context, handle), 0);
    spares_cut_snapshot(files, name, 3 * UNIT_BYTES, units_max * UNIT_BYTES);
    return (uint64_t)spares_measure(files, name) / UNIT_BYTES;
}

static void a_snapshot_gives_up_only_space_that_it_will_not_miss(void **state)
{
    const struct files files = sim_disk_files(*state);
    assert_int_equal(cut_snapshot(&files, 2), 9);
    assert_int_equal(cut_snapshot(&files, 4), 3);
    assert_int_equal(cut_snapshot(&files, 7), 7); // the volume is nearly full
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(spares_grow_as_far_as_the_volume_has_room),
        TEST(spares_are_cut_once_they_are_a_quarter_too_large),
        TEST(a_snapshot_gives_up_only_space_that_it_will_not_miss),
        TEST(removed_spares_give_their_space_back),
        TEST(a_snapshot_that_would_outgrow_the_volume_takes_no_spare),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
