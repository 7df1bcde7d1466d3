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

static struct settings settings;
static struct nearby_data found;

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

/* Searches as a node with this --data and --node (NULL: it has no name), and keeps its lock. */
static struct files search(const char *data, const char *name)
{
    const struct settings_source source = {.data = data,
                                           .node = name,
                                           .http =
                                               name != NULL ? "127.0.0.1:4000" : NULL};
    char error[TEXT_BYTES];
    assert_int_equal(settings_load(&source, &settings, error, sizeof error), 0);
    make_node(settings.data_directory, 0);
    struct files own = lock(settings.data_directory);
    nearby_data_find(&settings, &found);
    return own;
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

static void unused_data_is_found_after_each_kind_of_mistake(void **state)
{
    (void)state;
    const struct {
        const char *old, *data, *name, *path;
    } cases[] = {
        {"1/d/old", "1/d", "new", "../old"},
        {"2/consens-data-3000", "2/consens-data-4000", NULL, "../consens-data-3000"},
        {"3/host-a", "3/host-b", NULL, "../host-a"},
        {"4/consens-data", "4/consens-data", "n1", ".."},
        {"5/consens-data/n1", "5/consens-data", NULL, "./n1"},
        {"6/consens-data-3000", "6/consens-data", "n1", "../../consens-data-3000"},
        {"7/consens-data/n1", "7/consens-data-3000", NULL, "../consens-data/n1"},
        {"8/v/d/n1", "8/v", "n1", "../d/n1"},
        {"9/d/n1", "9/d/n1", "n1", ".."},
        {"10/v/n1", "10/v/d", "n1", "../../n1"},
        {"11/v", "11/v/d", NULL, ".."},
        {"12/v", "12/v/d", "n1", "../.."},
        {"13/v/d/n1", "13/v", NULL, "./d/n1"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        make_node(cases[i].old, 7);
        struct files own = search(cases[i].data, cases[i].name);
        assert_int_equal(found.count, 1);
        assert_string_equal(found.items[0].path, cases[i].path);
        assert_int_equal(found.items[0].cluster_id.low, 7);
        files_close_directory(&own);
    }
}

static void running_nodes_and_those_without_a_cluster_are_left_out(void **state)
{
    (void)state;
    make_node("quiet/d/running", 7);
    make_node("quiet/d/waiting", 0);
    make_node("quiet/unrelated", 7);
    make("quiet/d/lost+found/");
    make("quiet/default.etcd/member/snap/db");
    struct files running = lock("quiet/d/running");
    struct files own = search("quiet/d", "n1");
    assert_int_equal(found.count, 0);
    files_close_directory(&own);
    files_close_directory(&running);
}

static void damaged_data_and_etcd_one_level_off_are_found(void **state)
{
    (void)state;
    make("odd/etcd/default/member/snap/db");
    make("odd/etcd/damaged/" SUPERBLOCK_NAME);
    struct files own = search("odd/etcd", "n1");
    assert_int_equal(found.count, 2);
    assert_true(found.items[0].is_etcd != found.items[1].is_etcd);
    files_close_directory(&own);
    own = search("odd/etcd/default/inside", NULL);
    assert_int_equal(found.count, 1);
    assert_true(found.items[0].is_etcd);
    files_close_directory(&own);
}

static void the_stored_list_keeps_those_that_are_still_there(void **state)
{
    (void)state;
    char name[TEXT_BYTES];
    for (int i = 0; i <= NEARBY_DATA_MAX; i++) {
        (void)snprintf(name, sizeof name, "many/d/old %d", i);
        make_node(name, 7);
    }
    struct files own = search("many/d", "n1");
    assert_int_equal(found.count, NEARBY_DATA_MAX);
    assert_int_equal(nearby_data_store(&own, &found), 0);
    (void)snprintf(name, sizeof name, "many/d/n1/%.100s", found.items[0].path);
    assert_int_equal(rename(name, "many/gone"), 0);
    assert_false(nearby_data_is_unused(&settings, &found.items[0]));
    nearby_data_load(&settings, &found);
    assert_int_equal(found.count, NEARBY_DATA_MAX - 1);
    found.count = 0;
    assert_int_equal(nearby_data_store(&own, &found), 0);
    assert_false(nearby_data_are_stored(&settings));
    files_close_directory(&own);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_directory_of_etcd_is_recognized),
        cmocka_unit_test(unused_data_is_found_after_each_kind_of_mistake),
        cmocka_unit_test(running_nodes_and_those_without_a_cluster_are_left_out),
        cmocka_unit_test(damaged_data_and_etcd_one_level_off_are_found),
        cmocka_unit_test(the_stored_list_keeps_those_that_are_still_there),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
