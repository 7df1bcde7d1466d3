/* Keys become files inside the directory, or variables; `sync` deletes only its own files. */
#include "base/clock.h"
#include "base/text.h"
#include "cli/deliver/target_dir.h"
#include "cli/deliver/variables.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <unistd.h>

// The tests have one thread, and look at files as a user does.
// NOLINTBEGIN(concurrency-mt-unsafe,cert-env33-c)

static char directory[64];
static struct key_set copy;
static struct skipped skipped = {.command = "test", .prefix = "p/"};
static struct target_dir dir;
static struct error error;

static void assert_prints(const char *command, const char *expected)
{
    char text[1024] = "";
    FILE *output = popen(command, "r");
    assert_non_null(output);
    assert_true(fread(text, 1, sizeof text, output) < sizeof text);
    assert_int_equal(pclose(output), 0);
    assert_string_equal(text, expected);
}

static void run(const char *command)
{
    assert_prints(command, "");
}

static int enter(void **state)
{
    (void)state;
    (void)snprintf(directory, sizeof directory, "/tmp/consens-deliver.XXXXXX");
    bool is_ready = setenv("LC_ALL", "C", 1) == 0 && mkdtemp(directory) != nullptr &&
                    chdir(directory) == 0 && target_dir_init(&dir, "up/d/", &error);
    dir.file_mode = 0600;
    dir.has_reload = true;
    return is_ready ? 0 : -1;
}

static int leave(void **state)
{
    char command[128];
    (void)state;
    target_dir_fini(&dir);
    key_set_fini(&copy);
    skipped_fini(&skipped);
    (void)snprintf(command, sizeof command, "rm -r %s", directory);
    return chdir("/") == 0 ? system(command) : -1;
}

static void add_bytes(struct cs_view name, struct cs_view value, uint64_t created)
{
    key_set_append(&copy, &(struct key_set_pair){name, value, created});
}

static void add(const char *name, const char *value)
{
    add_bytes(view_of_text(name), view_of_text(value), 5);
}

/* Replaces the keys by "NAME=VALUE NAME=VALUE ...", which must be sorted. */
static void set_keys(const char *text)
{
    struct cs_view rest = view_of_text(text);
    struct cs_view value;
    struct cs_view name;
    key_set_fini(&copy);
    while (text_take_part(&rest, ' ', &value) && text_take_part(&value, '=', &name)) {
        add_bytes(name, value, 5);
    }
}

static struct cs_view letters(size_t bytes)
{
    static char text[VARIABLE_BYTES_MAX];
    memset(text, 'x', sizeof text);
    return view_of(text, bytes);
}

static bool try_update(bool *out_is_changed)
{
    struct tree tree;
    tree_init(&tree, &copy, &skipped);
    bool is_done = target_dir_update(&dir, &tree, out_is_changed, &error);
    tree_fini(&tree);
    return is_done;
}

/* True: a reload was due. */
static bool update(void)
{
    bool is_changed = false;
    assert_true(try_update(&is_changed));
    assert_int_equal(target_dir_needs_reload(&dir), is_changed);
    assert_true(target_dir_note_reload(&dir, &error));
    return is_changed;
}

static bool deliver(const char *keys)
{
    set_keys(keys);
    return update();
}

static void assert_files(const char *expected)
{
    assert_prints("cd up/d && grep -Rs '' * | sort | xargs", expected);
}

static void expire_versions(void)
{
    run("touch -d '1 minute ago' up/d/..v*");
    assert_false(update());
}

