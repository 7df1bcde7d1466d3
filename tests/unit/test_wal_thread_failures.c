// also under: tsan
/*
 * The log on its thread over a disk that rots, fails or is full: what the engine is told,
 * and what goes on.
 */
#define _GNU_SOURCE 1 // pthread_getattr_default_np
#include "base/clock.h"
#include "unit/support/scratch.h"
#include "unit/support/wal_rig.h"

#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

static void damage_met_by_a_read_is_told_and_commits_go_on(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    wal_rig_append(rig, 1, 2000);
    wal_rig_receive_durable(rig);
    const uint8_t rot = 0x5a;
    assert_true(shared_disk_overwrite(&rig->disk, "log-0000000001", 8192 + 500,
                                      view_of(&rot, 1)));
    wal_rig_read(rig, 1, 1, 5, 7);
    const struct wal_completion *completion = wal_rig_receive_slice(rig, 7);
    assert_int_equal(completion->status, WAL_OK);
    assert_int_equal(completion->slice.entry_count, 0);
    assert_int_equal(completion->slice.fault.first, 1);
    assert_int_equal(completion->slice.fault.last, 1);
    wal_slice_fini(&rig->completion.slice);
    wal_rig_append(rig, 1, 2000);
    wal_rig_receive_durable(rig);
}

static void a_read_that_fails_is_told_and_can_be_tried_again(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    wal_rig_append(rig, 1, 2000);
    wal_rig_receive_durable(rig);
    shared_disk_fail_next(&rig->disk, SIM_DISK_READ, ENXIO);
    wal_rig_read(rig, 1, 1, 5, 7);
    const struct wal_completion *completion = wal_rig_receive_slice(rig, 7);
    assert_int_equal(completion->status, WAL_DAMAGED);
    assert_true(completion->message[0] != '\0');
    wal_rig_read(rig, 1, 1, 5, 8);
    completion = wal_rig_receive_slice(rig, 8);
    assert_int_equal(completion->status, WAL_OK);
    assert_int_equal(completion->slice.entry_count, 1);
    wal_slice_fini(&rig->completion.slice);
}

static void a_failed_sync_is_the_last_word(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    wal_rig_append(rig, 1, 100);
    wal_rig_receive_durable(rig);
    cs_slot acknowledged = rig->log->twin->length;
    shared_disk_fail_next(&rig->disk, SIM_DISK_WRITE, EIO);
    wal_rig_append(rig, 1, 100);
    const struct wal_completion *completion =
        wal_rig_receive_kind(rig, WAL_COMPLETION_FAILED);
    assert_int_equal(completion->status, WAL_FAILED);
    assert_true(completion->message[0] != '\0');
    wal_rig_append(rig, 1, 100);
    wal_rig_read(rig, 1, 1, 1, 9);
    // The read is answered, and nothing was made durable before it.
    assert_int_equal(wal_rig_receive_slice(rig, 9)->status, WAL_OK);
    wal_slice_fini(&rig->completion.slice);
    assert_int_equal(wal_thread_stop(&rig->thread), WAL_FAILED);
    log_fixture_crash(rig->log);
    // What failed may be on the disk or not; what came after it is not.
    assert_in_range(rig->log->recovery.core.length, acknowledged, acknowledged + 1);
}

/* Receives up to a completion of this kind; how far the log is durable by then. */
static void
receive_until(struct wal_rig *rig, enum wal_completion_kind kind, uint64_t *durable_token)
{
    while (wal_rig_receive(rig)->kind != kind) {
        if (rig->completion.kind == WAL_COMPLETION_DURABLE) {
            *durable_token = rig->completion.token;
        }
    }
}

/* Writes until it is told that there is no room: how far the log is durable by then. */
static uint64_t append_until_no_room(struct wal_rig *rig)
{
    for (int i = 0; i < 20; i++) {
        wal_rig_append(rig, 1, 20000);
    }
    uint64_t durable = 0;
    receive_until(rig, WAL_COMPLETION_SPACE, &durable);
    assert_false(rig->completion.has_space);
    return durable;
}

