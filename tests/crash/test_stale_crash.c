/*
 * The start on a stale directory is interrupted at every single file call: by power loss, and
 * by the end of the process. What showed that the directory is stale may be gone then. The
 * next start must know it all the same: the node is a guest under a new incarnation.
 */
#include "unit/support/stale_disk.h"

#include "unit/support/damaged_log.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { OLD = 12, FRESH = 100 }; // incarnations

static struct log_fixture *new_mistake(const struct mistake *mistake)
{
    struct log_fixture *fixture = log_fixture_new();
    mistake->make(fixture);
    fixture->settings.fresh_incarnation.low = FRESH;
    return fixture;
}

static uint64_t count_calls(const struct mistake *mistake)
{
    struct log_fixture *fixture = new_mistake(mistake);
    uint64_t before = sim_disk_counters_of(fixture->disk).calls;
    log_fixture_open(fixture);
    uint64_t calls = sim_disk_counters_of(fixture->disk).calls - before;
    log_fixture_destroy(&fixture);
    return calls;
}

static void assert_is_guest(struct log_fixture *fixture, const char *name, uint64_t at)
{
    fixture->settings.fresh_incarnation.low++;
    const struct wal_recovery *recovery = &fixture->recovery;
    if (log_fixture_try_open(fixture) != WAL_OK) {
        fail_msg("%s, cut short at call %llu: %s", name, (unsigned long long)at,
                 recovery->message);
    }
    if (recovery->core.config.is_joining == 0 || recovery->incarnation.low == OLD) {
        fail_msg("%s, cut short at call %llu: it votes as ever", name,
                 (unsigned long long)at);
    }
}

static void power_loss_at_the_start_does_not_hide_a_stale_directory(void **state)
{
    (void)state;
    for (int i = 0; i < MISTAKES; i++) {
        const struct mistake *mistake = &MISTAKE_TABLE[i];
        uint64_t calls = count_calls(mistake);
        assert_true(calls > 20);
        for (uint64_t at = 0; at <= calls; at++) {
            struct log_fixture *fixture = new_mistake(mistake);
            sim_disk_crash_after(fixture->disk, at);
            (void)log_fixture_try_open(fixture);
            sim_disk_crash(fixture->disk);
            wal_close(&fixture->wal);
            // The next one may be cut short, too.
            sim_disk_crash_after(fixture->disk, at * 7 % calls);
            fixture->settings.fresh_incarnation.low++;
            (void)log_fixture_try_open(fixture);
            sim_disk_crash(fixture->disk);
            wal_close(&fixture->wal);
            assert_is_guest(fixture, mistake->name, at);
            log_fixture_destroy(&fixture);
        }
    }
}

static void a_failed_start_does_not_hide_a_stale_directory(void **state)
{
    (void)state;
    for (int i = 0; i < MISTAKES; i++) {
        const struct mistake *mistake = &MISTAKE_TABLE[i];
        uint64_t calls = count_calls(mistake);
        for (uint64_t at = 0; at < 2 * calls; at++) {
            struct log_fixture *fixture = new_mistake(mistake);
            sim_disk_fail_next(fixture->disk, SIM_DISK_ANY, at / 2,
                               at % 2 == 0 ? EIO : ENOSPC);
            (void)log_fixture_try_open(fixture);
            damaged_log_kill(fixture);
            assert_is_guest(fixture, mistake->name, at / 2);
            log_fixture_destroy(&fixture);
        }
    }
}

/*
 * A backup made of hard links has the same files: the last one is copied before it is written to.
 * Cut short anywhere, that leaves the log as it was.
 */
static void a_start_beside_a_backup_loses_nothing(void **state)
{
    (void)state;
    bool has_struck = true;
    for (uint64_t at = 0; has_struck; at++) {
        struct log_fixture *fixture = log_fixture_new();
        stale_disk_write(fixture);
        stale_disk_link(fixture, 2);
        uint64_t before = sim_disk_counters_of(fixture->disk).calls;
        if (at % 3 == 0) {
            sim_disk_crash_after(fixture->disk, at / 3);
        } else {
            sim_disk_fail_next(fixture->disk, SIM_DISK_ANY, at / 3,
                               at % 3 == 1 ? EIO : SIM_DISK_SHORT_WRITE);
        }
        (void)log_fixture_try_open(fixture);
        has_struck = sim_disk_counters_of(fixture->disk).calls - before > at / 3;
        damaged_log_kill(fixture);
        log_fixture_open(fixture);
        assert_int_equal(fixture->recovery.staleness, WAL_STALE_NONE);
        log_fixture_assert_recovered(fixture);
        log_fixture_assert_log(fixture, 10);
        log_fixture_destroy(&fixture);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(power_loss_at_the_start_does_not_hide_a_stale_directory),
        cmocka_unit_test(a_failed_start_does_not_hide_a_stale_directory),
        cmocka_unit_test(a_start_beside_a_backup_loses_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
