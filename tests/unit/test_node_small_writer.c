/* The background writer of small files: what makes a write fail, and what a failure leaves. */
#include "engine/wal/small_files.h"
#include "node/datadir/small_writer.h"
#include "support/disk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

enum { DISK_BYTES = 1 << 20 };

static struct sim_disk *disk;
static struct files files;
static struct small_writer writer;

static int start(void **state)
{
    (void)state;
    disk = sim_disk_new(1, DISK_BYTES);
    sim_disk_set_says_room(disk, true);
    files = sim_disk_files(disk);
    writer = (struct small_writer){};
    return 0;
}

static int stop(void **state)
{
    (void)state;
    sim_disk_destroy(&disk);
    return 0;
}

static void write_text(const char *text, struct small_write write)
{
    write.files = &files;
    write.name = write.event = write.meaning = "file";
    small_writer_start(&writer, write, view_of_text(text));
    small_writer_wait(&writer);
}

/* -1: stderr is closed, so its sync fails. */
static void write_after_stderr(const char *text, int descriptor)
{
    const int kept = dup(STDERR_FILENO);
    (void)(descriptor >= 0 ? dup2(descriptor, STDERR_FILENO) : close(STDERR_FILENO));
    write_text(text, (struct small_write){.follows_stderr = true});
    assert_int_equal(dup2(kept, STDERR_FILENO), STDERR_FILENO);
    (void)close(kept);
}

static void assert_file(const char *text, bool has_failed)
{
    struct cs_buffer content = {};
    assert_int_equal(small_file_read(&files, "file", FILES_ALIGN_BYTES, &content), 0);
    assert_string_equal((const char *)content.data, text);
    assert_int_equal(writer.has_failed, has_failed);
    buffer_fini(&content);
}

static void a_write_leaves_the_reserve_free(void **state)
{
    (void)state;
    write_text("first", (struct small_write){.reserve_bytes = DISK_BYTES / 2});
    assert_file("first", false);
    write_text("second", (struct small_write){.reserve_bytes = DISK_BYTES});
    assert_file("first", true);
    write_text("third", (struct small_write){});
    assert_file("third", false);
}

static void nothing_follows_a_failed_sync_of_stderr(void **state)
{
    (void)state;
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    write_after_stderr("first", ends[1]);
    assert_file("first", false);
    write_after_stderr("second", -1);
    assert_file("first", true);
    write_after_stderr("third", ends[1]);
    assert_file("first", true);
    (void)close(ends[0]);
    (void)close(ends[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_write_leaves_the_reserve_free, start, stop),
        cmocka_unit_test_setup_teardown(nothing_follows_a_failed_sync_of_stderr, start,
                                        stop),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
