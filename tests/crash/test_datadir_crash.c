/*
 * Each way to replace a node's files is interrupted at every file call, and so is the settling
 * that follows. The directory then has all old files or all new ones.
 */
#include "node/datadir/notes.h"
#include "node/datadir/replace.h"
#include "support/log_fixture.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum age { NOTHING, OLD, NEW, AGES };
enum fault { KILL, POWER, FULL, BROKEN, FAULTS };
enum { NODE_FILES = 4, ROUNDS = 8 };

static const char *const FILES[AGES][NODE_FILES] = {
    [OLD] = {"log-0000000001", "halted", "members", SUPERBLOCK_NAME},
    [NEW] = {"log-0000000001", "snapshot-0000000009", "members", SUPERBLOCK_NAME},
};
static const char *const TEXTS[AGES] = {"other", "old", "new"};
static const char *const OTHERS[] = {"notes.txt", "before-recovery-1/members"};

struct procedure {
    const char *name;
    bool (*run)(void); // false: a call has failed
    enum datadir_fate fate;
    enum age result;
    const char *kept; // the place of the old files once they are replaced
    bool is_same_cluster;
    bool is_unstarted; // the old files
};

static struct sim_disk *disk;
static struct files top;
static const struct procedure *procedure;
static char where[128];

#define EXPECT(condition) expect(condition, #condition)

static void expect(bool holds, const char *text)
{
    if (!holds) {
        fail_msg("%s, %s: not %s", procedure->name, where, text);
    }
}

/* ---- a node's files ---- */

static bool write_file(const struct files *files, const char *name, enum age age)
{
    alignas(FILES_ALIGN_BYTES) char page[FILES_ALIGN_BYTES] = {};
    (void)snprintf(page, sizeof page, "%s", TEXTS[age]);
    int handle = files->open_file(files->context, name, true);
    if (handle < 0) {
        return false;
    }
    int64_t written = files->write_through(files->context, handle, page, sizeof page, 0);
    return files->close_file(files->context, handle) == 0 && written > 0;
}

static bool has_file(const struct files *files, const char *name, enum age age)
{
    struct error found;
    return note_read(files, name, &found) == 0 && strcmp(found.text, TEXTS[age]) == 0;
}

/* Syncs the contents, but not all names. */
static bool write_node(const struct files *files, enum age age)
{
    struct superblock_file file;
    struct superblock superblock = {.token = age};
    superblock.config.cluster_id.low = procedure->is_same_cluster ? OLD : age;
    superblock.config.started = age == OLD && !procedure->is_unstarted;
    superblock_init(&file, files);
    bool is_written = superblock_make(&file, &superblock) == 0;
    superblock_fini(&file);
    for (size_t i = 0; i < NODE_FILES - 1; i++) {
        is_written = is_written && write_file(files, FILES[age][i], age);
    }
    return is_written;
}

static void count_node_file(void *context, const char *name)
{
    *(int *)context += datadir_is_node_file(name);
}

/* Fails on a mix, and on a part of the files. */
static enum age read_node(const char *place)
{
    struct files files;
    struct superblock superblock;
    int count = 0;
    if (top.open_inside(top.context, place, &files) == -ENOENT) {
        return NOTHING;
    }
    EXPECT(files.list(files.context, &(struct files_listing){count_node_file, &count}) ==
           0);
    enum age age = datadir_read_superblock(&files, &superblock)
                       ? (enum age)superblock.token
                       : NOTHING;
    EXPECT(count == (age == NOTHING ? 0 : NODE_FILES));
    EXPECT(age != NOTHING || place[0] == '\0');
    for (size_t i = 0; age != NOTHING && i < NODE_FILES - 1; i++) {
        EXPECT(has_file(&files, FILES[age][i], age));
    }
    if (age != NOTHING && place[0] == '\0') {
        struct files_identity own;
        EXPECT(top.identify(top.context, FILES_DIRECTORY, &own) == 0);
        EXPECT(superblock.directory_id == own.id || superblock.directory_id == 0);
    }
    files.close_inside(files.context);
    return age;
}

