/*
 * Nodes of stale directories become guests and keep their log and promise; other nodes do not
 * become guests.
 */
#include "unit/support/stale_disk.h"

#include "engine/wal/internal.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { FRESH = 77, LATER };

/* It is one from now on, however often it is started. */
static void assert_is_guest(struct log_fixture *fixture, uint64_t incarnation)
{
    const struct wal_recovery *recovery = &fixture->recovery;
    struct paxos_ballot promised = recovery->core.promised;
    for (int start = 0; start < 3; start++) {
        assert_int_equal(recovery->core.config.is_joining, 1);
        assert_int_equal(recovery->core.config.started, 1);
        assert_int_equal(recovery->incarnation.low, incarnation);
        fixture->settings.fresh_incarnation.low = LATER;
        log_fixture_restart(fixture);
        assert_int_equal(recovery->staleness, WAL_STALE_NONE);
        assert_int_equal(recovery->damaged_places, 0);
        assert_true(paxos_ballot_compare(recovery->core.promised, promised) >= 0);
    }
}

static void each_mistake_makes_a_guest(void **state)
{
    (void)state;
    for (int i = 0; i < MISTAKES; i++) {
        const struct mistake *mistake = &MISTAKE_TABLE[i];
        struct log_fixture *fixture = log_fixture_new();
        print_message("%s\n", mistake->name);
        mistake->make(fixture);
        uint64_t boot = fixture->recovery.boot;
        struct paxos_ballot promised = fixture->twin->promised;
        fixture->settings.fresh_incarnation.low = FRESH;
        log_fixture_open(fixture);
        const struct wal_recovery *recovery = &fixture->recovery;
        assert_int_equal(recovery->staleness, mistake->staleness);
        if (strstr(recovery->message, mistake->words) == NULL) {
            fail_msg("\"%s\" has not \"%s\"", recovery->message, mistake->words);
        }
        assert_true(recovery->boot > boot);
        assert_false(recovery->is_fresh);
        // What it promised binds it.
        assert_true(paxos_ballot_compare(recovery->core.promised, promised) >= 0);
        assert_is_guest(fixture, FRESH);
        log_fixture_destroy(&fixture);
    }
}

static void a_directory_in_its_place_is_not_stale(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    for (int start = 0; start < 8; start++) {
        log_fixture_open(fixture);
        assert_int_equal(fixture->recovery.staleness, WAL_STALE_NONE);
        log_fixture_assert_recovered(fixture);
        log_fixture_append(fixture, 1, 9000);
        if (start % 2 == 0) {
            sim_disk_crash(fixture->disk);
        }
        wal_close(&fixture->wal);
    }
}

/*
 * Where segments of another size are wanted those that are ready are removed one by one, and
 * the start may end in between. The superblock says that this one was not in use.
 */
static void a_missing_segment_that_was_only_ready_makes_nothing_stale(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    log_fixture_open(fixture); // makes ready-4 too
    wal_close(&fixture->wal);
    assert_int_equal(fixture->files.remove_file(fixture->disk, "ready-0000000003"), 0);
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.staleness, WAL_STALE_NONE);
    log_fixture_assert_recovered(fixture);
}

static void the_end_is_named_at_a_stop(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    log_fixture_open(fixture);
    log_fixture_append(fixture, 1, 100);
    uint64_t offset = fixture->wal->segment.offset - FILES_ALIGN_BYTES;
    wal_close(&fixture->wal);
    static const uint8_t ZEROS[FILES_ALIGN_BYTES];
    assert_true(
        sim_disk_overwrite(fixture->disk, "log-0000000002", offset, ZEROS, sizeof ZEROS));
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.staleness, WAL_STALE_SHORT);
    assert_int_equal(fixture->recovery.core.config.is_joining, 1);
}

static void a_copy_keeps_its_log(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    stale_disk_copy(fixture);
    log_fixture_open(fixture);
    fixture->twin->config.is_joining = 1;
    log_fixture_assert_recovered(fixture);
    log_fixture_assert_log(fixture, 10);
}

