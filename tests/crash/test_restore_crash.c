/*
 * Both ways to restore a backup are interrupted at every file call. The directory then opens only
 * with the whole backup and its notes, or with nothing, and a repetition finishes.
 */
#include "engine/wal/restored.h"
#include "node/datadir/replace.h"
#include "node/start/restore.h"
#include "node/start/state_file.h"
#include "support/log_fixture.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum fault { KILL, POWER, FULL, BROKEN, FAULTS };
enum outcome { EMPTY, REFUSED, RESTORED, OUTCOMES };
enum { ROUNDS = 4 }; // a power loss has many outcomes

static const struct paxos_id PREDECESSOR = {0x0123456789abcdef, 0xfedcba9876543210};
static const struct paxos_id INCARNATION = {3, 4};
static const struct settings SETTINGS = {.data_directory = "data"};
static const struct beginning_order ORDER = {.word = "", .has_jump = true, .jump = 100};

static struct log_fixture *fixture;
static struct id_text source;

static struct backup make_backup(void)
{
    const struct command put = {
        .op = {.number = OP_PUT, .key = view_of_text("k"), .value = view_of_text("v")}};
    struct backup backup = {.kv = kv_new()};
    struct response response;
    kv_apply(backup.kv, &put, 1, &response);
    backup.head =
        (struct snapshot_head){.slot = 1, .cluster_id = PREDECESSOR, .digest = {5, 6}};
    source = restore_source_of(&backup);
    return backup;
}

static bool replace(void)
{
    struct backup backup = make_backup();
    struct error why = {};
    int code =
        restore_replace(&SETTINGS, &fixture->files, &backup, &ORDER, INCARNATION, &why);
    assert_true(code == 0 || why.text[0] != '\0');
    backup_fini(&backup);
    return code == 0;
}

static bool write_offline(void)
{
    struct backup backup = make_backup();
    const struct source_note note = {PREDECESSOR, .backup = source};
    struct error why = {};
    beginning_prepare(backup.kv, &backup.head, "",
                      (struct origin_loss){.jump = ORDER.jump});
    int code = restore_write(&fixture->files, &backup, &note, INCARNATION, nullptr, &why);
    assert_true(code == 0 || why.text[0] != '\0');
    backup_fini(&backup);
    return code == 0;
}

static void assert_state(const struct wal_recovery *recovery)
{
    struct state_file file;
    struct kv_item item;
    struct kv *kv = state_file_load(&fixture->files, recovery, &file);
    assert_non_null(kv);
    assert_int_equal(kv_get(kv, view_of_text("k"), &item), CS_OK);
    assert_int_equal(kv_revision(kv), item.modified_revision + ORDER.jump);
    kv_destroy(&kv);
}

/* Opens the directory as a node does. */
static enum outcome start(bool is_ordered)
{
    const struct files *files = &fixture->files;
    struct wal_recovery recovery;
    struct source_note note;
    struct error text;
    struct wal *wal = nullptr;
    assert_int_equal(datadir_settle(files, &(struct datadir_name){}), 0);
    if (wal_open(&wal, files, &fixture->settings, &recovery) != WAL_OK) {
        assert_non_null(strstr(recovery.message, "did not finish"));
        return REFUSED;
    }
    bool is_restored = origin_is_one(recovery.base.origin);
    assert_int_equal(note_read_source(files, &note), 0);
    assert_int_equal(note_read(files, NOTE_ORDERED, &text) == 0,
                     is_ordered && is_restored);
    assert_string_equal(note.backup.text, is_restored ? source.text : "");
    if (is_restored) {
        assert_true(note.predecessor.high == PREDECESSOR.high &&
                    note.predecessor.low == PREDECESSOR.low);
        assert_state(&recovery);
    }
    wal_close(&wal);
    return is_restored ? RESTORED : EMPTY;
}

