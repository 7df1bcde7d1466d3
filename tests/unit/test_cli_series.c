/* The backups that `snapshot save DIR` leaves, and the one that is found for a time. */
#include "cli/admin/snapshot_series.h"
#include "unit/support/backup_file.h"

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
static void assert_rotation(const char *before, const char *after)
{
    const struct snapshot_head head = {.cluster_id = {.high = 1, .low = 2}};
    struct series series = {.directory = ".", .keep_count = 1};
    struct error error;
    char directory[] = "/tmp/consens-series.XXXXXX";
    assert_true(mkdtemp(directory) != nullptr && chdir(directory) == 0);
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
    assert_rotation("ekkee", "--k-e");
    assert_rotation("kek", "--k");
    assert_rotation("ee", "-e");
    assert_rotation("ke", "ke");
}

enum { HOUR = 3600, DAY = 24 * HOUR, START = 20000 * DAY };

static const struct paxos_id OURS = {.high = 1, .low = 2};

static int enter_directory(void **state)
{
    *state = strdup("/tmp/consens-series.XXXXXX");
    return mkdtemp(*state) != nullptr ? chdir(*state) : -1;
}

static int remove_directory(void **state)
{
    glob_t files = {};
    (void)glob("*", 0, nullptr, &files); // NOLINT(concurrency-mt-unsafe)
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
    assert_true(series_find(".", OURS.high, (uint64_t)(START + time_s), &backup, &error));
    assert_string_equal(backup.path, path_at(expected_s));
    assert_int_equal(backup.time_s, START + expected_s);
}

static void assert_not_found(const char *directory, int time_s, const char *words)
{
    struct series_backup backup;
    struct error error;
    assert_false(
        series_find(directory, OURS.high, (uint64_t)(START + time_s), &backup, &error));
    assert_non_null(strstr(error.text, words));
}

static void a_time_finds_the_newest_intact_backup_of_the_cluster_before_it(void **state)
{
    (void)state;
    assert_not_found(".", 10, "Only names");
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
    assert_not_found(".", 20, "its file: --from ./consens-20241004T000010Z.snapshot");
    assert_not_found(".", 10, "before 2024-10-04T00:00:10Z. Its oldest file is from");
    assert_not_found("missing", 70, "missing cannot be read");
}

/* With the options of consens-backup.service. */
static struct series series_at(int time_s)
{
    struct series series = {.directory = ".",
                            .keep_count = 7,
                            .keep_days = 7,
                            .keep_hours = 24,
                            .handle = -1};
    (void)snprintf(series.path, sizeof series.path, "%s", path_at(time_s));
    return series;
}

static void run_at(int time_s)
{
    const struct series series = series_at(time_s);
    struct error error;
    add_empty(time_s, OURS);
    assert_true(series_rotate(&series, OURS, &error));
}

static bool exists(int time_s)
{
    return access(path_at(time_s), F_OK) == 0;
}

static size_t count_files(void)
{
    glob_t files = {};
    (void)glob("*", 0, nullptr, &files); // NOLINT(concurrency-mt-unsafe)
    size_t count = files.gl_pathc;
    globfree(&files);
    return count;
}

enum { NOON = 9 * DAY + 12 * HOUR };

static void run_until_noon(void)
{
    for (int at = 0; at <= NOON; at += at < 8 * DAY ? DAY / 2 : HOUR) {
        run_at(at);
    }
}

static void assert_days_from(int first)
{
    for (int day = 0; day <= 9; day++) {
        assert_int_equal(exists(day * DAY), day >= first);
    }
}

static void a_day_of_hours_and_a_week_of_days_stay(void **state)
{
    (void)state;
    run_until_noon();
    assert_days_from(2);
    for (int at = NOON - DAY; at <= NOON; at += HOUR) {
        assert_true(exists(at));
    }
    assert_int_equal(count_files(), 25 + 7);
}

static void a_damaged_first_backup_displaces_no_intact_one(void **state)
{
    (void)state;
    add_damaged(0);
    run_at(HOUR);
    run_at(2 * HOUR);
    for (int i = 0; i < 8; i++) {
        run_at(3 * DAY + i * HOUR);
    }
    assert_found(DAY, HOUR);
}

