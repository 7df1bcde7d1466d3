#include "datadir/inspect.h"
#include "wal/restored.h"

#include "wal/segment.h"
#include "wal/snapshot_files.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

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
    const struct wal_base base = {.slot = 9, .origin = {.high = 1, .low = 1}};
    assert_int_equal(restored_format(&files, &base, (struct paxos_id){.low = 2}), EIO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_files_of_a_node_are_told_from_others),
        cmocka_unit_test(a_directory_that_cannot_be_listed_is_not_formatted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
