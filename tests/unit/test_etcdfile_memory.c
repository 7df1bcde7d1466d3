/*
 * A restore of etcd's file takes memory for its current keys, whatever else the file holds. The
 * argument is the size of the files in MB; `make check-release` passes 2000.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): wait4
#include "node/start/restore.h"
#include "unit/support/bolt_file.h"
#include "unit/support/scratch.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    MB = 1000 * 1000,
    FIXED_BYTES = 32 * MB, // the program, tombstones, and the buffers of the snapshot
    ROW_BYTES = 100,       // besides the value
    SHARE = 20,            // one row of so many is current
};

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
static const bool IS_MEASURED = false;
#else
static const bool IS_MEASURED = true;
#endif

static uint64_t file_bytes = (uint64_t)48 * MB;

struct shape {
    size_t value_bytes;
    uint64_t puts;
    uint64_t keys;
    uint64_t deletions; // after all puts
};

static void write_file(struct shape shape)
{
    static const uint8_t VALUE[8000];
    char key[64];
    struct bolt_file file =
        bolt_file_begin(open("etcd.db", O_RDWR | O_CREAT | O_TRUNC, 0600), 4096);
    bolt_file_open_bucket(&file, "key");
    for (uint64_t i = 0; i < shape.puts + shape.deletions; i++, file.revision++) {
        uint64_t number = i < shape.puts ? i % shape.keys : i - shape.puts;
        (void)snprintf(key, sizeof key, "/registry/pods/%016llx",
                       (unsigned long long)number * 0x9e3779b97f4a7c15u);
        if (i < shape.puts) {
            bolt_file_put(
                &file, (struct bolt_put){.key = key, view_of(VALUE, shape.value_bytes)});
        } else {
            bolt_file_delete(&file, key);
        }
    }
    (void)bolt_file_end(&file);
    (void)bolt_file_append_hash(&file);
    assert_int_equal(close(file.descriptor), 0);
}

static bool restore(uint64_t keys)
{
    static struct settings settings = {.limit_key_bytes = LIMIT_KEY_BYTES,
                                       .limit_value_bytes = LIMIT_VALUE_BYTES,
                                       .data_directory = "data"};
    const struct backup_source source = {.path = "etcd.db", .settings = &settings};
    const struct beginning_order order = {.word = "", .has_jump = true};
    struct backup backup;
    struct restored restored;
    struct error error;
    return backup_read(&source, &backup, &error) == 0 &&
           restore_directory(&settings, &backup, &order, nullptr, &restored, &error) ==
               0 &&
           restored.keys == keys;
}

static void measure(struct shape shape)
{
    struct rusage usage;
    int status = 0;
    uint64_t keys = shape.keys - shape.deletions;
    uint64_t live_bytes = keys * (shape.value_bytes + ROW_BYTES);
    write_file(shape);
    pid_t child = fork();
    if (child == 0) {
        _exit(restore(keys) ? 0 : 1);
    }
    assert_int_equal(wait4(child, &status, 0, &usage), child);
    assert_int_equal(status, 0);
    uint64_t peak_bytes = (uint64_t)usage.ru_maxrss * 1024;
    print_message("%llu MB of current keys: %llu MB of memory, %ld s of CPU time\n",
                  (unsigned long long)live_bytes / MB,
                  (unsigned long long)peak_bytes / MB,
                  (long)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec));
    assert_true(!IS_MEASURED || peak_bytes <= live_bytes * 3 / 2 + FIXED_BYTES);
    assert_int_equal(unlink("data/superblock") | unlink("data/snapshot-0000000001"), 0);
}

static void current_keys_take_little_more_than_their_size(void **state)
{
    (void)state;
    uint64_t puts = file_bytes / 8192;
    measure((struct shape){.value_bytes = 8000, .puts = puts, .keys = puts});
}

static void overwritten_values_take_no_memory(void **state)
{
    (void)state;
    uint64_t puts = file_bytes / 8192;
    measure((struct shape){.value_bytes = 8000, .puts = puts, .keys = puts / SHARE});
}

static void deleted_values_take_no_memory(void **state)
{
    (void)state;
    uint64_t puts = file_bytes / 8192;
    measure((struct shape){8000, puts, puts, .deletions = puts - puts / SHARE});
}

static void many_small_deleted_keys_take_little_memory(void **state)
{
    (void)state;
    uint64_t puts = file_bytes > 1000 * (uint64_t)MB ? file_bytes / 200 : 20000; // slow
    measure((struct shape){50, puts, puts, .deletions = puts - puts / SHARE});
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(current_keys_take_little_more_than_their_size),
        cmocka_unit_test(overwritten_values_take_no_memory),
        cmocka_unit_test(deleted_values_take_no_memory),
        cmocka_unit_test(many_small_deleted_keys_take_little_memory),
    };
    if (argc == 2) {
        file_bytes = strtoull(argv[1], nullptr, 10) * MB;
    }
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
