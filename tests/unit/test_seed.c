/*
 * Data directories made from a backup: their data, and that they have no place in a cluster yet.
 */
#include "node/start/restore.h"

#include "engine/replica/origin.h"
#include "node/start/state_file.h"
#include "unit/support/backup_file.h"
#include "unit/support/scratch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define THREE                                                                            \
    "cluster\n"                                                                          \
    "    node\n"                                                                         \
    "        n1\n"                                                                       \
    "            http = 127.0.0.1:3921\n"                                                \
    "        n2\n"                                                                       \
    "            http = 127.0.0.1:3922\n"                                                \
    "        n3\n"                                                                       \
    "            http = 127.0.0.1:3923\n"

#define NOW_US ((uint64_t)1800000000 * 1000 * 1000)

static struct error error;
static struct restored seed;

static int
restore(const char *config, const char *node, const char *data, const char *word)
{
    struct settings settings;
    scratch_write("c.cfg", config);
    const struct settings_source source = {.file = "c.cfg", .node = node, .data = data};
    error = (struct error){0};
    assert_int_equal(settings_load(&source, &settings, error.text, sizeof error.text), 0);
    const struct backup_source file = {.path = BACKUP_NAME, .settings = &settings};
    const struct beginning_order order = {.word = word, .wall_us = NOW_US};
    struct backup backup;
    int code = backup_read(&file, &backup, &error);
    if (code == 0) {
        code = restore_directory(&settings, &backup, &order, nullptr, &seed, &error);
    }
    backup_fini(&backup);
    return code;
}

struct opened {
    struct files files;
    struct wal *wal;
    struct wal_recovery recovery;
};

static enum wal_status try_directory(const char *path, struct opened *opened)
{
    static uint64_t start_count;
    const struct wal_settings settings = {.segment_bytes = 1024 * 1024,
                                          .ready_segments = 1,
                                          .ring_entries = 64,
                                          .ring_bytes = 65536,
                                          .window_entries = 8,
                                          .fresh_incarnation = {++start_count, 9}};
    assert_int_equal(
        files_open_directory(&opened->files, path, error.text, sizeof error.text), 0);
    return wal_open(&opened->wal, &opened->files, &settings, &opened->recovery);
}

static struct opened open_directory(const char *path)
{
    struct opened opened;
    assert_int_equal(try_directory(path, &opened), WAL_OK);
    return opened;
}

static void close_directory(struct opened *opened)
{
    wal_close(&opened->wal);
    files_close_directory(&opened->files);
}

static uint64_t incarnation_of(const char *path)
{
    struct opened opened = open_directory(path);
    assert_int_equal(opened.recovery.staleness, WAL_STALE_NONE);
    assert_int_equal(opened.recovery.damaged_places, 0);
    close_directory(&opened);
    return opened.recovery.incarnation.high;
}

static void a_restored_directory_has_an_origin_and_no_config(void **state)
{
    (void)state;
    const struct paxos_config none = {0};
    backup_file_write(100);
    assert_int_equal(restore(THREE, "n2", "a", ""), 0);
    assert_int_equal(seed.revision, 101); // the jump follows when the cluster forms
    assert_int_equal(seed.keys, 100);
    struct opened opened = open_directory("a/n2");
    const struct wal_recovery *recovery = &opened.recovery;
    assert_memory_equal(&recovery->core.config, &none, sizeof none);
    assert_true(origin_is_one(seed.origin));
    assert_memory_equal(&recovery->base.origin, &seed.origin, sizeof seed.origin);
    assert_int_equal(recovery->base.slot, BACKUP_SLOT);
    assert_int_equal(recovery->core.decided, BACKUP_SLOT);
    close_directory(&opened);
}

/* The files move into a new directory, which has another identity, as that of a copy has. */
static void move_files(const char *from, const char *to)
{
    char snapshot[32];
    (void)snprintf(snapshot, sizeof snapshot, "snapshot-%010d", BACKUP_SLOT);
    const char *const names[] = {"superblock", snapshot, "log-0000000001"};
    assert_int_equal(mkdir(to, 0700), 0);
    for (size_t i = 0; i < 3; i++) {
        char paths[2][64];
        (void)snprintf(paths[0], sizeof paths[0], "%s/%s", from, names[i]);
        (void)snprintf(paths[1], sizeof paths[1], "%s/%s", to, names[i]);
        assert_int_equal(rename(paths[0], paths[1]), 0);
    }
}

static void the_first_start_and_each_copy_draw_an_incarnation(void **state)
{
    (void)state;
    backup_file_write(10);
    assert_int_equal(restore(THREE, "n1", "j", ""), 0);
    struct opened opened = open_directory("j/n1");
    uint64_t first = opened.recovery.incarnation.high;
    assert_int_equal(opened.recovery.incarnation.low,
                     9); // the start's, not the restore's
    close_directory(&opened);
    assert_int_equal(incarnation_of("j/n1"), first);
    move_files("j/n1", "j/n2");
    uint64_t copied = incarnation_of("j/n2");
    assert_int_not_equal(copied, first);
    assert_int_equal(incarnation_of("j/n2"), copied);
}

