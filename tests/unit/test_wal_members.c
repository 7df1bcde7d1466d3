/*
 * The log after changes of members: Config stays with its accepted ballot (Z1), a node finds its
 * seat by its name, and the file `members` is replaced atomically.
 */
#include "unit/support/damaged_log.h"
#include "unit/support/stale_disk.h"

#include "engine/wal/internal.h"
#include "engine/wal/restored.h"
#include "engine/wal/small_files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void begin(struct log_fixture *fixture)
{
    fixture->settings.name = TWIN_FIRST_NAME + 1;
    log_fixture_open(fixture);
    twin_configure(fixture->twin, &fixture->records);
    log_fixture_commit(fixture);
    log_fixture_promise(fixture);
}

static void change(struct log_fixture *fixture)
{
    twin_change_members(fixture->twin);
    twin_sync(fixture->twin, fixture->twin->length + 1, 1, 100, &fixture->records);
    log_fixture_commit(fixture);
}

static void copy_superblock(struct log_fixture *fixture, uint8_t *out_bytes)
{
    assert_true(sim_disk_read_media(fixture->disk, SUPERBLOCK_NAME, 0, out_bytes,
                                    SUPERBLOCK_FILE_BYTES));
}

static uint32_t read_version(struct log_fixture *fixture)
{
    uint8_t bytes[SUPERBLOCK_FILE_BYTES];
    copy_superblock(fixture, bytes);
    return load_u32(bytes + 8);
}

static void the_format_changes_with_the_first_change_of_members(void **state)
{
    struct log_fixture *fixture = *state;
    begin(fixture);
    assert_int_equal(read_version(fixture), SUPERBLOCK_FORMAT_VERSION);
    for (int i = 0; i < 3; i++) {
        log_fixture_promise(fixture);
        change(fixture);
        assert_int_equal(read_version(fixture), SUPERBLOCK_CHANGE_VERSION);
        log_fixture_crash(fixture);
        log_fixture_assert_recovered(fixture);
    }
}

static void members_that_cannot_be_are_refused(void **state)
{
    struct log_fixture *fixture = *state;
    begin(fixture);
    twin_change_members(fixture->twin);
    for (uint32_t replicas = 0; replicas <= 7; replicas += 7) { // 7: no voter is left
        uint8_t bytes[RECORD_STATE_BYTES_MAX];
        struct paxos_config config = fixture->twin->config;
        struct paxos_watermark watermarks[PAXOS_MEMBERS_MAX] = {};
        config.replicas = replicas;
        record_pack_state(bytes, &config, watermarks);
        assert_int_equal(
            record_unpack_state(view_of(bytes, sizeof bytes), &config, watermarks),
            replicas == 0);
    }
}

/* Either the record or the superblock may lack the change. If both do, the node must not vote. */
static void no_node_votes_with_the_config_of_an_earlier_ballot(void **state)
{
    (void)state;
    for (int losses = 1; losses <= 3; losses++) {
        struct log_fixture *fixture = log_fixture_new();
        uint8_t before[SUPERBLOCK_FILE_BYTES];
        begin(fixture);
        copy_superblock(fixture, before);
        uint64_t page = fixture->wal->segment.offset / FILES_ALIGN_BYTES;
        change(fixture);
        log_fixture_append(fixture, 1, 100);
        damaged_log_kill(fixture);
        if ((losses & 1) != 0) {
            damaged_log_spoil(fixture, page);
        }
        if ((losses & 2) != 0) {
            assert_true(sim_disk_overwrite(fixture->disk, SUPERBLOCK_NAME, 0, before,
                                           sizeof before));
        }
        for (int start = 0; start < 2; start++) {
            log_fixture_restart(fixture);
            const struct paxos_recovered *core = &fixture->recovery.core;
            assert_int_equal(core->accepted.round, fixture->twin->accepted.round);
            assert_int_equal(core->config.generation, losses != 3);
            assert_int_equal(core->config.is_joining, losses == 3);
        }
        log_fixture_destroy(&fixture);
    }
}