static bool fill(const struct files *stage, void *context, struct error *out_why)
{
    (void)context;
    return write_node(stage, NEW) || error_set(out_why, "not written");
}

static bool replace(void)
{
    struct datadir_change change = {.fate = procedure->fate,
                                    .fill = procedure->result == NEW ? fill : nullptr};
    struct error why = {};
    bool is_done = datadir_replace(&top, &change, &why);
    EXPECT(is_done || why.text[0] != '\0');
    EXPECT(!is_done || procedure->kept == nullptr ||
           strcmp(change.kept.text, procedure->kept) == 0);
    return is_done;
}

/* ---- the steps of 0.6.0 ---- */

static bool sync_top(void)
{
    return top.sync_directory(top.context) == 0;
}

static bool make(const char *place)
{
    return top.make_directory(top.context, place) == 0 && sync_top();
}

static bool move(const char *from, const char *to)
{
    return top.rename_file(top.context, from, to) == 0 && sync_top();
}

/* Moves the first `count` files between two prefixes, or deletes them if `to` is NULL. */
static bool sweep(enum age age, size_t count, const char *from, const char *to)
{
    for (size_t i = 0; i < count; i++) {
        char source[FILES_NAME_BYTES];
        char target[FILES_NAME_BYTES];
        (void)snprintf(source, sizeof source, "%s%s", from, FILES[age][i]);
        (void)snprintf(target, sizeof target, "%s%s", to != nullptr ? to : "",
                       FILES[age][i]);
        if ((to != nullptr ? top.rename_file(top.context, source, target)
                           : top.remove_file(top.context, source)) != 0) {
            return false;
        }
    }
    return sync_top();
}

static bool recover_as_released(void)
{
    return make("recovering") && sweep(OLD, NODE_FILES - 1, "", "recovering/") &&
           move("superblock", "recovering/superblock") && write_node(&top, NEW) &&
           sync_top() && move("recovering", procedure->kept);
}

static bool set_aside_as_released(void)
{
    return make("setting-aside") && sweep(OLD, NODE_FILES, "", "setting-aside/") &&
           move("setting-aside", procedure->kept);
}

/* A release that ignores the subdirectory has founded a cluster beside it. */
static bool found_beside_aside(void)
{
    sim_disk_restart(disk); // only the settling is interrupted
    return make("setting-aside") && sweep(OLD, NODE_FILES, "", "setting-aside/") &&
           write_node(&top, NEW) && sync_top();
}

static bool note_restoring(void)
{
    return write_file(&top, "restoring", NOTHING) && sync_top();
}

static bool restore_as_released(void)
{
    return note_restoring() && sweep(OLD, NODE_FILES, "", nullptr) &&
           write_node(&top, NEW);
}

static bool write_successor(void)
{
    struct files stage;
    struct superblock_file file;
    struct superblock superblock = {};
    if (!make("rejoining") || top.open_inside(top.context, "rejoining", &stage) != 0) {
        return false;
    }
    superblock_init(&file, &stage);
    bool is_done = write_node(&stage, NEW) && stage.sync_directory(stage.context) == 0 &&
                   superblock_read(&file, &superblock) == SUPERBLOCK_VALID;
    superblock.directory_id = 0;
    is_done = is_done && superblock_write(&file, &superblock) == 0;
    superblock_fini(&file);
    stage.close_inside(stage.context);
    return is_done;
}