/* The original may have written to it since: it holds no zeros any more. */
static void a_copy_makes_its_next_segments_itself(void **state)
{
    struct log_fixture *fixture = *state;
    const uint8_t written = 1;
    stale_disk_write(fixture);
    assert_true(sim_disk_overwrite(fixture->disk, "ready-0000000003", 9000, &written, 1));
    stale_disk_copy(fixture);
    log_fixture_open(fixture);
    uint8_t page[FILES_ALIGN_BYTES];
    assert_int_equal(fixture->wal->ready_count, 2);
    assert_true(sim_disk_read_media(fixture->disk, "ready-0000000003", 2 * sizeof page,
                                    page, sizeof page));
    assert_int_equal(page[9000 % sizeof page], 0);
}

static void what_an_earlier_release_wrote_is_taken_on_trust(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    stale_disk_forget_identities(fixture);
    stale_disk_copy(fixture);
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.staleness, WAL_STALE_NONE);
    log_fixture_assert_recovered(fixture);
    wal_close(&fixture->wal);
    stale_disk_copy(fixture); // once it was started here, copies show
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.staleness, WAL_STALE_COPY);
}

static void a_node_that_never_voted_has_nothing_to_forget(void **state)
{
    struct log_fixture *fixture = *state;
    fixture->settings.adopts = true; // nor is there anything to take as it is
    log_fixture_open(fixture);
    wal_close(&fixture->wal);
    stale_disk_copy(fixture);
    fixture->settings.adopts = false;
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.core.config.is_joining, 0);
    assert_int_equal(fixture->recovery.incarnation.low, 12); // of the first start
}

/* ---- hard links -------------------------------------------------------------------- */

static void files_of_another_directory_are_not_written(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    stale_disk_copy(fixture); // the directory is; the files are the same ones
    stale_disk_link(fixture, 2);
    const struct sim_disk_counters before = sim_disk_counters_of(fixture->disk);
    assert_int_equal(log_fixture_try_open(fixture), WAL_UNUSABLE);
    assert_non_null(strstr(fixture->recovery.message, "hard links"));
    const struct sim_disk_counters after = sim_disk_counters_of(fixture->disk);
    assert_int_equal(after.bytes_written, before.bytes_written);
    assert_int_equal(after.syncs, before.syncs);
    stale_disk_link(fixture, 1); // copied with cp -a
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.staleness, WAL_STALE_COPY);
}

/* Of this file, not of another one with its name. */
static uint64_t place_of(struct log_fixture *fixture, const char *name)
{
    const struct files *files = &fixture->files;
    struct files_identity place = {0};
    int handle = files->open_file(files->context, name, false);
    assert_true(handle >= 0);
    assert_int_equal(files->identify(files->context, handle, &place), 0);
    assert_int_equal(files->close_file(files->context, handle), 0);
    return place.id;
}

/* A backup made of hard links stands beside it: what is written from now on is not in it. */
static void whoever_was_backed_up_by_hard_links_starts(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    stale_disk_link(fixture, 2);
    uint64_t full = place_of(fixture, "log-0000000001");
    uint64_t last = place_of(fixture, "log-0000000002");
    uint64_t ready = place_of(fixture, "ready-0000000003");
    log_fixture_open(fixture);
    assert_int_equal(place_of(fixture, "log-0000000001"), full); // never written again
    assert_int_not_equal(place_of(fixture, "log-0000000002"), last);
    assert_int_not_equal(place_of(fixture, "ready-0000000003"), ready);
    assert_int_equal(fixture->recovery.staleness, WAL_STALE_NONE);
    log_fixture_assert_recovered(fixture);
    log_fixture_append(fixture, 1, 100);
    log_fixture_assert_log(fixture, 10);
}

/* ---- people and peers -------------------------------------------------------------- */

static void a_person_may_take_a_copy_as_it_is(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    stale_disk_copy(fixture);
    fixture->settings.fresh_incarnation.low = FRESH;
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.core.config.is_joining, 1);
    wal_close(&fixture->wal);
    fixture->settings.adopts = true;
    fixture->settings.member_index = 1;
    log_fixture_open(fixture);
    fixture->twin->config.is_adopted = 1;
    log_fixture_assert_recovered(fixture); // no guest
    struct paxos_id member = fixture->twin->config.incarnation[1];
    assert_int_equal(fixture->recovery.incarnation.high, member.high);
    assert_int_equal(fixture->recovery.incarnation.low, member.low);
    fixture->settings.adopts = false;
    log_fixture_restart(fixture);
    log_fixture_assert_recovered(fixture);
    assert_int_equal(fixture->recovery.incarnation.low, member.low);
    assert_int_equal(fixture->recovery.core.config.is_adopted, 1); // until the jump (M8)
}