/* It is told that there is room, and all that was appended becomes durable. */
static void assert_resumes(struct wal_rig *rig)
{
    bool has_room = false;
    bool is_durable = false;
    while (!is_durable || !has_room) {
        const struct wal_completion *completion = wal_rig_receive(rig);
        if (completion->kind == WAL_COMPLETION_SPACE) {
            has_room = completion->has_space;
        } else if (completion->kind == WAL_COMPLETION_DURABLE) {
            is_durable = completion->token == rig->log->twin->token;
        }
    }
    wal_rig_assert_durable(rig);
}

static void a_full_disk_is_told_and_commits_wait_for_room(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    shared_disk_set_capacity(&rig->disk, 0);
    uint64_t durable = append_until_no_room(rig);
    assert_non_null(strstr(rig->completion.message, "1 MiB of free disk space"));
    // More than fits is queued: reads and stopping still work.
    wal_rig_read(rig, 1, 1, 1, 5);
    receive_until(rig, WAL_COMPLETION_SLICE, &durable);
    wal_slice_fini(&rig->completion.slice);
    assert_true(durable < rig->log->twin->token);
    shared_disk_set_capacity(&rig->disk, LOG_FIXTURE_DISK_BYTES);
    assert_resumes(rig);
}

/* What the disk says is free, and how often it was asked. */
static _Atomic uint64_t said_bytes;
static _Atomic uint64_t asked_count;

static uint64_t say_free_bytes(void *context)
{
    (void)context;
    atomic_fetch_add(&asked_count, 1);
    return atomic_load(&said_bytes);
}

/* The number of writes once the disk was asked so often again. */
static uint64_t writes_after(struct wal_rig *rig, uint64_t count)
{
    uint64_t wanted = atomic_load(&asked_count) + count;
    uint64_t deadline_ms = wal_rig_deadline_ms();
    while (atomic_load(&asked_count) < wanted) {
        wal_rig_pause(deadline_ms);
    }
    return shared_disk_counters_of(&rig->disk).writes;
}

static void a_quota_is_not_written_up_to_each_second(void **state)
{
    struct wal_rig *rig = *state;
    atomic_store(&said_bytes, LOG_FIXTURE_DISK_BYTES);
    rig->disk.inner.free_bytes = say_free_bytes;
    wal_rig_start(rig);
    shared_disk_set_capacity(&rig->disk, 0);
    (void)append_until_no_room(rig);
    uint64_t writes = writes_after(rig, 1);         // by then the ready segments are full
    assert_int_equal(writes_after(rig, 3), writes); // an attempt asks before and after
    shared_disk_set_capacity(&rig->disk, LOG_FIXTURE_DISK_BYTES);
    atomic_store(&said_bytes, 2 * LOG_FIXTURE_DISK_BYTES);
    assert_resumes(rig);
}

static void the_log_leaves_free_what_a_snapshot_needs(void **state)
{
    struct wal_rig *rig = *state;
    struct wal_limit limit = {.bytes = 2 * LOG_FIXTURE_SEGMENT_BYTES,
                              .waiting_bytes = 2 * LOG_FIXTURE_SEGMENT_BYTES};
    wal_rig_start(rig);
    wal_thread_set_limit(rig->thread, &limit);
    uint64_t began_ms = clock_now_ms();
    assert_true(append_until_no_room(rig) < rig->log->twin->token);
    assert_true(clock_now_ms() - began_ms >= WAL_LIMIT_GRACE_MS);
    assert_non_null(strstr(rig->completion.message, "its share of the disk"));
    limit.waiting_bytes = UINT64_MAX;
    wal_thread_set_limit(rig->thread, &limit);
    assert_resumes(rig);
}

static void the_segment_in_reserve_is_owned_but_not_begun(void **state)
{
    struct wal_rig *rig = *state;
    struct wal_limit limit = {.bytes = 2 * LOG_FIXTURE_SEGMENT_BYTES,
                              .waiting_bytes = 2 * LOG_FIXTURE_SEGMENT_BYTES,
                              .owned_bytes = 3 * LOG_FIXTURE_SEGMENT_BYTES};
    wal_rig_start(rig);
    wal_thread_set_limit(rig->thread, &limit);
    (void)append_until_no_room(rig);
    assert_true(sim_disk_has_bytes(rig->log->disk, "ready-0000000003", 1));
    limit.waiting_bytes = UINT64_MAX;
    wal_thread_set_limit(rig->thread, &limit);
    assert_resumes(rig);
}

