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
    for (const char *at = strchr(path, '/'); at != nullptr; at = strchr(at + 1, '/')) {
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

static bool is_beside(const char *directory, bool is_etcd, const char *words)
{
    struct settings settings = {.as_etcd.is_on = is_etcd};
    struct error why = {};
    (void)snprintf(settings.data, sizeof settings.data, "%s", directory);
    (void)snprintf(settings.data_directory, sizeof settings.data_directory, "%s",
                   directory);
    (void)snprintf(settings.as_etcd.directory, sizeof settings.as_etcd.directory, "%s",
                   directory);
    const bool is_found = nearby_data_find(&settings, &why);
    assert_non_null(strstr(why.text, words));
    return is_found;
}

static void no_node_begins_directly_inside_or_above_data(void **)
{
    make_node("nodes/n1", 1);
    make("etcds/default/member/snap/db");
    make_node("hidden/.d", 1);
    make("reset/member.old/snap/db");
    make_node("recovered/before-recovery-1", 1);
    for (int is_etcd = 0; is_etcd < 2; is_etcd++) {
        assert_true(is_beside("nodes", is_etcd, "above nodes/n1,"));
        assert_true(is_beside("nodes/.", is_etcd, "above nodes/./n1,"));
        assert_true(is_beside("nodes/n1/new/", is_etcd, "inside nodes/n1,"));
        assert_true(is_beside("etcds", is_etcd, "above etcds/default,"));
        assert_true(is_beside("etcds/default/new", is_etcd, "inside etcds/default,"));
        assert_false(is_beside("nodes/n2", is_etcd, ""));
        assert_false(is_beside("etcds/other", is_etcd, ""));
        assert_true(is_beside("reset", is_etcd, "name it member"));
        assert_true(is_beside("hidden", is_etcd, "above hidden/.d,"));
    }
    assert_int_equal(rename("hidden/.d", "hidden/d"), 0); // for the cleanup
    assert_false(is_beside("recovered", false, ""));
    assert_true(is_beside("nodes/n1", true, "data of consens server"));
    assert_true(is_beside("etcds/default/member", true, "folder member"));
    assert_true(is_beside("etcds/default", false, "holds etcd's data"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_node_begins_directly_inside_or_above_data),
        cmocka_unit_test(each_directory_of_etcd_is_recognized),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
