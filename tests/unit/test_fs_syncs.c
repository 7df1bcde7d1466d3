/* A thread observes its own syncs of a real directory. */
#include "base/fs/syncs.h"

#include "base/fs/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static void count_sync(void *context)
{
    (*(int *)context)++;
}

static void each_kind_of_sync_is_announced_and_a_plain_write_is_not(void **state)
{
    (void)state;
    static alignas(FILES_ALIGN_BYTES) uint8_t page[FILES_ALIGN_BYTES];
    char path[] = "build/syncs.XXXXXX";
    char error[256];
    struct files files;
    int count = 0;
    assert_non_null(mkdtemp(path));
    assert_int_equal(files_open_directory(&files, path, error, sizeof error), 0);
    int handle = files.open_file(files.context, "file", true);
    syncs_observe(count_sync, &count);
    assert_int_equal(files.write_at(files.context, handle, page, sizeof page, 0),
                     sizeof page);
    assert_int_equal(count, 0);
    assert_int_equal(files.write_through(files.context, handle, page, sizeof page, 0),
                     sizeof page);
    assert_int_equal(files.sync_file(files.context, handle), 0);
    assert_int_equal(files.sync_directory(files.context), 0);
    assert_int_equal(count, 3);
    syncs_observe(nullptr, nullptr);
    assert_int_equal(files.sync_directory(files.context), 0);
    assert_int_equal(count, 3);
    assert_int_equal(files.close_file(files.context, handle), 0);
    assert_int_equal(files.remove_file(files.context, "file"), 0);
    files_close_directory(&files);
    assert_int_equal(rmdir(path), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_sync_is_announced_and_a_plain_write_is_not),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