static bool rejoin_as_released(void)
{
    bool drops = procedure->is_same_cluster;
    return write_successor() && move("rejoining", "rejoin-admitted") &&
           make("rejoin-old") && sweep(OLD, NODE_FILES, "", "rejoin-old/") &&
           (!drops || move("rejoin-old", "rejoin-dropped")) &&
           move("rejoin-admitted", "rejoin-moving") &&
           sweep(NEW, NODE_FILES, "rejoin-moving/", "") &&
           top.remove_directory(top.context, "rejoin-moving") == 0 && sync_top() &&
           (drops ? sweep(OLD, NODE_FILES, "rejoin-dropped/", nullptr)
                  : move("rejoin-old", procedure->kept));
}

/* ---- the search ---- */

struct strike {
    enum fault fault;
    uint64_t call;
    bool has_struck;
};

static bool interrupt(bool (*run)(void), struct strike *strike)
{
    if (strike->fault == KILL) {
        sim_disk_end_after(disk, strike->call);
    } else if (strike->fault == POWER) {
        sim_disk_crash_after(disk, strike->call);
    } else {
        sim_disk_fail_next(disk, SIM_DISK_ANY, strike->call,
                           strike->fault == FULL ? ENOSPC : EIO);
    }
    bool is_done = run();
    strike->has_struck = sim_disk_is_off(disk) || sim_disk_has_failed(disk);
    sim_disk_restart(disk);
    return is_done;
}

static bool settle(void)
{
    struct datadir_name kept;
    return datadir_settle(&top, &kept) == 0;
}

/* The exception: 0.6.0 commits a rejoin before it makes the place for the old files. */
static void fill_disk(void)
{
    struct datadir_listing found;
    EXPECT(datadir_list(&top, &found) == 0);
    if (procedure->run != rejoin_as_released || !found.has[PART_COMMITTED] ||
        found.has[PART_OLD] || found.has[PART_DROPPED]) {
        sim_disk_set_capacity(disk, 0);
    }
}

/* Old files whose cluster could not be read may be kept without need. */
static enum age check_settled(bool may_keep)
{
    static const char *const PLACES[] = {"before-recovery-2", "before-rejoin-1"};
    struct datadir_listing found;
    enum age age = read_node("");
    sim_disk_crash(disk);
    EXPECT(read_node("") == age);
    EXPECT(age == OLD || age == procedure->result);
    EXPECT(datadir_list(&top, &found) == 0);
    EXPECT(memchr(found.has, true, PARTS_UNSETTLED) == nullptr);
    EXPECT(found.kept[KEPT_RECOVERY] <= 2 && found.kept[KEPT_REJOIN] <= 1);
    for (size_t i = 0; i < 2; i++) {
        bool must_keep = age != OLD && procedure->kept != nullptr &&
                         strcmp(procedure->kept, PLACES[i]) == 0;
        enum age kept = read_node(PLACES[i]);
        EXPECT(kept == (must_keep ? OLD : NOTHING) || (may_keep && kept == OLD));
        EXPECT(has_file(&top, OTHERS[i], NOTHING));
    }
    return age;
}

static void try_faults(struct strike *first, struct strike *second)
{
    (void)snprintf(where, sizeof where, "fault %d at call %d, then fault %d at call %d",
                   (int)first->fault, (int)first->call, (int)second->fault,
                   (int)second->call);
    sim_disk_put_image_back(disk);
    bool is_done = interrupt(procedure->run, first);
    EXPECT(is_done || first->has_struck);
    bool is_settled = interrupt(settle, second);
    fill_disk();
    EXPECT(is_settled || settle());
    sim_disk_set_capacity(disk, LOG_FIXTURE_DISK_BYTES);
    enum age age = check_settled(procedure->is_same_cluster &&
                                 (first->fault >= FULL || second->fault >= FULL));
    EXPECT(!is_done || age == procedure->result);
    if (age == OLD && !second->has_struck) {
        EXPECT(procedure->run() && settle());
        EXPECT(check_settled(false) == procedure->result);
    }
}

