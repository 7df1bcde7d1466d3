/*
 * Snapshots outside of data directories.
 */
#include "engine/snapshot/file.h"

#include "engine/kv/records/record.h"
#include "unit/support/backup_file.h"
#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>

#include <cmocka.h>

static struct snapshot_report report;

static enum wal_status verify(const char *path)
{
    struct snapshot_file file;
    snapshot_file_init(&file, path);
    return snapshot_file_verify(&file, KV_RECORD_NEWEST, &report);
}

static void a_snapshot_of_any_name_and_slot_is_read(void **state)
{
    (void)state;
    backup_file_write(3000);
    assert_int_equal(verify("./" BACKUP_NAME), WAL_OK);
    assert_int_equal(report.head.slot, BACKUP_SLOT);
    assert_int_equal(report.head.revision, 3001);
    assert_int_equal(report.head.chunk_count, 3);
    assert_int_equal(report.repaired_count + report.lost_count + report.bad_spares, 0);
}

static void damage_is_counted(void **state)
{
    (void)state;
    backup_file_write(3000);
    backup_file_damage(5000);
    assert_int_equal(verify(BACKUP_NAME), WAL_OK);
    assert_int_equal(report.repaired_count, 1);
    backup_file_damage(1500000);
    assert_int_equal(verify(BACKUP_NAME), WAL_DAMAGED);
    assert_int_equal(report.lost_count, 2);
    assert_non_null(strstr(report.error, BACKUP_NAME " is damaged at bytes"));
}

static void other_files_are_refused_by_their_names(void **state)
{
    (void)state;
    scratch_write("text", "no snapshot");
    assert_int_equal(verify("text"), WAL_DAMAGED);
    assert_string_equal(report.error, "text has only 11 bytes, too few for a snapshot");
    assert_int_equal(verify("none"), WAL_UNUSABLE);
    assert_string_equal(report.error, "none cannot be opened: No such file or directory");
    assert_int_equal(mkdir("folder", 0700), 0);
    assert_int_equal(verify("folder"), WAL_UNUSABLE);
    assert_string_equal(report.error, "folder cannot be read: Illegal seek");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_snapshot_of_any_name_and_slot_is_read),
        cmocka_unit_test(damage_is_counted),
        cmocka_unit_test(other_files_are_refused_by_their_names),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