/* While a commit waits for the reserve, the limit also allows a segment that the disk refuses. */
static void a_log_that_enters_its_reserve_does_not_count_as_full(void **state)
{
    struct wal_rig *rig = *state;
    const struct wal_limit limit = {.bytes = 2 * LOG_FIXTURE_SEGMENT_BYTES,
                                    .waiting_bytes = UINT64_MAX,
                                    .owned_bytes = 3 * LOG_FIXTURE_SEGMENT_BYTES};
    wal_rig_start(rig);
    wal_thread_set_limit(rig->thread, &limit);
    shared_disk_set_capacity(&rig->disk, 0);
    for (int i = 0; i < 5; i++) { // two fit in a segment
        wal_rig_append(rig, 1, 25000);
        wal_rig_receive_durable(rig);
    }
    uint64_t deadline_ms = wal_rig_deadline_ms();
    // Time for the helper's reply, which must cause no report.
    for (int ms = 0; ms < 50; ms++) {
        wal_rig_pause(deadline_ms);
    }
    wal_rig_append(rig, 1, 100);
    wal_rig_receive_durable(rig);
    wal_rig_assert_durable(rig);
}

static void on_a_full_disk_the_log_goes_on_in_its_own_segments(void **state)
{
    struct wal_rig *rig = *state;
    struct twin *twin = rig->log->twin;
    wal_rig_start(rig);
    shared_disk_set_capacity(&rig->disk, 0);
    for (int round = 0; round < 20; round++) { // about ten segments
        wal_rig_append(rig, 1, 25000);
        wal_rig_receive_durable(rig);
        twin_decide(twin, twin->length);
        twin_set_base(twin, twin->length);
        wal_thread_set_base(rig->thread, &twin->base);
        wal_rig_receive_kind(rig, WAL_COMPLETION_COMPACTED);
    }
}

static void count_ready(void *context, const char *name)
{
    *(uint32_t *)context += strncmp(name, "ready-", 6) == 0;
}

static void prepared_segments_beyond_the_limit_are_removed(void **state)
{
    struct wal_rig *rig = *state;
    const struct wal_limit limit = {.bytes = 2 * LOG_FIXTURE_SEGMENT_BYTES,
                                    .snapshot_bytes = 1};
    uint32_t count = 0;
    const struct files_listing listing = {.on_name = count_ready, .context = &count};
    wal_rig_start(rig);
    wal_thread_set_limit(rig->thread, &limit);
    assert_non_null(strstr(wal_rig_receive_kind(rig, WAL_COMPLETION_SPACE)->message,
                           ", and the next snapshot 1 MiB"));
    assert_int_equal(wal_thread_stop(&rig->thread), WAL_OK);
    assert_int_equal(rig->disk.inner.list(rig->disk.inner.context, &listing), 0);
    assert_int_equal(count, 1);
}

static void in_its_turn_the_log_prepares_one_segment_more(void **state)
{
    struct wal_rig *rig = *state;
    const struct wal_limit limit = {.bytes = UINT64_MAX,
                                    .waiting_bytes = UINT64_MAX,
                                    .early_count = 1};
    uint32_t count = 0;
    const struct files_listing listing = {.on_name = count_ready, .context = &count};
    wal_rig_start(rig);
    wal_thread_set_limit(rig->thread, &limit);
    wal_rig_append(rig, 1, 28000);
    wal_rig_receive_durable(rig);
    assert_int_equal(wal_thread_stop(&rig->thread), WAL_OK);
    assert_int_equal(rig->disk.inner.list(rig->disk.inner.context, &listing), 0);
    assert_int_equal(count, 3);
}

