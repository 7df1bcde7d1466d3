/* Files in the data directory that a person has written or renamed. */
#include "support/disk.h"
#include "wal/halted.h"
#include "wal/small_file.h"
#include "wal/snapshot_files.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char *read_reason(struct cs_view content)
{
    static char text[HALTED_BYTES];
    struct sim_disk *disk = sim_disk_new(1, (uint64_t)1024 * 1024);
    const struct files files = sim_disk_files(disk);
    assert_int_equal(small_file_replace(&files, HALTED_NAME, content), 0);
    assert_true(halted_read(&files, text));
    sim_disk_destroy(&disk);
    return text;
}

static void any_reason_for_a_halt_can_be_printed(void **state)
{
    (void)state;
    char full[HALTED_BYTES];
    memset(full, 'x', sizeof full);
    assert_int_equal(strlen(read_reason(view_of(full, sizeof full))), sizeof full - 1);
    assert_string_equal(read_reason(view_of_text("x\177y\33z\r\n")), "x y z");
    assert_string_equal(read_reason(view_of_text(" \n")), "");
}

static void only_the_exact_name_is_a_saved_history(void **state)
{
    (void)state;
    cs_slot slot = 0;
    assert_true(snapshot_parse_history_name("history-0000000012", &slot));
    assert_int_equal(slot, 12);
    assert_false(snapshot_parse_history_name("history-12", &slot));
    assert_false(snapshot_parse_history_name("history-0000000012.bak", &slot));
    assert_false(snapshot_parse_history_name("history-0000000000", &slot));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_reason_for_a_halt_can_be_printed),
        cmocka_unit_test(only_the_exact_name_is_a_saved_history),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
