/*
 * A node starts again with a peer's snapshot (S6): what becomes of its log, and that no crash
 * on the way leaves anything but the log from before or the one from after.
 */
#include "engine/wal/internal.h"

#include "unit/support/damaged_log.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { UNDECIDED = 8, BEHIND = 30 };

/* Several segments. The last slots are not decided here. */
static void write_log(struct log_fixture *fixture)
{
    log_fixture_open(fixture);
    twin_configure(fixture->twin, &fixture->records);
    log_fixture_commit(fixture);
    log_fixture_promise(fixture);
    for (int i = 0; i < 12; i++) {
        log_fixture_append(fixture, 4, 6000);
    }
    twin_decide(fixture->twin, fixture->twin->length - UNDECIDED);
    log_fixture_promise(fixture);
    wal_close(&fixture->wal);
}

/* What the others have decided meanwhile. False: other entries than this log has. */
static void go_on_elsewhere(struct log_fixture *fixture, bool is_same)
{
    struct twin *twin = fixture->twin;
    struct cs_buffer unseen = {0};
    const struct twin before = *twin;
    if (is_same) {
        twin_append(twin, BEHIND, 100, &unseen);
    } else {
        twin_sync(twin, twin->decided + 2, BEHIND, 100, &unseen);
    }
    twin->token = before.token;
    twin->accepted = before.accepted;
    buffer_fini(&unseen);
}

/* The snapshot of a slot comes from a peer. */
static void adopt(struct log_fixture *fixture, cs_slot slot)
{
    twin_decide(fixture->twin, slot);
    twin_set_base(fixture->twin, slot);
    assert_int_equal(wal_adopt_base(&fixture->files, &fixture->twin->base), 0);
}

static void assert_log_of(struct log_fixture *fixture, cs_slot length)
{
    const struct wal_recovery *recovery = &fixture->recovery;
    fixture->twin->length = length;
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 7);
    assert_memory_equal(&recovery->base, &fixture->twin->base, sizeof recovery->base);
    assert_true(recovery->core.decided >= recovery->base.slot);
    assert_int_equal(recovery->staleness, WAL_STALE_NONE);
    assert_int_equal(recovery->damaged_places, 0);
    assert_int_equal(recovery->fault_count, 0);
}

/* The log goes on behind the snapshot, through restarts. */
static void assert_goes_on(struct log_fixture *fixture)
{
    for (int start = 0; start < 3; start++) {
        log_fixture_append(fixture, 2, 6000);
        log_fixture_crash(fixture);
        assert_log_of(fixture, fixture->twin->length);
    }
}

static void a_shorter_log_begins_anew(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    cs_slot slot = fixture->twin->length + BEHIND / 2;
    go_on_elsewhere(fixture, true);
    adopt(fixture, slot);
    log_fixture_open(fixture);
    assert_log_of(fixture, slot);
    assert_int_equal(fixture->recovery.core.cut, slot);
    assert_int_equal(fixture->recovery.log_bytes, 0);
    assert_goes_on(fixture);
}

static void a_log_that_differs_at_an_undecided_slot_begins_anew(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    cs_slot length = fixture->twin->length;
    go_on_elsewhere(fixture, false);
    adopt(fixture, length - 2);
    log_fixture_open(fixture);
    assert_log_of(fixture, length - 2);
    assert_goes_on(fixture);
}

/* Two decided logs differ, which must never be (I7). */
static void a_log_that_differs_at_a_decided_slot_refuses_the_start(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    twin_set_base(fixture->twin, fixture->twin->decided - 1);
    struct wal_base base = fixture->twin->base;
    base.chain.low ^= 1;
    assert_int_equal(wal_adopt_base(&fixture->files, &base), 0);
    for (int start = 0; start < 2; start++) {
        assert_int_equal(log_fixture_try_open(fixture), WAL_DAMAGED);
        assert_non_null(strstr(fixture->recovery.message, "contradict"));
    }
}

static void a_log_that_has_the_slot_stays(void **state)
{
    struct log_fixture *fixture = *state;
    write_log(fixture);
    cs_slot length = fixture->twin->length;
    adopt(fixture, length - 3);
    log_fixture_open(fixture);
    assert_log_of(fixture, length);
    assert_int_equal(fixture->recovery.core.decided, length - 3);
    assert_true(fixture->recovery.log_bytes > 0);
    assert_goes_on(fixture);
}

/*
 * The node may have voted for what stands behind the lost slots, so it keeps that, and abstains
 * until the log is whole.
 */
