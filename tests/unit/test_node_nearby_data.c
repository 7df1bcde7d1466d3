#include "node/start/nearby_data.h"

#include "engine/wal/superblock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "unit/support/scratch.h"

#define ETCD_LOG "0000000000000000-00000000000004d2.wal"

enum { TEXT_BYTES = 256 };

/* Creates the path with its parents. It is a directory if it ends in a slash. */
static void make(const char *path)
{
    char part[TEXT_BYTES];
    for (const char *at = strchr(path, '/'); at != NULL; at = strchr(at + 1, '/')) {
        (void)snprintf(part, sizeof part, "%.*s", (int)(at - path), path);
        (void)mkdir(part, 0700);
    }
    if (path[strlen(path) - 1] != '/') {
        scratch_write(path, "");
    }
}

static struct files lock(const char *directory)
{
    struct files files;
    char text[TEXT_BYTES];
    (void)snprintf(text, sizeof text, "%s/", directory);
    make(text);
    assert_int_equal(files_open_directory(&files, directory, text, sizeof text), 0);
    return files;
}

/* A stopped node. 0: it has never been part of a cluster. */
static void make_node(const char *directory, uint64_t cluster_id)
{
    struct files files = lock(directory);
    struct superblock_file file;
    struct superblock superblock = {.incarnation = {1, 1}};
    if (cluster_id != 0) {
        superblock.config.member_count = 1;
        superblock.config.cluster_id.low = cluster_id;
        superblock.config.incarnation[0] = superblock.incarnation;
    }
    superblock_init(&file, &files);
    assert_int_equal(superblock_make(&file, &superblock), 0);
    superblock_fini(&file);
    files_close_directory(&files);
}

static void each_directory_of_etcd_is_recognized(void **state)
{
    (void)state;
    make("whole/member/snap/db");
    make("whole/member/wal/" ETCD_LOG);
    make("split/member/snap/db");
    make("split-wal/" ETCD_LOG);
    make("v2/member/wal/" ETCD_LOG);
    const char *const etcd[] = {
        "whole",    "whole/member", "whole/member/snap", "whole/member/wal",
        "split",    "split/member", "split-wal",         "v2",
        "v2/member"};
    for (size_t i = 0; i < sizeof etcd / sizeof *etcd; i++) {
        assert_true(nearby_data_is_etcd(etcd[i]));
    }
    make("home/snap/");
    make("home/wal/other.wal");
    make("home/db");
    make_node("home/member", 1);
    assert_false(nearby_data_is_etcd("home"));
    assert_false(nearby_data_is_etcd("missing"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_directory_of_etcd_is_recognized),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