/* The incarnation that the directory was made with, which names it again. */
static void the_first_directory_of_a_seat_may_be_taken_as_it_is(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    log_fixture_open(fixture);
    const struct paxos_id first = fixture->recovery.incarnation;
    fixture->twin->config.incarnation[0] = first;
    log_fixture_promise(fixture);
    wal_close(&fixture->wal);
    stale_disk_copy(fixture);
    fixture->settings.fresh_incarnation.low = FRESH;
    fixture->settings.adopts = true;
    fixture->twin->config.is_adopted = 1;
    log_fixture_open(fixture);
    log_fixture_assert_recovered(fixture);
    assert_int_equal(fixture->recovery.incarnation.low, first.low);
}

/* ---- --adopt in a unit (M6) ---- */

static void adopt_a_copy(struct log_fixture *fixture)
{
    stale_disk_write(fixture);
    stale_disk_copy(fixture);
    fixture->settings.fresh_incarnation.low = FRESH;
    fixture->settings.adopts = fixture->settings.adopts_once = true;
    fixture->settings.member_index = 1;
    log_fixture_open(fixture);
    assert_true(fixture->recovery.is_adopted);
}

static void an_adoption_lasts_until_the_node_has_followed_a_leader(void **state)
{
    struct log_fixture *fixture = *state;
    adopt_a_copy(fixture);
    log_fixture_promise(fixture);
    log_fixture_restart(fixture);
    assert_true(fixture->recovery.is_adopted);
    twin_sync(fixture->twin, fixture->twin->length + 1, 0, 0, &fixture->records);
    log_fixture_commit(fixture);
    log_fixture_restart(fixture);
    assert_false(fixture->recovery.is_adopted);
    assert_int_equal(fixture->recovery.core.config.is_joining, 0);
}

static void a_later_copy_is_not_adopted_until_the_flag_is_given_anew(void **state)
{
    struct log_fixture *fixture = *state;
    adopt_a_copy(fixture);
    wal_close(&fixture->wal);
    stale_disk_copy(fixture);
    log_fixture_open(fixture);
    assert_is_guest(fixture, FRESH);
    fixture->settings.adopts = false;
    log_fixture_restart(fixture);
    fixture->settings.adopts = true;
    log_fixture_restart(fixture);
    assert_true(fixture->recovery.is_adopted);
    assert_int_equal(fixture->recovery.core.config.is_joining, 0);
}

static void a_refuted_directory_is_not_adopted_again_by_its_process(void **state)
{
    struct log_fixture *fixture = *state;
    adopt_a_copy(fixture);
    wal_close(&fixture->wal);
    assert_int_equal(wal_mark_stale(&fixture->files, (struct paxos_id){.low = FRESH}), 0);
    fixture->settings.is_restart = true;
    log_fixture_open(fixture);
    assert_is_guest(fixture, FRESH);
    // Nor by a later one, once a leader has named the learner: it may be half filled.
    fixture->twin->config = fixture->recovery.core.config;
    fixture->twin->config.node[1] += 100;
    log_fixture_promise(fixture);
    fixture->settings.is_restart = false;
    log_fixture_restart(fixture);
    assert_false(fixture->recovery.is_adopted);
}

static void the_flag_has_no_effect_on_a_directory_that_was_made_with_it(void **state)
{
    struct log_fixture *fixture = *state;
    fixture->settings.adopts = fixture->settings.adopts_once = true;
    stale_disk_write(fixture);
    log_fixture_open(fixture);
    assert_false(fixture->recovery.is_adopted);
}

static void a_disowned_directory_is_a_guests(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    assert_int_equal(wal_mark_stale(&fixture->files, (struct paxos_id){.low = FRESH}), 0);
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.staleness, WAL_STALE_NONE); // of its own
    assert_is_guest(fixture, FRESH);
}

