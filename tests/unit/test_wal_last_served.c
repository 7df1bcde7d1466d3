/* The file `shown` counts only for the run that follows its writer (N4). */
#include "engine/wal/segment.h"
#include "engine/wal/small_files.h"
#include "support/disk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static cs_slot read_after(const struct files *files, uint64_t boot)
{
    static struct paxos_recovered recovered;
    recovered.lives[PAXOS_LIVES_MAX - 2].boot = boot - 1;
    recovered.lives[PAXOS_LIVES_MAX - 1].boot = boot;
    return last_served_read(files, &recovered);
}

static void only_an_intact_file_of_the_previous_run_counts(void **state)
{
    (void)state;
    struct sim_disk *disk = sim_disk_new(1, (uint64_t)1024 * 1024);
    const struct files files = sim_disk_files(disk);
    assert_int_equal(read_after(&files, 5), 0);
    last_served_write(&files, 4, 30);
    last_served_write(&files, 5, 40);
    assert_int_equal(read_after(&files, 5), 40);
    assert_int_equal(read_after(&files, 6), 0); // that run has crashed

    uint8_t *page = segment_alloc(FILES_ALIGN_BYTES);
    int handle = files.open_file(files.context, LAST_SERVED_NAME, false);
    assert_int_equal(files.read_at(files.context, handle, page, FILES_ALIGN_BYTES, 0),
                     FILES_ALIGN_BYTES);
    assert_memory_equal(page, "\5\0\0\0\0\0\0\0\50\0\0\0\0\0\0\0", 16);
    page[8]--;
    assert_int_equal(files.write_at(files.context, handle, page, FILES_ALIGN_BYTES, 0),
                     FILES_ALIGN_BYTES);
    assert_int_equal(files.close_file(files.context, handle), 0);
    assert_int_equal(read_after(&files, 5), 0);
    free(page);
    sim_disk_destroy(&disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_intact_file_of_the_previous_run_counts),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