static void bad_keys_are_skipped_and_the_others_delivered(void **state)
{
    (void)state;
    add("", "");
    add("..", "1");
    add("../../../../out", "1");
    add("..data", "1");
    add("./b", "1");
    add("/tmp/out", "1");
    add("a", "beside a/b");
    add("a.conf", "1");
    add("a/b", "2");
    add("c", "3");
    add("c/../d", "1");
    add("c//d", "1");
    add("d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/33", "1");
    add("empty/", "");
    add("full/", "1");
    add_bytes(view_of("n\0l", 3), view_of_text("1"), 1);
    add_bytes(letters(TREE_NAME_BYTES_MAX + 1), view_of_text("1"), 1);
    assert_true(update());
    assert_int_equal(skipped.count, 12);
    assert_prints("ls -A; cd up/d; find -L * | sort | xargs; cat a.conf a/b c",
                  "up\na a.conf a/b c empty\n123");
    assert_false(update());
}

static void the_longest_and_deepest_paths_are_written_and_removed(void **state)
{
    (void)state;
    add("d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/32/", "");
    add("d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/d/f", "1");
    add_bytes(letters(TREE_NAME_BYTES_MAX), view_of_text(""), 1);
    assert_true(update());
    assert_int_equal(skipped.count, 0);
    assert_false(update());
    key_set_fini(&copy);
    assert_true(update());
    expire_versions();
    assert_prints("ls -A up/d up/d/..sync up/d/..data/ | xargs",
                  "up/d: ..data ..sync ..v2 up/d/..data/: up/d/..sync: ..v2 lock mode\n");
}

static void the_directory_stays_and_its_names_lead_through_one_link(void **state)
{
    (void)state;
    assert_true(deliver("a=1 gone=1 s/b=1"));
    run("stat -c %i up/d >inode");
    assert_true(deliver("a/x=2 s=2"));
    run("stat -c %i up/d | cmp - inode");
    assert_prints("cd up/d && readlink ..data * | xargs; ls -A ..",
                  "..v2 ..data/a ..data/s\nd\n");
    assert_files("a/x:2 s:2\n");
}

/* The union of the events since the last call. */
static uint32_t take_events(int watcher)
{
    alignas(struct inotify_event) char bytes[4096];
    uint32_t mask = 0;
    ssize_t count = 0;
    while ((count = read(watcher, bytes, sizeof bytes)) > 0) {
        for (ssize_t at = 0; at < count;) {
            const struct inotify_event *event = (const void *)(bytes + at);
            mask |= event->mask;
            at += (ssize_t)(sizeof *event + event->len);
        }
    }
    return mask;
}

static int watch(const char *path)
{
    const uint32_t reads = IN_ACCESS | IN_OPEN | IN_CLOSE_NOWRITE;
    int watcher = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    assert_true(inotify_add_watch(watcher, path, IN_ALL_EVENTS & ~reads) >= 0);
    return watcher;
}

static void watchers_hear_of_a_change_at_once(void **state)
{
    (void)state;
    assert_true(deliver("a=1 b=1 s/c=1"));
    const int all[] = {watch("up/d"), watch("up/d/a"), watch("up/d/s"),
                       watch("up/d/s/c")};
    assert_false(update());
    assert_int_equal(take_events(all[0]), 0);
    assert_true(deliver("a=1 b=2 s/c=1")); // two versions share the watched files
    assert_int_equal(take_events(all[0]) & IN_MOVED_TO, IN_MOVED_TO);
    assert_int_equal(take_events(all[1]) & IN_DELETE_SELF, 0);
    (void)take_events(all[2]);
    assert_true(deliver("a=1 b=2 s/added=1 s/c=1"));
    assert_int_not_equal(take_events(all[2]), 0);
    assert_true(deliver("a=2 b=2"));
    assert_int_equal(take_events(all[1]) & IN_DELETE_SELF, IN_DELETE_SELF);
    assert_int_equal(take_events(all[3]) & IN_DELETE_SELF, IN_DELETE_SELF);
    assert_prints("cd up/d && cat ..v?/a ..v?/s/c", "1112111");
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        (void)close(all[i]);
    }
}

