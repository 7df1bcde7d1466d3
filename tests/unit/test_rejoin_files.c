/* The files of a removed member are replaced with those of its successor, despite crashes (Z14). */
#include "node/rejoin_files.h"
#include "unit/support/scratch.h"
#include "wal/superblock.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { OLD_CLUSTER = 1, NEW_CLUSTER = 2 };

static int changes_left = -1; // then the process counts as dead; below 0: no limit
static char directory[32];

static bool is_dead(void)
{
    errno = EIO;
    return changes_left == 0 || (changes_left > 0 && changes_left-- == 0);
}

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): these replace libc's
int rename(const char *from, const char *to)
{
    return is_dead() ? -1 : renameat(AT_FDCWD, from, AT_FDCWD, to);
}

int unlink(const char *path)
{
    return is_dead() ? -1 : unlinkat(AT_FDCWD, path, 0);
}

int rmdir(const char *path)
{
    return is_dead() ? -1 : unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

static void write_node(const char *path, uint64_t cluster, const char *own_file)
{
    struct files files;
    struct superblock_file file;
    struct superblock superblock = {.config = {.cluster_id.low = cluster}};
    char error[128];
    assert_int_equal(files_open_directory(&files, path, error, sizeof error), 0);
    superblock_init(&file, &files);
    assert_int_equal(superblock_make(&file, &superblock), 0);
    superblock_fini(&file);
    files_close_directory(&files);
    scratch_write(rejoin_path_of(path, "log-0000000001").text, own_file);
    scratch_write(rejoin_path_of(path, own_file).text, "");
}

static void begin(uint64_t successor_cluster)
{
    static unsigned number;
    (void)snprintf(directory, sizeof directory, "d%u", number++);
    write_node(directory, OLD_CLUSTER, "halted");
    assert_int_equal(rejoin_make_successor(directory), 0);
    write_node(rejoin_path_of(directory, REJOIN_SUCCESSOR_NAME).text, successor_cluster,
               "members");
}

static bool has(const char *path, const char *name)
{
    return access(rejoin_path_of(path, name).text, F_OK) == 0;
}

/* The directory has all files of the node with `own_file`, and none of the other one. */
static void expect_node(const char *path, const char *own_file)
{
    struct stat status;
    assert_int_equal(stat(rejoin_path_of(path, "log-0000000001").text, &status), 0);
    assert_int_equal(status.st_size, strlen(own_file));
    assert_true(has(path, SUPERBLOCK_NAME) && has(path, own_file));
    assert_true(has(path, "halted") != has(path, "members"));
}

static void crash_at_each_step(uint64_t successor_cluster)
{
    struct rejoin_path kept;
    int error = EIO;
    for (int changes = 0; error != 0; changes++) {
        assert_true(changes < 100);
        begin(successor_cluster);
        changes_left = changes;
        bool is_admitted = rejoin_commit(directory) == 0;
        error = is_admitted ? rejoin_finish(directory, &kept) : EIO;
        changes_left = -1;
        assert_int_equal(rejoin_is_begun(directory), error != 0);
        assert_int_equal(rejoin_finish(directory, &kept), 0);
        assert_false(rejoin_is_begun(directory));
        expect_node(directory, is_admitted ? "members" : "halted");
        if (is_admitted && successor_cluster != OLD_CLUSTER) {
            expect_node(rejoin_path_of(directory, "before-rejoin-1").text, "halted");
        } else {
            assert_false(has(directory, "before-rejoin-1"));
        }
    }
}

static void the_same_cluster_makes_the_old_files_obsolete(void **state)
{
    (void)state;
    crash_at_each_step(OLD_CLUSTER);
}

static void another_cluster_leaves_them_aside(void **state)
{
    (void)state;
    crash_at_each_step(NEW_CLUSTER);
}

static void a_successor_without_a_config_replaces_nothing(void **state)
{
    (void)state;
    struct rejoin_path kept;
    begin(0);
    assert_int_equal(rejoin_commit(directory), ENOENT);
    assert_int_equal(rejoin_finish(directory, &kept), 0);
    expect_node(directory, "halted");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_same_cluster_makes_the_old_files_obsolete),
        cmocka_unit_test(another_cluster_leaves_them_aside),
        cmocka_unit_test(a_successor_without_a_config_replaces_nothing),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