static void a_longer_log_that_has_lost_the_slot_stays(void **state)
{
    (void)state;
    uint64_t lost = 0;
    for (uint64_t page = DAMAGED_LOG_FILE_PAGES; page < DAMAGED_LOG_PAGES; page++) {
        struct log_fixture *fixture = damaged_log_new();
        struct twin *twin = fixture->twin;
        cs_slot length = twin->length;
        if (damaged_log_has_page(fixture, page)) {
            damaged_log_spoil(fixture, page);
            adopt(fixture, twin->decided + 1 < length ? twin->decided + 1 : length);
            log_fixture_open(fixture);
            assert_int_equal(fixture->recovery.core.length, length);
            assert_int_equal(fixture->recovery.core.decided, twin->base.slot);
            damaged_log_assert_faults_are_true(fixture);
            size_t count = 0;
            const struct wal_fault *fault = wal_faults(fixture->wal, &count);
            assert_true(count == 0 || fault->last == length ||
                        fixture->recovery.log_bytes > 0);
            lost += damaged_log_count_lost(fixture);
            damaged_log_repair(fixture, 2);
        }
        log_fixture_destroy(&fixture);
    }
    assert_true(lost > 0);
}

/* Later headers repeat the chain of the last slot, so the log is known to be another one. */
static void a_log_whose_lost_last_slot_differs_begins_anew(void **state)
{
    (void)state;
    for (uint64_t page = DAMAGED_LOG_FILE_PAGES; page < DAMAGED_LOG_PAGES; page++) {
        struct log_fixture *fixture = damaged_log_new();
        struct twin *twin = fixture->twin;
        if (damaged_log_has_page(fixture, page)) {
            assert_true(twin->decided < twin->length);
            damaged_log_spoil(fixture, page);
            twin_decide(twin, twin->length);
            twin_set_base(twin, twin->length);
            struct wal_base base = twin->base;
            base.chain.low ^= 1;
            assert_int_equal(wal_adopt_base(&fixture->files, &base), 0);
            assert_int_equal(log_fixture_try_open(fixture), WAL_OK);
            assert_int_equal(fixture->recovery.core.length, base.slot);
            assert_int_equal(fixture->recovery.core.length_chain.low, base.chain.low);
        }
        log_fixture_destroy(&fixture);
    }
}

/* ---- crashes ----------------------------------------------------------------------- */

/* A start finds the log with its old beginning, or with the new one: never less. */
static void assert_before_or_after(struct log_fixture *fixture, const struct twin *before)
{
    struct twin *twin = fixture->twin;
    log_fixture_open(fixture);
    if (fixture->recovery.base.slot == 0) {
        twin_assign(twin, before);
    } else {
        twin->length = twin->base.slot;
    }
    assert_log_of(fixture, twin->length);
    assert_goes_on(fixture);
}

/* The call with this number is the last one before power is lost. */
static bool crash_at(uint64_t at)
{
    struct log_fixture *fixture = log_fixture_new();
    write_log(fixture);
    struct twin *before = twin_copy(fixture->twin);
    go_on_elsewhere(fixture, at % 2 == 0);
    twin_decide(fixture->twin, before->length + BEHIND / 2);
    twin_set_base(fixture->twin, fixture->twin->decided);
    sim_disk_crash_after(fixture->disk, at);
    if (wal_adopt_base(&fixture->files, &fixture->twin->base) == 0) {
        (void)log_fixture_try_open(fixture);
    }
    bool has_struck = sim_disk_is_off(fixture->disk);
    sim_disk_crash(fixture->disk);
    sim_disk_restart(fixture->disk);
    wal_close(&fixture->wal);
    // The next start may be cut short, too.
    sim_disk_crash_after(fixture->disk, at * 7 % 60);
    (void)log_fixture_try_open(fixture);
    sim_disk_crash(fixture->disk);
    sim_disk_restart(fixture->disk);
    wal_close(&fixture->wal);
    assert_before_or_after(fixture, before);
    twin_destroy(&before);
    log_fixture_destroy(&fixture);
    return has_struck;
}

static void a_crash_at_any_call_leaves_the_log_before_or_after(void **state)
{
    (void)state;
    uint64_t at = 0;
    while (crash_at(at)) {
        at++;
    }
    assert_true(at > 20);
}

#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, log_fixture_set_up, log_fixture_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_shorter_log_begins_anew),
        TEST(a_log_that_differs_at_an_undecided_slot_begins_anew),
        TEST(a_log_that_differs_at_a_decided_slot_refuses_the_start),
        TEST(a_log_that_has_the_slot_stays),
        cmocka_unit_test(a_longer_log_that_has_lost_the_slot_stays),
        cmocka_unit_test(a_log_whose_lost_last_slot_differs_begins_anew),
        cmocka_unit_test(a_crash_at_any_call_leaves_the_log_before_or_after),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