/* Seat 1 has the only vote, whatever the settings say. */
static void write_only_voter(struct log_fixture *fixture)
{
    begin(fixture);
    fixture->twin->config.generation = 2;
    twin_change_members(fixture->twin);
    fixture->twin->config.replicas = 1u << 0 | 1u << 2;
    twin_sync(fixture->twin, 1, 1, 100, &fixture->records);
    log_fixture_commit(fixture);
    while (fixture->wal->segment.number == 1) {
        log_fixture_append(fixture, 1, 20000);
    }
    wal_close(&fixture->wal);
}

/* Its cluster may have grown since the copy was made (Z8). */
static void a_copy_of_an_only_voter_is_a_learner(void **state)
{
    struct log_fixture *fixture = *state;
    write_only_voter(fixture);
    stale_disk_copy(fixture);
    log_fixture_open(fixture);
    fixture->twin->config.is_joining = 1;
    log_fixture_assert_recovered(fixture);
}

/* No other node is sure to have the lost writes: that is for a person to decide. */
static void an_only_voter_does_not_go_on_without_its_end(void **state)
{
    struct log_fixture *fixture = *state;
    write_only_voter(fixture);
    assert_true(sim_disk_remove(fixture->disk, "log-0000000002"));
    assert_int_equal(log_fixture_try_open(fixture), WAL_AMNESIA);
    assert_non_null(strstr(fixture->recovery.message, "in log-0000000002"));
    assert_non_null(strstr(fixture->recovery.message, WAL_KEEP_DIRECTORY));
    fixture->settings.name =
        TWIN_FIRST_NAME; // a replica, even if its settings list no peer
    fixture->settings.is_alone = true;
    log_fixture_open(fixture);
    assert_int_equal(fixture->recovery.staleness, WAL_STALE_SHORT);
}

static void a_copy_is_adopted_as_the_member_of_its_name(void **state)
{
    struct log_fixture *fixture = *state;
    begin(fixture);
    change(fixture);
    wal_close(&fixture->wal);
    stale_disk_copy(fixture);
    fixture->settings.adopts = true;
    fixture->settings.name = TWIN_FIRST_NAME + 3; // no member has it
    log_fixture_open(fixture);
    assert_false(fixture->recovery.is_adopted);
    fixture->settings.name = TWIN_FIRST_NAME + 2;
    log_fixture_restart(fixture);
    assert_true(fixture->recovery.is_adopted);
    assert_int_equal(fixture->recovery.incarnation.high,
                     fixture->twin->config.incarnation[2].high);
}

/* Between the old files and the new ones it is empty, and would form an empty cluster (Z10). */
static void the_members_file_is_the_old_one_or_the_new_one(void **state)
{
    struct log_fixture *fixture = *state;
    uint8_t content[2 * FILES_ALIGN_BYTES + 1];
    struct cs_buffer found = {};
    assert_false(members_file_read(&fixture->files, &found));
    uint8_t held = 0;
    memset(content, held, sizeof content);
    assert_int_equal(
        members_file_write(&fixture->files, view_of(content, sizeof content)), 0);
    for (uint8_t round = 1; round < 200; round++) {
        memset(content, round, sizeof content);
        sim_disk_crash_after(fixture->disk, round % 10);
        int error = members_file_write(&fixture->files, view_of(content, sizeof content));
        sim_disk_crash(fixture->disk);
        assert_true(members_file_read(&fixture->files, &found));
        assert_int_equal(found.bytes, 3 * FILES_ALIGN_BYTES);
        held = error == 0 || found.data[0] == round ? round : held;
        memset(content, held, sizeof content);
        assert_memory_equal(found.data, content, sizeof content);
        assert_int_equal(found.data[found.bytes - 1], 0);
    }
    assert_true(held > 0);
    buffer_fini(&found);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_node_votes_with_the_config_of_an_earlier_ballot),
#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, log_fixture_set_up, log_fixture_tear_down)
        TEST(the_format_changes_with_the_first_change_of_members),
        TEST(members_that_cannot_be_are_refused),
        TEST(a_copy_of_an_only_voter_is_a_learner),
        TEST(an_only_voter_does_not_go_on_without_its_end),
        TEST(a_copy_is_adopted_as_the_member_of_its_name),
        TEST(the_members_file_is_the_old_one_or_the_new_one),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