static void extra_and_failed_runs_displace_no_day_and_no_hour(void **state)
{
    (void)state;
    run_until_noon();
    for (int i = 1; i <= 10; i++) {
        add_empty(NOON + 2 * i, OURS);
        run_at(NOON + 2 * i + 1);
    }
    assert_days_from(2);
    for (int at = NOON - DAY; at <= NOON; at += HOUR) {
        assert_true(exists(at));
    }
    assert_int_equal(count_files(), 25 + 7 + 7);
}

static void an_uneven_schedule_gets_no_gap_above_an_hour(void **state)
{
    (void)state;
    int now = 0;
    for (int i = 0; now < 30 * HOUR; i++) {
        now += 60 * (1 + i * 37 % 59);
        run_at(now);
    }
    for (int at = now, newer = now; newer > now - DAY; at -= 60) {
        assert_true(newer - at <= HOUR);
        newer = exists(at) ? at : newer;
    }
}

static void a_pause_or_a_wrong_clock_costs_at_most_a_day(void **state)
{
    (void)state;
    run_until_noon();
    run_at(-1000 * DAY);
    assert_int_equal(count_files(), 25 + 7 + 1);
    for (int hour = 0; hour < 10; hour++) {
        run_at(1000 * DAY + hour * HOUR);
    }
    assert_days_from(3);
    run_at(10 * DAY);
    assert_days_from(3);
}

/* The disk space of so many empty backups. */
static uint64_t space_of(uint64_t count)
{
    struct stat status;
    add_empty(-DAY, OURS);
    assert_true(stat(path_at(-DAY), &status) == 0 && unlink(path_at(-DAY)) == 0);
    return count * (uint64_t)status.st_blocks * 512;
}

static void short_of_space_only_hourly_backups_go_oldest_first(void **state)
{
    (void)state;
    const struct series series = series_at(NOON + 1);
    run_until_noon();
    series_prune(&series, OURS, 1);
    assert_true(!exists(NOON - DAY) && exists(NOON - DAY + HOUR));
    assert_true(series_prune(&series, OURS, space_of(22)));
    assert_false(series_prune(&series, OURS, 1));
    assert_days_from(2);
    assert_true(exists(NOON));
    assert_int_equal(count_files(), 9);
}

static void the_day_that_ages_out_makes_room_once(void **state)
{
    (void)state;
    const struct series tomorrow = series_at(10 * DAY);
    const struct series later = series_at(30 * DAY);
    run_until_noon();
    assert_true(series_prune(&tomorrow, OURS, space_of(24)));
    assert_false(series_prune(&later, OURS, 1));
    assert_days_from(3);
    assert_int_equal(count_files(), 8);
}

static void only_the_retention_deletes_if_no_deletion_makes_room(void **state)
{
    (void)state;
    const struct series series = series_at(NOON + 1);
    run_until_noon();
    add_empty(0, OURS);
    assert_false(series_prune(&series, OURS, space_of(24) + 1));
    assert_false(exists(0));
    assert_int_equal(count_files(), 32);
    add_empty(0, OURS);
    assert_true(series_prune(&series, OURS, space_of(24)));
    assert_int_equal(count_files(), 9);
}

static void only_the_new_backups_cluster_makes_room(void **state)
{
    (void)state;
    const struct series series = series_at(NOON + 1);
    const struct paxos_id others[] = {{}, {OURS.high, 9}, {9, OURS.low}};
    run_until_noon();
    add_empty(0, OURS);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        series_prune(&series, others[i], 1);
        assert_int_equal(count_files(), 33);
    }
}

static void a_backup_with_a_second_link_makes_no_room(void **state)
{
    (void)state;
    const struct series series = series_at(NOON + 1);
    run_until_noon();
    assert_int_equal(link(path_at(NOON - DAY), "link"), 0);
    series_prune(&series, OURS, space_of(23));
    assert_int_equal(count_files(), 32 + 1);
    series_prune(&series, OURS, 1);
    assert_true(exists(NOON - DAY) && !exists(NOON - DAY + HOUR));
}

