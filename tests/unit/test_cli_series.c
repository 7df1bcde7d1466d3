/* The backups that `snapshot save --keep 1` leaves. */
#include "cli/admin/snapshot_series.h"
#include "unit/support/backup_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdlib.h>
#include <unistd.h>

#define NAME "./consens-200%u0101T000000Z.snapshot"

/* `before` has a letter for each backup, the newest last: k has keys, e is empty. - is deleted. */
static void assert_rotation(bool keeps_nonempty, const char *before, const char *after)
{
    const struct snapshot_head head = {.cluster_id = {.high = 1, .low = 2}};
    struct series series = {.directory = ".",
                            .keep_count = 1,
                            .keeps_nonempty = keeps_nonempty};
    struct error error;
    char directory[] = "/tmp/consens-series.XXXXXX";
    assert_true(mkdtemp(directory) != NULL && chdir(directory) == 0);
    for (unsigned i = 0; before[i] != '\0'; i++) {
        if (before[i] == 'k') {
            backup_file_write(1);
        } else {
            struct kv *kv = kv_new();
            backup_file_save(kv, head);
            kv_destroy(&kv);
        }
        (void)snprintf(series.path, sizeof series.path, NAME, i);
        assert_int_equal(rename(BACKUP_NAME, series.path), 0);
    }
    assert_true(series_rotate(&series, head.cluster_id, &error));
    for (unsigned i = 0; before[i] != '\0'; i++) {
        (void)snprintf(series.path, sizeof series.path, NAME, i);
        assert_int_equal(unlink(series.path) == 0, after[i] != '-');
    }
    assert_true(chdir("/") == 0 && rmdir(directory) == 0);
}

static void only_the_newest_backup_with_keys_is_spared(void **state)
{
    (void)state;
    assert_rotation(true, "ekkee", "--k-e");
    assert_rotation(true, "kek", "--k");
    assert_rotation(true, "ee", "-e");
    assert_rotation(false, "ke", "-e");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_newest_backup_with_keys_is_spared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