static void a_helper_without_descriptors_is_asked_again(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    shared_disk_fail_opens(&rig->disk, 0, EMFILE);
    // First those that are ready are used up.
    assert_in_range(append_until_no_room(rig), 6, 19);
    assert_non_null(strstr(rig->completion.message, "Too many open files"));
    // Then the disk is full, too: that is another reason.
    shared_disk_set_capacity(&rig->disk, 0);
    shared_disk_fail_opens(&rig->disk, 0, 0);
    (void)wal_rig_receive_kind(rig, WAL_COMPLETION_SPACE);
    assert_false(rig->completion.has_space);
    assert_non_null(strstr(rig->completion.message, "1 MiB of free disk space"));
    shared_disk_set_capacity(&rig->disk, LOG_FIXTURE_DISK_BYTES);
    assert_resumes(rig);
}

static void a_log_without_descriptors_waits_for_one(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    shared_disk_fail_opens(&rig->disk, EMFILE, 0);
    assert_in_range(append_until_no_room(rig), 1, 5);
    assert_non_null(strstr(rig->completion.message, "cannot begin segment log-"));
    shared_disk_fail_opens(&rig->disk, 0, 0);
    assert_resumes(rig);
}

static void
stopping_a_thread_that_waits_for_room_drops_what_was_never_durable(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    shared_disk_set_capacity(&rig->disk, 0);
    for (int i = 0; i < 12; i++) {
        wal_rig_append(rig, 1, 30000);
    }
    uint64_t durable = 0;
    receive_until(rig, WAL_COMPLETION_SPACE, &durable);
    assert_false(rig->completion.has_space);
    assert_int_equal(wal_thread_stop(&rig->thread), WAL_OK);
    shared_disk_set_capacity(&rig->disk, LOG_FIXTURE_DISK_BYTES);
    log_fixture_crash(rig->log);
    assert_true(rig->log->recovery.core.length < rig->log->twin->length);
    rig->log->twin->length = rig->log->recovery.core.length;
    log_fixture_assert_log(rig->log, 100);
}

static void a_helper_that_fails_ends_the_log(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    shared_disk_fail_next(&rig->disk, SIM_DISK_OPEN, EIO);
    // The first open after this is of a segment, by the helper or the log thread.
    for (int i = 0; i < 4; i++) {
        wal_rig_append(rig, 1, 30000);
    }
    const struct wal_completion *completion = wal_rig_receive(rig);
    while (completion->kind == WAL_COMPLETION_DURABLE ||
           completion->kind == WAL_COMPLETION_SLOW) {
        completion = wal_rig_receive(rig);
    }
    assert_int_equal(completion->kind, WAL_COMPLETION_FAILED);
}

static void a_failed_seal_ends_the_log(void **state)
{
    struct wal_rig *rig = *state;
    wal_rig_start(rig);
    wal_rig_hold_seal(rig);
    shared_disk_fail_next(&rig->disk, SIM_DISK_WRITE, EIO);
    shared_disk_hold(&rig->disk, false);
    (void)wal_rig_receive_kind(rig, WAL_COMPLETION_FAILED);
}

static void a_failed_sync_of_an_interval_ends_the_log(void **state)
{
    struct wal_rig *rig = *state;
    rig->log->settings.durability = WAL_INTERVAL;
    wal_rig_start(rig);
    shared_disk_fail_next(&rig->disk, SIM_DISK_SYNC, EIO);
    wal_rig_append(rig, 1, 100);
    (void)wal_rig_receive_kind(rig, WAL_COMPLETION_DURABLE);
    (void)wal_rig_receive_kind(rig, WAL_COMPLETION_FAILED);
}

static void a_last_sync_that_fails_is_told(void **state)
{
    struct wal_rig *rig = *state;
    rig->log->settings.durability = WAL_NONE;
    wal_rig_start(rig);
    wal_rig_append(rig, 1, 100);
    wal_rig_receive_durable(rig);
    shared_disk_fail_next(&rig->disk, SIM_DISK_SYNC, EIO);
    assert_int_equal(wal_thread_stop(&rig->thread), WAL_FAILED);
}

static struct wal_thread *stopped_thread;

static int stop_thread(int argc, char **argv)
{
    (void)argc;
    (void)argv;
    return (int)wal_thread_stop(&stopped_thread);
}