static void what_others_add_stays_without_a_reload(void **state)
{
    (void)state;
    assert_true(deliver("a=1 s/b=1 t/c=1"));
    run("cd up/d && mkdir dir s/dir && ln -s b s/hash && "
        "for f in a.db dir/x s/b.db s/dir/y t/c.db; do echo 7 >$f; done");
    assert_false(update());
    assert_true(deliver("a=2 s/b=2"));
    assert_true(deliver("a=3 s/b=2"));
    expire_versions();
    assert_files("a.db:7 a:3 dir/x:7 s/b.db:7 s/b:2 s/dir/y:7 s/hash:2 t/c.db:7\n");
    assert_true(deliver("a=3 t/c=2"));
    expire_versions();
    assert_files("a.db:7 a:3 dir/x:7 s/b.db:7 s/dir/y:7 t/c.db:7 t/c:2\n");
}

static void a_key_never_takes_a_name_that_others_have_made(void **state)
{
    static const char *const KEYS[] = {"a=2 mine=2 s/b=1", "a=2 mine/x=2 s/b=1",
                                       "a=2 s/b=1 s/mine=2", "a=2 s=2"};
    bool is_changed = false;
    (void)state;
    assert_true(deliver("a=1 s/b=1"));
    run("echo 7 >up/d/mine && echo 7 >up/d/s/mine");
    for (size_t i = 0; i < sizeof KEYS / sizeof KEYS[0]; i++) {
        set_keys(KEYS[i]);
        assert_false(try_update(&is_changed));
        assert_true(dir.is_refused);
        assert_non_null(strstr(error.text, "mine\""));
        assert_files("a:1 mine:7 s/b:1 s/mine:7\n");
    }
    run("rm up/d/s/mine");
    assert_true(update());
    assert_files("a:2 mine:7 s:2\n");
}

static void a_local_edit_stays_until_its_key_changes(void **state)
{
    (void)state;
    assert_true(deliver("a=1 b=1 gone=1 other=1 s/c=1 s/d=1"));
    run("cd up/d && sed -i s/1/9/ a gone s/c && echo 9 >b && echo 9 >s/d");
    assert_false(update());
    assert_int_equal(dir.edit_count, 5);
    dir.file_mode = 0640;
    assert_true(deliver("a=1 b=1 gone=1 other=2 s/c=1 s/d=1"));
    expire_versions();
    assert_files("a:9 b:9 gone:9 other:2 s/c:9 s/d:9\n");
    assert_true(deliver("a=2 b=2 other=2 s/c=2 s/d=2"));
    assert_files("a:2 b:2 other:2 s/c:2 s/d:2\n");
}

static void a_deleted_file_returns_unedited_without_a_reload(void **state)
{
    (void)state;
    assert_true(deliver("a=1 s/b=1 t/c=1"));
    run("cd up/d && echo 9 >a && rm a s/b t");
    assert_false(update());
    assert_files("a:1 s/b:1 t/c:1\n");
    run("rm -r up/d/..v*");
    assert_false(update());
    assert_files("a:1 s/b:1 t/c:1\n");
}

static void no_link_leads_a_write_out_of_the_directory(void **state)
{
    bool is_changed = false;
    (void)state;
    assert_true(deliver("s/t/a=1"));
    run("mv up/d/s/t outside && ln -s \"$PWD/outside\" up/d/s/t");
    set_keys("s/t/a=2");
    assert_false(try_update(&is_changed));
    assert_true(deliver("b=2"));
    expire_versions();
    assert_prints("grep -r '' outside", "outside/a:1\n");
}

static void only_a_missing_or_empty_directory_is_taken(void **state)
{
    static const char *const FOREIGN[] = {"mkdir up/d && touch up/d/.x", "touch up/d",
                                          "ln -s . up/d",
                                          "mkdir up/d && ln -s . up/d/..sync"};
    bool is_changed = false;
    (void)state;
    for (size_t i = 0; i < sizeof FOREIGN / sizeof FOREIGN[0]; i++) {
        run("rm -rf up && mkdir up");
        run(FOREIGN[i]);
        assert_false(try_update(&is_changed));
        assert_true(dir.is_refused);
    }
    run("rm -r up && mkdir -p up/d/lost+found");
    assert_true(update());
    run("rm -r up/d && echo mine >up/d");
    assert_false(try_update(&is_changed));
    assert_prints("cat up/d", "mine\n");
    run("rm -r up");
    assert_true(update());
}

