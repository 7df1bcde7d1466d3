/*
 * The names and URLs of etcd's members, from directories as the releases of etcd leave them (C12).
 */
#include "base/check.h"
#include "etcd/file/directory.h"
#include "etcd/file/layout.h"
#include "unit/support/bolt_file.h"
#include "unit/support/raft_file.h"
#include "unit/support/scratch.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

// In the JSON of this file, ` stands for a quote, and ~ for a quote inside a string.
#define NODE(path, value)                                                                \
    "{`Path`:`" path "`,`CreatedIndex`:1,`Value`:`" value "`,`Children`:null},"
#define PEER(id, url)                                                                    \
    NODE("/0/members/" #id "/raftAttributes", "{~peerURLs~:[~" url "~]}")
#define NAMED(id, name)                                                                  \
    NODE("/0/members/" #id "/attributes", "{~name~:~" name "~,~clientURLs~:[~c~]}")
#define FIRST PEER(1, "u") NAMED(1, "a")

enum { ADD, REMOVE, UPDATE, ADD_LEARNER };

static struct raft_file file;
static unsigned last_index;
static struct etcd_directory etcd;

static struct error json_of(const char *text)
{
    struct error json = {};
    for (; *text != '\0'; text++) {
        error_add(&json, "%s",
                  *text == '`'   ? "\""
                  : *text == '~' ? "\\\""
                                 : (char[]){*text, '\0'});
    }
    return json;
}

static void write_file(const char *path, const struct cs_buffer *content)
{
    FILE *stream = fopen(path, "w");
    CHECK(stream != nullptr);
    assert_int_equal(fwrite(content->data, 1, content->bytes, stream), content->bytes);
    assert_int_equal(fclose(stream), 0);
}

/* A database that has applied the whole WAL. The rows are those of the members 1, 2 and so on. */
static void write_database(const char *const *rows)
{
    uint8_t index[8];
    struct bolt_file database =
        bolt_file_begin(open("db", O_RDWR | O_CREAT | O_TRUNC, 0600), 512);
    bolt_file_open_bucket(&database, "members");
    for (char id = '1'; *rows != nullptr; rows++, id++) {
        bolt_file_add(&database, view_of(&id, 1), view_of_text(json_of(*rows).text));
    }
    store_big_u64(index, last_index);
    bolt_file_open_bucket(&database, "meta");
    bolt_file_add(&database, view_of_text("consistent_index"),
                  view_of(index, sizeof index));
    (void)bolt_file_end(&database);
    assert_int_equal(close(database.descriptor), 0);
}

static void change(unsigned kind, unsigned id, const char *json)
{
    raft_file_print(&file, RAFT_FILE_ENTRY, "1=1 2=1 3=%u 4{2=%u 3=%u 4='{%s}'}",
                    ++last_index, kind, id, json_of(json).text);
}

static void request(const char *text)
{
    raft_file_print(&file, RAFT_FILE_ENTRY, "2=1 3=%u 4{%s}", ++last_index,
                    json_of(text).text);
}

static void publish(unsigned id, const char *name)
{
    struct error text;
    (void)error_set(
        &text,
        "1=7 2='PUT' 3='/0/members/%x/attributes' 4='{`name`:`%s`,`clientURLs`:[`c`]}'",
        id, name);
    request(text.text);
}

static struct error snap_path(unsigned index)
{
    struct error path;
    (void)error_set(&path, "%016x-%016x.snap", 1, index);
    return path;
}

static void write_snap(unsigned index, const char *members, const char *store)
{
    struct cs_buffer content = {};
    raft_file_encode_snap(&content, index, members, view_of_text(json_of(store).text));
    write_file(snap_path(index).text, &content);
    buffer_fini(&content);
}

/* Returns its index. */
static unsigned take_snapshot(const char *members, const char *store)
{
    write_snap(last_index, members, store);
    raft_file_print(&file, RAFT_FILE_SNAPSHOT, "1=%u 2=1 3{%s}", last_index, members);
    return last_index;
}

static void purge_wal(void)
{
    raft_file_begin(&file);
    request("");
}

static enum etcd_opening open_with(const char *const *rows)
{
    struct error error;
    write_database(rows);
    write_file("0000000000000000-0000000000000000.wal", &file.bytes);
    etcd = (struct etcd_directory){.snap_path = ".", .wal_path = "."};
    enum etcd_opening result = etcd_directory_open(&etcd, &error);
    etcd_directory_close(&etcd);
    return result;
}

static void expect_with(const char *const *rows, const char *expected)
{
    struct error list = {};
    assert_int_equal(open_with(rows), ETCD_OPENED);
    for (uint32_t i = 0; i < etcd.members.count; i++) {
        const struct etcd_member *member = &etcd.members.items[i];
        error_add(&list, "%d:%s:%s:%s%s ", (int)member->id, member->name,
                  member->peer_urls, member->client_urls,
                  member->is_learner ? ":learner" : "");
    }
    error_add(&list, "%s", etcd.members.lacks_names ? "?" : "");
    assert_string_equal(list.text, expected);
}

// etcd 3.5.1 to 3.5.19 leave each row as it was added.
static const char *const STALE[] = {"{`name`:`a`,`peerURLs`:[`u`]}",
                                    "{`peerURLs`:[`v`],`isLearner`:true}", nullptr};

static void expect(const char *expected)
{
    expect_with(STALE, expected);
}

/* The founder 1 has started, and has added the learner 2. */
static int set_up(void **state)
{
    static unsigned count;
    char name[16];
    (void)state;
    last_index = 0;
    raft_file_begin(&file);
    change(ADD, 1, "`name`:`a`,`peerURLs`:[`u`]");
    publish(1, "a");
    change(ADD_LEARNER, 2, "`peerURLs`:[`v`]");
    (void)snprintf(name, sizeof name, "%u", count++);
    return mkdir(name, 0700) != 0 || chdir(name) != 0;
}

static int tear_down(void **state)
{
    (void)state;
    return chdir("..");
}

static void the_last_published_attributes_count_in_either_form(void **state)
{
    (void)state;
    expect("1:a:u:c 2::v::learner ");
    publish(2, "b");
    publish(0xab, "stranger");
    expect("1:a:u:c 2:b:v:c:learner ");
    request("100{1=5} 1301{1=2 2{1='new' 2='x' 2='y'}}");
    expect("1:a:u:c 2:new:v:x,y:learner ");
    last_index--; // a new leader replaces that entry
    request("");
    expect("1:a:u:c 2:b:v:c:learner ");
}

static void an_update_and_a_promotion_count_although_the_row_lacks_them(void **state)
{
    (void)state;
    change(ADD, 2, "`isPromote`:true");
    change(UPDATE, 2, "`peerURLs`:[`w`]");
    change(UPDATE, 1, "`peerURLs`:[`w`]"); // refused by etcd
    change(UPDATE, 2, "`peerURLs`:[`x`]");
    expect("1:a:u:c 2::x: ");
}

static void the_snap_file_overrides_all_but_the_later_entries(void **state)
{
    (void)state;
    publish(2, "former");
    last_index += 10; // the leader has sent a snapshot
    (void)take_snapshot("1=1 1=2", FIRST PEER(2, "w") NAMED(2, "b"));
    expect("1:a:u:c 2:b:w:c ");
    publish(2, "new");
    change(UPDATE, 1, "`peerURLs`:[`v`]"); // free, whatever the row of 2 says
    expect("1:a:v:c 2:new:w:c ");
}

static void an_older_snap_file_counts_only_if_the_wal_continues_it(void **state)
{
    (void)state;
    purge_wal();
    (void)take_snapshot("1=1 2=2", FIRST PEER(2, "v") NAMED(2, "b"));
    change(UPDATE, 2, "`peerURLs`:[`w`]");
    unsigned index = take_snapshot("1=1 2=2", FIRST);
    assert_int_equal(truncate(snap_path(index).text, 100), 0);
    write_snap(index + 5, "1=1 2=2", FIRST NAMED(2, "uncommitted"));
    expect("1:a:u:c 2:b:w:c:learner ");
    purge_wal();
    assert_int_equal(unlink(snap_path(take_snapshot("1=1 2=2", "")).text), 0);
    expect("1:a:u: 2::v::learner ?");
    expect_with((const char *[]){STALE[0], "{`name`:`b`,`peerURLs`:[`w`]}", nullptr},
                "1:a:u: 2:b:w::learner ");
}

static void a_member_that_has_never_started_lacks_no_name(void **state)
{
    (void)state;
    assert_int_equal(unlink(snap_path(take_snapshot("1=1 2=2", "")).text), 0);
    expect("1:a:u:c 2::v::learner ");
    purge_wal();
    (void)take_snapshot("1=1 2=2", FIRST PEER(2, "v"));
    expect("1:a:u:c 2::v::learner ");
}

static void a_restore_has_its_names_only_in_the_wal(void **state)
{
    (void)state;
    last_index = 0;
    raft_file_begin(&file);
    change(ADD, 1, "`name`:`new`,`peerURLs`:[`u`]");
    (void)take_snapshot("1=1", PEER(1, "u"));
    expect_with((const char *[]){"{`name`:`a`,`peerURLs`:[`x`],`clientURLs`:[`y`]}",
                                 STALE[1], nullptr},
                "1:new:u: ");
}

static void a_removed_member_stays_out_despite_its_row_or_a_second_add(void **state)
{
    (void)state;
    change(REMOVE, 2, "");
    publish(2, "late");
    expect("1:a:u:c ");
    change(ADD, 2, "`peerURLs`:[`v`]"); // refused by etcd
    expect_with((const char *[]){STALE[0], nullptr}, "1:a:u:c ");
}

static void keys_of_the_v2_api_cannot_name_a_member(void **state)
{
    (void)state;
    request("2='PUT' 3='/1/0/members/2/attributes' 4='{`name`:`key`}'");
    (void)take_snapshot(
        "1=1 2=2", FIRST PEER(2, "v") NODE("/1/0/members/2/attributes", "{~name~:~key~}")
                       NODE("/1/a", "~Path~:~/0/members/2/attributes~,~Value~:~{}~")
                           NAMED(22, "other"));
    expect("1:a:u:c 2::v::learner ");
}

static void malformed_attributes_are_refused(void **state)
{
    (void)state;
    (void)take_snapshot("1=1 2=2", FIRST NODE("/0/members/2/attributes", "{~name"));
    assert_int_equal(open_with(STALE), ETCD_INCOMPLETE);
    (void)take_snapshot("1=1 2=2", FIRST);
    assert_int_equal(open_with(STALE), ETCD_OPENED);
    raft_file_print(&file, RAFT_FILE_ENTRY, "2=1 3=%u 4{1301{1=2 2{1='%02000d'}}}",
                    ++last_index, 1);
    assert_int_equal(open_with(STALE), ETCD_INCOMPLETE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_last_published_attributes_count_in_either_form),
        TEST(an_update_and_a_promotion_count_although_the_row_lacks_them),
        TEST(the_snap_file_overrides_all_but_the_later_entries),
        TEST(an_older_snap_file_counts_only_if_the_wal_continues_it),
        TEST(a_member_that_has_never_started_lacks_no_name),
        TEST(a_restore_has_its_names_only_in_the_wal),
        TEST(a_removed_member_stays_out_despite_its_row_or_a_second_add),
        TEST(keys_of_the_v2_api_cannot_name_a_member),
        TEST(malformed_attributes_are_refused),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