static void damaged_newest_backups_displace_no_intact_one(void **state)
{
    (void)state;
    struct series series = series_at(DAY);
    series.keep_count = 1;
    series.keep_days = series.keep_hours = 0;
    add_empty(0, OURS);
    add_empty(1, OURS);
    add_damaged(2);
    add_damaged(3);
    series_prune(&series, OURS, 1);
    assert_true(!exists(0) && exists(1) && exists(2) && exists(3));
}

/* Runs four times a day for twelve days, with room for so many. Returns the runs that failed. */
static int count_failures(size_t room, uint64_t keep)
{
    int failures = 0;
    for (int at = 0; at < 12 * DAY; at += 6 * HOUR) {
        struct series series = series_at(at);
        series.keep_count = series.keep_days = keep;
        if (count_files() == room && !series_prune(&series, OURS, space_of(1))) {
            failures++;
            continue;
        }
        add_empty(at, OURS);
        assert_true(series_rotate(&series, OURS, &(struct error){}));
    }
    for (int day = 0; day < 12; day++) {
        assert_int_equal(exists(day * DAY), day >= 11 - (int)keep);
    }
    return failures;
}

static void room_for_ten_backups_is_enough_for_every_run(void **state)
{
    (void)state;
    assert_int_equal(count_failures(10, 7), 0);
}

static void with_room_for_nine_runs_fail_but_every_day_stays(void **state)
{
    (void)state;
    // From the eighth day on, only the first two runs of a day succeed.
    assert_int_equal(count_failures(9, 7), 5 * 2);
}

static void a_lower_count_needs_room_for_three_more(void **state)
{
    (void)state;
    assert_int_equal(count_failures(5, 2), 0);
}

static void short_of_space_the_count_and_the_last_keys_stay(void **state)
{
    (void)state;
    const struct series series = series_at(10 * HOUR);
    for (int hour = 0; hour < 10; hour++) {
        add_empty(hour * HOUR, OURS);
    }
    backup_file_write(1);
    assert_int_equal(rename(BACKUP_NAME, path_at(HOUR)), 0);
    series_prune(&series, OURS, space_of(4));
    assert_int_equal(count_files(), 10);
    series_prune(&series, OURS, space_of(3));
    assert_true(exists(HOUR));
    assert_int_equal(count_files(), 7);
}

#define IN_DIRECTORY(test)                                                               \
    cmocka_unit_test_setup_teardown(test, enter_directory, remove_directory)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_newest_backup_with_keys_is_spared),
        IN_DIRECTORY(a_time_finds_the_newest_intact_backup_of_the_cluster_before_it),
        IN_DIRECTORY(a_day_of_hours_and_a_week_of_days_stay),
        IN_DIRECTORY(a_damaged_first_backup_displaces_no_intact_one),
        IN_DIRECTORY(extra_and_failed_runs_displace_no_day_and_no_hour),
        IN_DIRECTORY(an_uneven_schedule_gets_no_gap_above_an_hour),
        IN_DIRECTORY(a_pause_or_a_wrong_clock_costs_at_most_a_day),
        IN_DIRECTORY(short_of_space_only_hourly_backups_go_oldest_first),
        IN_DIRECTORY(only_the_retention_deletes_if_no_deletion_makes_room),
        IN_DIRECTORY(only_the_new_backups_cluster_makes_room),
        IN_DIRECTORY(a_backup_with_a_second_link_makes_no_room),
        IN_DIRECTORY(damaged_newest_backups_displace_no_intact_one),
        IN_DIRECTORY(the_day_that_ages_out_makes_room_once),
        IN_DIRECTORY(room_for_ten_backups_is_enough_for_every_run),
        IN_DIRECTORY(with_room_for_nine_runs_fail_but_every_day_stays),
        IN_DIRECTORY(a_lower_count_needs_room_for_three_more),
        IN_DIRECTORY(short_of_space_the_count_and_the_last_keys_stay),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