static void a_replaced_version_stays_for_its_readers(void **state)
{
    (void)state;
    assert_true(deliver("a=1"));
    run("touch -d '1 minute ago' up/d/..v1");
    assert_true(deliver("a=2"));
    FILE *reader = popen("flock -s up/d/..v1 sh -c 'touch held; cat'", "w");
    assert_non_null(reader);
    run("timeout 20 sh -c 'until [ -e held ]; do sleep 0.01; done'");
    expire_versions();
    assert_prints("cat up/d/..v1/a", "1");
    assert_int_equal(pclose(reader), 0);
    expire_versions();
    run("test ! -e up/d/..v1");
}

static void deliver_large_tree(int round, size_t file_bytes)
{
    char name[16];
    (void)snprintf(name, sizeof name, "a=%d", round);
    set_keys(name);
    for (int i = 10; i < 40; i++) {
        (void)snprintf(name, sizeof name, "big%d", i);
        add_bytes(view_of_text(name), letters(file_bytes), 5);
    }
    assert_true(update());
}

static void large_changes_have_longer_pauses(void **state)
{
    (void)state;
    const uint64_t began_ms = clock_now_ms();
    deliver_large_tree(0, VARIABLE_BYTES_MAX);
    assert_true(dir.next_ms <= clock_now_ms());
    for (int round = 1; round <= TARGET_DIR_OLD_MIN; round++) {
        deliver_large_tree(round, VARIABLE_BYTES_MAX - (size_t)round);
    }
    assert_true(dir.next_ms >= began_ms + TARGET_DIR_KEEP_MS);
}

static void small_changes_of_a_large_tree_do_not_wait(void **state)
{
    (void)state;
    for (int round = 0; round < TARGET_DIR_OLD_MAX / 4; round++) {
        deliver_large_tree(round, VARIABLE_BYTES_MAX);
        assert_true(dir.next_ms <= clock_now_ms());
    }
}

static void single_runs_keep_few_versions_of_a_large_tree(void **state)
{
    (void)state;
    for (int round = 0; round < TARGET_DIR_OLD_MIN + 3; round++) {
        dir.pace = (struct pace){};
        deliver_large_tree(round, VARIABLE_BYTES_MAX);
    }
    run("test ! -e up/d/..v2 && test -e up/d/..v6");
}

static void a_few_changes_do_not_wait_but_versions_keep_their_time(void **state)
{
    (void)state;
    const uint64_t began_ms = clock_now_ms();
    for (int round = 1; round <= TARGET_DIR_OLD_MAX; round++) {
        assert_true(deliver(round % 2 == 0 ? "a=1" : "a=2"));
        assert_true(round > TARGET_DIR_OLD_MAX / 4 || dir.next_ms <= clock_now_ms());
    }
    assert_true(dir.next_ms >= began_ms + TARGET_DIR_KEEP_MS);
}

static void a_pause_earns_no_more_than_the_credit(void **state)
{
    (void)state;
    struct pace pace = {};
    for (uint64_t now_ms = 1000; now_ms < 100000; now_ms *= 10) {
        assert_true(pace_charge(&pace, now_ms, 100, 200) <= now_ms);
        assert_true(pace_charge(&pace, now_ms, 100, 200) <= now_ms);
        assert_int_equal(pace_charge(&pace, now_ms, 100, 200), now_ms + 100);
        assert_int_equal(pace_charge(&pace, now_ms + 100, 100, 200), now_ms + 200);
    }
}