static void what_cannot_be_disowned_is_said(void **state)
{
    struct log_fixture *fixture = *state;
    const struct paxos_id fresh = {.low = FRESH};
    assert_int_equal(wal_mark_stale(&fixture->files, fresh), EIO); // there is nothing
    stale_disk_write(fixture);
    sim_disk_fail_next(fixture->disk, SIM_DISK_WRITE, 0, ENOSPC);
    assert_int_equal(wal_mark_stale(&fixture->files, fresh), ENOSPC);
}

/* M4: the record of the log that makes it whole says so too. */
static void a_guest_that_synced_is_a_member_under_its_new_name(void **state)
{
    struct log_fixture *fixture = *state;
    stale_disk_write(fixture);
    stale_disk_copy(fixture);
    fixture->settings.fresh_incarnation.low = FRESH;
    log_fixture_open(fixture);
    struct twin *twin = fixture->twin;
    twin_promise(twin, &fixture->records);
    twin->config.named[2] = twin->promised.round;
    twin->config.incarnation[2] = fixture->recovery.incarnation;
    twin_sync(twin, twin->length + 1, 0, 0, &fixture->records);
    log_fixture_commit(fixture);
    for (int start = 0; start < 2; start++) {
        log_fixture_crash(fixture);
        log_fixture_assert_recovered(fixture);
        assert_int_equal(fixture->recovery.core.config.is_joining, 0);
        assert_int_equal(fixture->recovery.core.config.named[2], twin->promised.round);
        assert_int_equal(fixture->recovery.incarnation.low, FRESH);
    }
}

/* ---- boots ------------------------------------------------------------------------- */

static void boots_rise_by_chance_and_are_remembered(void **state)
{
    struct log_fixture *fixture = *state;
    enum { STEP = 1000, STARTS = PAXOS_LIVES_MAX + 3 };
    uint64_t boots[STARTS] = {0};
    uint64_t blocks[STARTS] = {0};
    fixture->settings.boot_step = STEP;
    for (int start = 0; start < STARTS; start++) {
        log_fixture_open(fixture);
        boots[start] = fixture->recovery.boot;
        twin_decide(fixture->twin, fixture->twin->length);
        log_fixture_append(fixture, 1, 100);
        blocks[start] = fixture->wal->block;
        wal_close(&fixture->wal);
    }
    assert_true(boots[0] > PAXOS_BOOT_RANDOM);
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.boot, boots[STARTS - 1] + 1 + STEP);
    const struct paxos_life *lives = fixture->recovery.core.lives;
    for (int i = 0; i < PAXOS_LIVES_MAX; i++) {
        assert_int_equal(lives[i].boot, boots[STARTS - PAXOS_LIVES_MAX + i]);
        assert_int_equal(lives[i].block, blocks[STARTS - PAXOS_LIVES_MAX + i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_mistake_makes_a_guest),
#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, log_fixture_set_up, log_fixture_tear_down)
        TEST(a_directory_in_its_place_is_not_stale),
        TEST(a_missing_segment_that_was_only_ready_makes_nothing_stale),
        TEST(the_end_is_named_at_a_stop),
        TEST(a_copy_keeps_its_log),
        TEST(a_copy_makes_its_next_segments_itself),
        TEST(what_an_earlier_release_wrote_is_taken_on_trust),
        TEST(a_node_that_never_voted_has_nothing_to_forget),
        TEST(files_of_another_directory_are_not_written),
        TEST(whoever_was_backed_up_by_hard_links_starts),
        TEST(a_person_may_take_a_copy_as_it_is),
        TEST(the_first_directory_of_a_seat_may_be_taken_as_it_is),
        TEST(an_adoption_lasts_until_the_node_has_followed_a_leader),
        TEST(a_later_copy_is_not_adopted_until_the_flag_is_given_anew),
        TEST(a_refuted_directory_is_not_adopted_again_by_its_process),
        TEST(the_flag_has_no_effect_on_a_directory_that_was_made_with_it),
        TEST(a_disowned_directory_is_a_guests),
        TEST(what_cannot_be_disowned_is_said),
        TEST(a_guest_that_synced_is_a_member_under_its_new_name),
        TEST(boots_rise_by_chance_and_are_remembered),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