static void an_unfinished_restore_does_not_start_and_can_be_repeated(void **state)
{
    (void)state;
    char name[64];
    struct opened opened;
    backup_file_write(10);
    assert_int_equal(restore(THREE, "n1", "k", ""), 0);
    (void)snprintf(name, sizeof name, "k/n1/snapshot-%010d", BACKUP_SLOT);
    assert_int_equal(rename(name, "k/n1/prepare-snapshot-0000000001"), 0);
    assert_int_equal(try_directory("k/n1", &opened), WAL_DAMAGED);
    assert_non_null(strstr(opened.recovery.message, "did not finish"));
    close_directory(&opened);
    assert_int_equal(restore(THREE, "n1", "k", ""), 0);
    assert_int_equal(access("k/n1/prepare-snapshot-0000000001", F_OK), -1);
    (void)incarnation_of("k/n1");
}

static void the_superblock_of_a_node_is_never_replaced(void **state)
{
    (void)state;
    backup_file_write(10);
    assert_int_equal(mkdir("l", 0700), 0);
    assert_int_equal(mkdir("l/n1", 0700), 0);
    (void)incarnation_of("l/used");
    assert_int_equal(rename("l/used/superblock", "l/n1/superblock"), 0);
    assert_int_equal(restore(THREE, "n1", "l", ""), 73);
}

static void the_state_is_that_of_the_backup_without_its_sessions(void **state)
{
    (void)state;
    backup_file_write(100);
    assert_int_equal(restore(THREE, "n1", "b", ""), 0);
    struct opened opened = open_directory("b/n1");
    struct state_file file;
    struct kv *kv = state_file_load(&opened.files, &opened.recovery, &file);
    assert_non_null(kv);
    struct kv_item item;
    assert_int_equal(kv_get(kv, view_of_text("k0"), &item), CS_OK);
    assert_int_equal(item.modified_revision, 101);
    assert_int_equal(kv_revision(kv), 101);
    assert_int_equal(kv_session_count(kv), 0);
    kv_destroy(&kv);
    close_directory(&opened);
}

static void only_the_file_and_the_word_make_the_origin(void **state)
{
    (void)state;
    backup_file_write(100);
    assert_int_equal(restore(THREE, "n1", "c", ""), 0);
    const struct paxos_id first = seed.origin;
    assert_int_equal(restore(THREE, "n2", "c", ""), 0);
    assert_memory_equal(&seed.origin, &first, sizeof first);
    assert_int_equal(restore(THREE, "n1", "d", "test"), 0);
    assert_memory_not_equal(&seed.origin, &first, sizeof first);
    backup_file_write(101);
    assert_int_equal(restore(THREE, "n1", "f", ""), 0);
    assert_memory_not_equal(&seed.origin, &first, sizeof first);
}

static void a_directory_with_anything_in_it_is_refused(void **state)
{
    (void)state;
    backup_file_write(10);
    assert_int_equal(restore(THREE, "n1", "g", ""), 0);
    assert_int_equal(restore(THREE, "n1", "g", ""), 73);
    assert_non_null(strstr(error.text, "g/n1 is not empty. Nothing was changed."));
    assert_int_equal(mkdir("h", 0700), 0);
    assert_int_equal(mkdir("h/n1", 0700), 0);
    assert_int_equal(mkdir("h/n1/lost+found", 0700), 0);
    assert_int_equal(restore(THREE, "n1", "h", ""), 0);
    assert_int_equal(restore(THREE, "n1", "no/such", ""), 73);
}

static void a_damaged_backup_changes_nothing(void **state)
{
    (void)state;
    struct stat status;
    backup_file_write(3000);
    backup_file_damage(5000);
    assert_int_equal(restore(THREE, "n1", "i", ""), 0); // one place can be restored
    backup_file_damage(1500000);
    assert_int_equal(restore(THREE, "n2", "i", ""), 65);
    assert_non_null(strstr(error.text, BACKUP_NAME " is damaged"));
    assert_int_not_equal(stat("i/n2", &status), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restored_directory_has_an_origin_and_no_config),
        cmocka_unit_test(the_first_start_and_each_copy_draw_an_incarnation),
        cmocka_unit_test(an_unfinished_restore_does_not_start_and_can_be_repeated),
        cmocka_unit_test(the_superblock_of_a_node_is_never_replaced),
        cmocka_unit_test(the_state_is_that_of_the_backup_without_its_sessions),
        cmocka_unit_test(only_the_file_and_the_word_make_the_origin),
        cmocka_unit_test(a_directory_with_anything_in_it_is_refused),
        cmocka_unit_test(a_damaged_backup_changes_nothing),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