static void modes_follow_the_option_without_a_reload(void **state)
{
    static const char SHOW[] = "cd up/d && stat -Lc %a . ..v* s s/a | xargs";
    (void)state;
    assert_true(deliver("s/a=1"));
    assert_prints(SHOW, "700 700 700 600\n");
    dir.file_mode = 0664;
    assert_false(update());
    assert_prints(SHOW, "755 755 755 664\n");
    run("chmod 751 up/d");
    dir.file_mode = 0600;
    assert_false(update());
    assert_prints(SHOW, "751 700 700 600\n"); // no old version stays readable
}

static void a_directory_keeps_the_mode_that_it_was_given(void **state)
{
    (void)state;
    run("mkdir up && mkdir -m 1700 up/d");
    assert_true(deliver("a=1"));
    dir.file_mode = 0644;
    assert_true(deliver("a=2"));
    assert_prints("stat -c %a up/d", "1700\n");
}

static void assert_variables(const struct variable_rules *rules, const char *expected)
{
    struct cs_buffer variables = {};
    struct error text = {};
    variables_build(&copy, rules, &skipped, &variables);
    const char **list = variables_list(&variables);
    for (size_t i = 0; list[i] != nullptr; i++) {
        error_add(&text, "%.12s;", list[i]);
    }
    assert_string_equal(text.text, expected);
    free(list);
    buffer_fini(&variables);
}

static void keys_that_cannot_be_variables_are_skipped(void **state)
{
    (void)state;
    add("", "1");
    add("1st", "1");
    add("PATHS", "");
    add("a=b", "1");
    add("db-host", "newer");
    add("db/", "");
    add_bytes(view_of_text("db/host"), view_of_text("old"), 1);
    add("ld.preload", "1");
    add_bytes(view_of("n\0l", 3), view_of_text("1"), 1);
    add_bytes(view_of_text("nul"), view_of("a\0b", 3), 1);
    add("path", "1");
    add_bytes(view_of_text("y"), letters(VARIABLE_BYTES_MAX - 3), 9);
    add_bytes(view_of_text("z"), letters(VARIABLE_BYTES_MAX - 2), 1);
    struct variable_rules rules = {.is_upper_case = true, .space_bytes = SIZE_MAX};
    assert_variables(&rules, "DB_HOST=old;PATHS=;Y=xxxxxxxxxx;");
    assert_int_equal(skipped.count, 9);
    rules = (struct variable_rules){.space_bytes = VARIABLE_BYTES_MAX + sizeof(char *)};
    assert_variables(&rules, "PATHS=;db_host=old;ld_preload=1;path=1;");
}

// NOLINTEND(concurrency-mt-unsafe,cert-env33-c)

#define TEST(name) cmocka_unit_test_setup_teardown(name, enter, leave)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(bad_keys_are_skipped_and_the_others_delivered),
        TEST(the_longest_and_deepest_paths_are_written_and_removed),
        TEST(the_directory_stays_and_its_names_lead_through_one_link),
        TEST(watchers_hear_of_a_change_at_once),
        TEST(what_others_add_stays_without_a_reload),
        TEST(a_key_never_takes_a_name_that_others_have_made),
        TEST(a_local_edit_stays_until_its_key_changes),
        TEST(a_deleted_file_returns_unedited_without_a_reload),
        TEST(no_link_leads_a_write_out_of_the_directory),
        TEST(only_a_missing_or_empty_directory_is_taken),
        TEST(a_replaced_version_stays_for_its_readers),
        TEST(large_changes_have_longer_pauses),
        TEST(small_changes_of_a_large_tree_do_not_wait),
        TEST(single_runs_keep_few_versions_of_a_large_tree),
        TEST(a_few_changes_do_not_wait_but_versions_keep_their_time),
        TEST(a_pause_earns_no_more_than_the_credit),
        TEST(modes_follow_the_option_without_a_reload),
        TEST(a_directory_keeps_the_mode_that_it_was_given),
        TEST(keys_that_cannot_be_variables_are_skipped),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