static void a_last_superblock_that_fails_is_logged_and_loses_no_record(void **state)
{
    static struct scratch_run run;
    struct wal_rig *rig = *state;
    struct log_fixture *log = rig->log;
    log_fixture_open(log);
    log_fixture_append(log, 1, 100);
    log_fixture_append(log, 1, 100);
    assert_int_equal(wal_seal(log->wal), WAL_OK); // the superblock is the only write left
    stopped_thread =
        wal_thread_start(&log->wal, &log->files, &log->settings, WAL_RIG_INTERVAL_MS);
    assert_non_null(stopped_thread);
    shared_disk_fail_next(&rig->disk, SIM_DISK_WRITE, EIO);
    scratch_run(stop_thread, (const char *const[]){"stop", NULL}, &run);
    assert_int_equal(run.code, WAL_FAILED);
    assert_non_null(
        strstr(run.err, "event=disk_failed text=\"cannot write the superblock"));
    log_fixture_crash(log);
    log_fixture_assert_recovered(log);
}

// The shadow memory of the sanitizers knows no limit of the address space.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
/* Of the address space. */
static rlim_t used_bytes(void)
{
    unsigned long pages = 0;
    FILE *file = fopen("/proc/self/statm", "r");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "%lu", &pages), 1); // NOLINT(cert-err34-c)
    assert_int_equal(fclose(file), 0);
    return (rlim_t)pages * (rlim_t)sysconf(_SC_PAGESIZE);
}

/* Room for the stack of one more thread, not of two: the first is stopped again. */
static void without_a_second_thread_the_wal_stays_with_the_caller(void **state)
{
    struct wal_rig *rig = *state;
    struct log_fixture *log = rig->log;
    log_fixture_open(log);
    pthread_attr_t attributes;
    size_t stack_bytes = 0;
    assert_int_equal(pthread_getattr_default_np(&attributes), 0);
    assert_int_equal(pthread_attr_getstacksize(&attributes, &stack_bytes), 0);
    struct rlimit before = {0};
    assert_int_equal(getrlimit(RLIMIT_AS, &before), 0);
    const struct rlimit tight = {.rlim_cur = used_bytes() + stack_bytes * 3 / 2,
                                 .rlim_max = before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_AS, &tight), 0);
    struct wal_thread *thread =
        wal_thread_start(&log->wal, &log->files, &log->settings, WAL_RIG_INTERVAL_MS);
    assert_int_equal(setrlimit(RLIMIT_AS, &before), 0);
    assert_null(thread);
    assert_non_null(log->wal);
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, wal_rig_set_up, wal_rig_tear_down)
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
        // First: stacks of threads that have ended are used again.
        TEST(without_a_second_thread_the_wal_stays_with_the_caller),
#endif
        TEST(damage_met_by_a_read_is_told_and_commits_go_on),
        TEST(a_read_that_fails_is_told_and_can_be_tried_again),
        TEST(a_failed_sync_is_the_last_word),
        TEST(a_full_disk_is_told_and_commits_wait_for_room),
        TEST(a_quota_is_not_written_up_to_each_second),
        TEST(the_log_leaves_free_what_a_snapshot_needs),
        TEST(on_a_full_disk_the_log_goes_on_in_its_own_segments),
        TEST(the_segment_in_reserve_is_owned_but_not_begun),
        TEST(a_log_that_enters_its_reserve_does_not_count_as_full),
        TEST(prepared_segments_beyond_the_limit_are_removed),
        TEST(in_its_turn_the_log_prepares_one_segment_more),
        TEST(a_helper_without_descriptors_is_asked_again),
        TEST(a_log_without_descriptors_waits_for_one),
        TEST(stopping_a_thread_that_waits_for_room_drops_what_was_never_durable),
        TEST(a_helper_that_fails_ends_the_log),
        TEST(a_failed_seal_ends_the_log),
        TEST(a_failed_sync_of_an_interval_ends_the_log),
        TEST(a_last_sync_that_fails_is_told),
        TEST(a_last_superblock_that_fails_is_logged_and_loses_no_record),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
