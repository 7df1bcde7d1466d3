/* The backups that `snapshot save DIR` leaves, and the one that is found for a time. */
#include "cli/admin/snapshot_series.h"
#include "unit/support/backup_file.h"
#include "wal/fields.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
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

enum { HOUR = 3600, DAY = 24 * HOUR, START = 20000 * DAY };

static const struct paxos_id OURS = {.high = 1, .low = 2};

static int enter_directory(void **state)
{
    *state = strdup("/tmp/consens-series.XXXXXX");
    return mkdtemp(*state) != NULL ? chdir(*state) : -1;
}

static int remove_directory(void **state)
{
    glob_t files = {0};
    (void)glob("*", 0, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        (void)unlink(files.gl_pathv[i]);
    }
    globfree(&files);
    int result = chdir("/") == 0 ? rmdir(*state) : -1;
    free(*state);
    return result;
}

/* Times count from START. The result is valid until the next call. */
static const char *path_at(int time_s)
{
    static char path[64];
    struct tm fields;
    (void)strftime(path, sizeof path, "./consens-%Y%m%dT%H%M%SZ.snapshot",
                   gmtime_r(&(time_t){(time_t)START + time_s}, &fields));
    return path;
}

static void add_empty(int time_s, struct paxos_id cluster_id)
{
    struct kv *kv = kv_new();
    backup_file_save(kv, (struct snapshot_head){.cluster_id = cluster_id});
    kv_destroy(&kv);
    assert_int_equal(rename(BACKUP_NAME, path_at(time_s)), 0);
}

/* Overwrites the chunks and their parity, so that the file still opens. */
static void add_damaged(int time_s)
{
    struct stat status;
    backup_file_write(2000);
    int handle = open(BACKUP_NAME, O_WRONLY);
    assert_int_equal(fstat(handle, &status), 0);
    assert_int_equal(pwrite(handle, "damage", 6, status.st_size / 4), 6);
    assert_int_equal(pwrite(handle, "DAMAGE", 6, status.st_size * 2 / 3), 6);
    assert_true(close(handle) == 0 && rename(BACKUP_NAME, path_at(time_s)) == 0);
}

static void assert_found(int time_s, int expected_s)
{
    struct series_backup backup;
    struct error error;
    assert_true(series_find(".", field_format_id(OURS).text, (uint64_t)(START + time_s),
                            &backup, &error));
    assert_string_equal(backup.path, path_at(expected_s));
    assert_int_equal(backup.time_s, START + expected_s);
}

static void assert_not_found(const char *directory, int time_s, const char *words)
{
    struct series_backup backup;
    struct error error;
    assert_false(series_find(directory, field_format_id(OURS).text,
                             (uint64_t)(START + time_s), &backup, &error));
    assert_non_null(strstr(error.text, words));
}

static void a_time_finds_the_newest_intact_backup_of_the_cluster_before_it(void **state)
{
    (void)state;
    add_empty(30, OURS);
    add_empty(20, OURS);
    add_empty(10, (struct paxos_id){.low = 9});
    add_empty(40, (struct paxos_id){.low = 9});
    add_damaged(50);
    add_empty(60, OURS);
    assert_int_equal(truncate(path_at(60), 100), 0);
    assert_found(30, 20);
    assert_found(31, 30);
    assert_found(70, 30);
    assert_not_found(".", 20, "It has another cluster's");
    assert_not_found(".", 10, "before 2024-10-04T00:00:10Z. Only names");
    assert_not_found("missing", 70, "missing cannot be read");
}

#define IN_DIRECTORY(test)                                                               \
    cmocka_unit_test_setup_teardown(test, enter_directory, remove_directory)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_newest_backup_with_keys_is_spared),
        IN_DIRECTORY(a_time_finds_the_newest_intact_backup_of_the_cluster_before_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
