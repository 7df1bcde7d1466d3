/*
 * What the log is told of each type of file system. The calls of file_system.c are defined here
 * again: fstatfs() names the type as planned, and the flags of files are kept here.
 */
#define _GNU_SOURCE
#include "unit/support/files_fixture.h"

#include "base/fs/file_system.h"

#include <errno.h>
#include <linux/fs.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

#include <cmocka.h>

enum { EXT4 = 0xef53, TMPFS = 0x01021994, FUSE = 0x65735546, FLAGS_MAX = 1024 };
static const uint32_t BTRFS = 0x9123683e;
static const uint32_t ZFS = 0x2fc12fc1;
static const uint32_t OVERLAY = 0x794c7630;

static struct {
    uint32_t type;
    int get_error; // of FS_IOC_GETFLAGS; 0: it works
    int set_error;
    int set_count;
    int flags[FLAGS_MAX]; // of each open file
} machine;

int fstatfs(int handle, struct statfs *status)
{
    (void)handle;
    *status = (struct statfs){.f_type = machine.type};
    errno = EIO;
    return machine.type == 0 ? -1 : 0;
}

int ioctl(int handle, unsigned long request, ...)
{
    va_list arguments;
    va_start(arguments, request);
    int *flags = va_arg(arguments, int *);
    va_end(arguments);
    assert_in_range(handle, 0, FLAGS_MAX - 1);
    bool is_set = request == FS_IOC_SETFLAGS;
    assert_true(is_set || request == FS_IOC_GETFLAGS);
    errno = is_set ? machine.set_error : machine.get_error;
    if (is_set && (*flags & FS_NOCOW_FL) != 0 &&
        (machine.flags[handle] & (FS_COMPR_FL | FS_NOCOMP_FL)) != 0) {
        errno = EINVAL; // as btrfs does
    }
    if (errno != 0) {
        return -1;
    }
    machine.set_count += is_set;
    *(is_set ? &machine.flags[handle] : flags) = is_set ? *flags : machine.flags[handle];
    return 0;
}

static int set_up(void **state)
{
    memset(&machine, 0, sizeof machine);
    machine.type = EXT4;
    return files_fixture_set_up(state);
}

/* The warning of a directory on this type of file system. */
static const char *warning_of(struct files_fixture *fixture, uint32_t type)
{
    files_close_directory(&fixture->files);
    machine.type = type;
    assert_int_equal(files_fixture_open(fixture), 0);
    return files_warning(&fixture->files);
}

static void each_type_says_what_it_does_not_do(void **state)
{
    assert_string_equal(warning_of(*state, EXT4), "");
    assert_string_equal(warning_of(*state, BTRFS), "");
    assert_non_null(strstr(warning_of(*state, TMPFS), "in memory (tmpfs)"));
    assert_non_null(strstr(warning_of(*state, FUSE), "FUSE"));
    assert_non_null(strstr(warning_of(*state, 0x01021997), "on a 9P file system"));
    assert_non_null(strstr(warning_of(*state, ZFS), "ZFS, which reserves no space"));
    assert_non_null(strstr(warning_of(*state, OVERLAY), "container"));
}

static void a_type_that_is_not_told_is_an_error(void **state)
{
    (void)state;
    struct file_system file_system;
    machine.type = 0;
    assert_int_equal(file_system_examine(0, &file_system), EIO);
}

/* The flag is that of the directory; a file gets it when it is made. */
static void btrfs_gets_the_no_copy_flag(void **state)
{
    (void)state;
    struct file_system file_system;
    enum { DIRECTORY = 7, OLD_FILE };
    machine.type = BTRFS;
    machine.flags[DIRECTORY] = FS_NOATIME_FL | FS_COMPR_FL;
    assert_int_equal(file_system_examine(DIRECTORY, &file_system), 0);
    assert_true(file_system.is_no_copy);
    assert_int_equal(machine.flags[DIRECTORY], FS_NOATIME_FL | FS_NOCOW_FL);
    assert_true(file_system_is_no_copy(DIRECTORY));
    assert_false(file_system_is_no_copy(OLD_FILE));
    assert_int_equal(file_system_examine(DIRECTORY, &file_system), 0);
    assert_int_equal(machine.set_count, 2); // it was there
    machine.type = EXT4;
    machine.flags[DIRECTORY] = 0;
    assert_int_equal(file_system_examine(DIRECTORY, &file_system), 0);
    assert_false(file_system.is_no_copy);
    assert_int_equal(machine.set_count, 2);
}

static void a_flag_that_cannot_be_set_is_told(void **state)
{
    machine.set_error = EPERM;
    assert_non_null(strstr(warning_of(*state, BTRFS), "Operation not permitted"));
    machine.get_error = ENOTTY;
    assert_non_null(strstr(warning_of(*state, BTRFS), "a full disk stops this node"));
}

static void files_without_the_flag_of_their_directory_are_known(void **state)
{
    struct files_fixture *fixture = *state;
    (void)warning_of(fixture, BTRFS);
    const struct files *files = &fixture->files;
    int handle = files->open_file(files->context, "one", true);
    assert_true(handle >= 0);
    struct files_identity identity = {0};
    machine.flags[handle] = 0;
    assert_int_equal(files->identify(files->context, handle, &identity), 0);
    assert_true(identity.lacks_space);
    machine.flags[handle] = FS_NOCOW_FL;
    assert_int_equal(files->identify(files->context, handle, &identity), 0);
    assert_false(identity.lacks_space);
    assert_int_equal(files->identify(files->context, FILES_DIRECTORY, &identity), 0);
    assert_false(identity.lacks_space);
    assert_int_equal(files->close_file(files->context, handle), 0);
}

static void a_sparse_file_lacks_space_unless_zeros_may_be_compressed(void **state)
{
    struct files_fixture *fixture = *state;
    const struct files *files = &fixture->files;
    const uint32_t types[] = {EXT4, TMPFS, ZFS};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        (void)warning_of(fixture, types[i]);
        int handle = files->open_file(files->context, "one", i == 0);
        struct files_identity identity = {0};
        assert_int_equal(files->write_at(files->context, handle, fixture->page,
                                         FILES_ALIGN_BYTES, 64 << 20),
                         FILES_ALIGN_BYTES);
        assert_int_equal(files->identify(files->context, handle, &identity), 0);
        assert_int_equal(identity.lacks_space, types[i] != ZFS);
        assert_int_equal(files->close_file(files->context, handle), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, files_fixture_tear_down)
        TEST(each_type_says_what_it_does_not_do),
        TEST(a_type_that_is_not_told_is_an_error),
        TEST(btrfs_gets_the_no_copy_flag),
        TEST(a_flag_that_cannot_be_set_is_told),
        TEST(files_without_the_flag_of_their_directory_are_known),
        TEST(a_sparse_file_lacks_space_unless_zeros_may_be_compressed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