/* False: the procedure has made fewer calls. */
static bool
interrupt(bool (*run)(void), enum fault fault, uint64_t call, bool *out_is_done)
{
    struct sim_disk *disk = fixture->disk;
    if (fault == KILL || fault == POWER) {
        (fault == KILL ? sim_disk_end_after : sim_disk_crash_after)(disk, call);
    } else {
        sim_disk_fail_next(disk, SIM_DISK_ANY, call, fault == FULL ? ENOSPC : EIO);
    }
    *out_is_done = run();
    bool has_struck = sim_disk_is_off(disk) || sim_disk_has_failed(disk);
    sim_disk_restart(disk);
    assert_true(*out_is_done || has_struck);
    if (*out_is_done) {
        sim_disk_crash(disk);
    }
    return has_struck;
}

/* Counts the outcomes. */
static void search(bool (*run)(void), uint32_t counts[OUTCOMES])
{
    sim_disk_keep_image(fixture->disk);
    for (uint32_t round = 0; round < FAULTS + ROUNDS; round++) {
        bool has_struck = true;
        for (uint64_t call = 0; has_struck; call++) {
            bool is_done = false;
            sim_disk_put_image_back(fixture->disk);
            has_struck = interrupt(run, round < FAULTS ? (enum fault)round : POWER, call,
                                   &is_done);
            enum outcome outcome = start(run == replace);
            counts[outcome]++;
            assert_true(!is_done || outcome == RESTORED);
            // A node that has run on the empty directory makes the command refuse it.
            if (outcome == REFUSED || run == replace) {
                assert_true(run());
                assert_int_equal(start(run == replace), RESTORED);
            }
        }
    }
}

static void an_order_leaves_the_whole_backup_or_nothing(void **state)
{
    uint32_t counts[OUTCOMES] = {};
    fixture = *state;
    assert_int_equal(start(true), EMPTY);
    search(replace, counts);
    assert_true(counts[EMPTY] > 0 && counts[RESTORED] > 0);
    assert_int_equal(counts[REFUSED], 0);
}

static void an_unfinished_offline_restore_is_refused_and_can_be_repeated(void **state)
{
    uint32_t counts[OUTCOMES] = {};
    fixture = *state;
    search(write_offline, counts);
    assert_true(counts[REFUSED] > 0 && counts[RESTORED] > 0);
}

static void the_source_note_names_a_backup_or_a_recovery(void **state)
{
    const struct files *files = &((struct log_fixture *)*state)->files;
    const struct source_note recovery = {PREDECESSOR, .is_recovery = true};
    struct source_note note;
    assert_int_equal(note_write_source(files, &recovery), 0);
    assert_int_equal(note_read_source(files, &note), 0);
    assert_true(note.is_recovery && note.predecessor.low == PREDECESSOR.low);
    assert_string_equal(note.backup.text, "");
    assert_int_equal(note_write(files, SOURCE_NOTE_NAME, "0123 recovery"), 0);
    assert_int_equal(note_read_source(files, &note), 0);
    assert_true(!note.is_recovery && note.predecessor.high == 0);
}

static void a_restored_cluster_succeeds_that_of_its_backup(void **state)
{
    (void)state;
    const uint64_t jumps[] = {0, ORIGIN_JUMP_BY_CLOCK};
    for (size_t i = 0; i < sizeof jumps / sizeof *jumps; i++) {
        const struct paxos_id origin = origin_of((struct cs_digest){5, 6}, "", jumps[i]);
        const struct paxos_id id =
            beginning_draw_id(&(struct beginning_source){origin, PREDECESSOR, 0}, 1,
                              (struct paxos_id){7, 8});
        assert_true(origin_is_successor(id, PREDECESSOR) &&
                    origin_is_restored_cluster(id));
    }
}

#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, log_fixture_set_up, log_fixture_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_order_leaves_the_whole_backup_or_nothing),
        TEST(an_unfinished_offline_restore_is_refused_and_can_be_repeated),
        TEST(the_source_note_names_a_backup_or_a_recovery),
        TEST(a_restored_cluster_succeeds_that_of_its_backup),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
