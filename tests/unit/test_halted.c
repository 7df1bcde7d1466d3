/*
 * Why a node halted, kept on a simulated disk: whole or not there at all, whenever the process
 * ends; and a file that cannot be read still says that it halted.
 */
#include "engine/wal/small_files.h"

#include "support/log_fixture.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const char REASON[] = "the decided logs of n1 and n2 differ";

static void what_is_written_is_read_by_the_next_process(void **state)
{
    struct log_fixture *fixture = *state;
    char text[HALTED_BYTES];
    assert_false(halted_read(&fixture->files, text));
    assert_int_equal(halted_write(&fixture->files, "another reason"), 0);
    assert_int_equal(halted_write(&fixture->files, REASON), 0);
    sim_disk_crash(fixture->disk);
    assert_true(halted_read(&fixture->files, text));
    assert_string_equal(text, REASON);
    log_fixture_open(fixture); // the log does not mind it
    assert_true(halted_read(&fixture->files, text));
}

static void a_long_reason_is_cut(void **state)
{
    struct log_fixture *fixture = *state;
    char text[HALTED_BYTES];
    char reason[2 * HALTED_BYTES];
    memset(reason, 'x', sizeof reason - 1);
    reason[sizeof reason - 1] = '\0';
    assert_int_equal(halted_write(&fixture->files, reason), 0);
    assert_true(halted_read(&fixture->files, text));
    assert_int_equal(strspn(text, "x"), HALTED_BYTES - 2);
}

static void a_crash_leaves_all_of_it_or_nothing(void **state)
{
    (void)state;
    bool is_done = false;
    for (uint64_t calls = 0; !is_done; calls++) {
        struct log_fixture *fixture = log_fixture_new();
        char text[HALTED_BYTES];
        sim_disk_crash_after(fixture->disk, calls);
        int error = halted_write(&fixture->files, REASON);
        is_done = !sim_disk_is_off(fixture->disk);
        assert_true(calls < 20);
        sim_disk_crash(fixture->disk);
        if (halted_read(&fixture->files, text)) {
            assert_string_equal(text, REASON);
        } else {
            assert_int_not_equal(error, 0);
        }
        assert_int_equal(halted_write(&fixture->files, REASON),
                         0); // what is left is in no way
        log_fixture_destroy(&fixture);
    }
}

static void a_file_that_cannot_be_read_counts(void **state)
{
    struct log_fixture *fixture = *state;
    char text[HALTED_BYTES];
    assert_int_equal(halted_write(&fixture->files, REASON), 0);
    sim_disk_fail_next(fixture->disk, SIM_DISK_READ, 0, EIO);
    assert_true(halted_read(&fixture->files, text));
    assert_non_null(strstr(text, "reason cannot be read: Input/output error"));
    sim_disk_fail_next(fixture->disk, SIM_DISK_OPEN, 0, EMFILE);
    assert_true(halted_read(&fixture->files, text));
    assert_non_null(strstr(text, "reason cannot be read: Too many open files"));
}

#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, log_fixture_set_up, log_fixture_tear_down)

static const char *read_edited(const struct log_fixture *fixture, struct cs_view content)
{
    static char text[HALTED_BYTES];
    assert_int_equal(small_file_replace(&fixture->files, HALTED_NAME, content), 0);
    assert_true(halted_read(&fixture->files, text));
    return text;
}

static void any_reason_for_a_halt_can_be_printed(void **state)
{
    char full[HALTED_BYTES];
    memset(full, 'x', sizeof full);
    assert_int_equal(strlen(read_edited(*state, view_of(full, sizeof full))),
                     sizeof full - 1);
    assert_string_equal(read_edited(*state, view_of_text("x\177y\33z\r\n")), "x y z");
    assert_string_equal(read_edited(*state, view_of_text(" \n")), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(what_is_written_is_read_by_the_next_process),
        TEST(a_long_reason_is_cut),
        TEST(any_reason_for_a_halt_can_be_printed),
        cmocka_unit_test(a_crash_leaves_all_of_it_or_nothing),
        TEST(a_file_that_cannot_be_read_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