/* The kinds of the second fault take turns. A power loss has many outcomes, so it is repeated. */
static void try_second_faults(struct strike *first)
{
    struct strike second = {.has_struck = true};
    for (; second.has_struck; second.call++) {
        second.fault = (enum fault)((first->call + first->fault + second.call) % FAULTS);
        try_faults(first, &second);
    }
    for (int round = 0; first->fault == POWER && round < ROUNDS; round++) {
        try_faults(first, &second);
    }
}

static void search(void **state)
{
    procedure = *state;
    disk = sim_disk_new(1, LOG_FIXTURE_DISK_BYTES);
    top = sim_disk_files(disk);
    EXPECT(make("before-recovery-1") && write_file(&top, "file", NOTHING) &&
           move("file", OTHERS[1]));
    EXPECT(write_file(&top, OTHERS[0], NOTHING) && write_node(&top, OLD) && sync_top());
    sim_disk_keep_image(disk);
    for (enum fault fault = KILL; fault < FAULTS; fault++) {
        for (struct strike first = {fault, 0, true}; first.has_struck; first.call++) {
            try_second_faults(&first);
        }
    }
    sim_disk_destroy(&disk);
}

static void a_log_of_the_stage_is_no_copy_afterwards(void **state)
{
    struct log_fixture *log = *state;
    top = log->files;
    assert_int_equal(datadir_stage(&top, &log->files), 0);
    log_fixture_open(log);
    log_fixture_promise(log);
    log_fixture_append(log, 3, 100);
    wal_close(&log->wal);
    log->files.close_inside(log->files.context);
    log->files = top;
    assert_int_equal(datadir_commit(&top, FATE_REJOIN), 0);
    sim_disk_crash(log->disk);
    assert_true(settle());
    log_fixture_open(log);
    assert_int_equal(log->recovery.staleness, WAL_STALE_NONE);
    log_fixture_assert_recovered(log);
    log_fixture_assert_log(log, 10);
}

int main(void)
{
    static struct procedure procedures[] = {
        {"a_restore_drops_the_old_files", replace, FATE_DROP, .result = NEW},
        {"a_directory_is_emptied", replace, FATE_DROP, .result = NOTHING},
        {"a_recovery_keeps_the_old_files", replace, FATE_RECOVERY, NEW,
         .kept = "before-recovery-2"},
        {"files_are_set_aside", replace, FATE_RECOVERY, NOTHING,
         .kept = "before-recovery-2"},
        {"a_rejoin_keeps_another_clusters_files", replace, FATE_REJOIN, NEW,
         .kept = "before-rejoin-1"},
        {"a_rejoin_drops_its_own_clusters_files", replace, FATE_REJOIN, NEW,
         .is_same_cluster = true},
        {"a_release_recovers", recover_as_released, .result = NEW,
         .kept = "before-recovery-2"},
        {"a_release_sets_files_aside", set_aside_as_released,
         .kept = "before-recovery-2"},
        {"later_files_are_not_overwritten", found_beside_aside, .result = NEW,
         .kept = "before-recovery-2"},
        {"a_release_begins_a_restore", restore_as_released, .is_unstarted = true},
        {"a_cluster_outlives_the_note_of_a_restore", note_restoring, .result = OLD},
        {"a_release_rejoins_another_cluster", rejoin_as_released, .result = NEW,
         .kept = "before-rejoin-1"},
        {"a_release_rejoins_its_own_cluster", rejoin_as_released, .result = NEW,
         .is_same_cluster = true},
    };
    enum { COUNT = sizeof procedures / sizeof procedures[0] };
    struct CMUnitTest tests[1 + COUNT] = {
        cmocka_unit_test_setup_teardown(a_log_of_the_stage_is_no_copy_afterwards,
                                        log_fixture_set_up, log_fixture_tear_down),
    };
    for (size_t i = 0; i < COUNT; i++) {
        tests[1 + i] = (struct CMUnitTest){procedures[i].name, search,
                                           .initial_state = &procedures[i]};
    }
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
