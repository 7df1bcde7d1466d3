/* Keys become files inside the directory, or variables; `sync` deletes only its own files. */
#include "cli/deliver/target_dir.h"
#include "cli/deliver/variables.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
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
    bool is_ready = setenv("LC_ALL", "C", 1) == 0 && mkdtemp(directory) != NULL &&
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

static void expire_versions(void)
{
    run("touch -d '2 minutes ago' up/.d.consens/*.manifest");
    assert_false(update());
}

static void bad_keys_are_skipped_and_the_others_delivered(void **state)
{
    (void)state;
    add("", "");
    add("..", "1");
    add("../../../../out", "1");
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
    assert_int_equal(skipped.count, 11);
    assert_prints("ls -A; cd up/d; find . | sort | xargs; cat a.conf a/b c",
                  "up\n. ./a ./a.conf ./a/b ./c ./empty\n123");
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
    assert_prints("ls up/.d.consens up/d/ | xargs",
                  "up/.d.consens: lock v2 v2.manifest v2.origin up/d/:\n");
}

static void local_changes_are_undone_but_not_destroyed(void **state)
{
    (void)state;
    add("edited", "1");
    add("plain", "2");
    add("sub/linked", "3");
    assert_true(update());
    run("mv up/d/sub outside && ln -s \"$PWD/outside\" up/d/sub && mkfifo up/d/pipe && "
        "printf 9 >up/d/edited");
    assert_true(update());
    run("printf 8 >up/d/added");
    assert_false(update());
    expire_versions();
    assert_prints("cd up/d && find . | sort | xargs && cat edited plain sub/linked",
                  ". ./edited ./plain ./sub ./sub/linked\n123");
    assert_prints(
        "cat outside/linked; cd up/.d.consens; cat v1/edited v2/added; ls v1 v2 "
        "| xargs",
        "398v1: edited pipe sub v2: added\n");
}

static void only_a_missing_or_empty_directory_is_taken(void **state)
{
    static const char *const FOREIGN[] = {"mkdir up/d && touch up/d/.x", "touch up/d",
                                          "ln -s . up/d", "ln -s . up/.d.consens"};
    bool is_changed = false;
    (void)state;
    for (size_t i = 0; i < sizeof FOREIGN / sizeof FOREIGN[0]; i++) {
        run("rm -rf up && mkdir up");
        run(FOREIGN[i]);
        assert_false(try_update(&is_changed));
        assert_true(dir.is_refused);
    }
    run("rm -r up && mkdir -p up/d");
    assert_true(update());
    run("rm up/d && echo mine >up/d");
    assert_false(try_update(&is_changed));
    assert_prints("cat up/d", "mine\n");
    run("rm -r up");
    assert_true(update());
}

static void a_replaced_version_stays_for_its_readers(void **state)
{
    (void)state;
    add("a", "1");
    assert_true(update());
    run("touch -d '2 minutes ago' up/.d.consens/v1.manifest");
    add("b", "2");
    assert_true(update());
    FILE *reader = popen("flock -s up/.d.consens/v1 sh -c 'touch held; cat'", "w");
    assert_non_null(reader);
    run("timeout 20 sh -c 'until [ -e held ]; do sleep 0.01; done'");
    expire_versions();
    assert_prints("ls up/.d.consens/v1", "a\n");
    assert_int_equal(pclose(reader), 0);
    expire_versions();
    run("test ! -e up/.d.consens/v1");
}

static void modes_follow_the_option_without_a_reload(void **state)
{
    static const char SHOW[] = "stat -Lc %a up/.d.consens up/d up/d/s up/d/s/a | xargs";
    (void)state;
    add("s/a", "1");
    assert_true(update());
    run("chmod 644 up/d/s/a");
    assert_false(update());
    assert_prints(SHOW, "755 700 700 600\n");
    dir.file_mode = 0660;
    assert_false(update());
    assert_prints(SHOW, "755 750 750 660\n");
}

static void a_directory_keeps_the_mode_that_it_was_given(void **state)
{
    (void)state;
    dir.file_mode = 0644;
    run("mkdir up && mkdir -m 1750 up/d");
    add("a", "1");
    assert_true(update());
    add("b", "2");
    assert_true(update());
    assert_prints("stat -Lc %a up/d", "1750\n");
    run("rm up/d");
    assert_true(update());
    assert_prints("stat -Lc %a up/d", "1750\n");
}

static void a_chmod_stays_and_reaches_the_old_versions(void **state)
{
    (void)state;
    dir.file_mode = 0644;
    add("a", "1");
    assert_true(update());
    add("b", "2");
    assert_true(update());
    run("chmod 700 up/d");
    assert_false(update());
    assert_false(update());
    assert_prints("stat -c %a up/.d.consens/v? | xargs", "700 700 700\n");
}

static void a_version_without_an_origin_follows_the_option_or_a_chmod(void **state)
{
    (void)state;
    add("a", "1");
    assert_true(update());
    run("rm up/.d.consens/*.origin");
    dir.file_mode = 0644;
    assert_false(update());
    assert_prints("stat -Lc %a up/d", "755\n");
    run("rm up/.d.consens/*.origin && chmod 750 up/d");
    add("b", "2");
    assert_true(update());
    assert_prints("stat -Lc %a up/d", "750\n");
}

static void assert_variables(const struct variable_rules *rules, const char *expected)
{
    struct cs_buffer variables = {0};
    struct error text = {0};
    variables_build(&copy, rules, &skipped, &variables);
    const char **list = variables_list(&variables);
    for (size_t i = 0; list[i] != NULL; i++) {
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
        TEST(local_changes_are_undone_but_not_destroyed),
        TEST(only_a_missing_or_empty_directory_is_taken),
        TEST(a_replaced_version_stays_for_its_readers),
        TEST(modes_follow_the_option_without_a_reload),
        TEST(a_directory_keeps_the_mode_that_it_was_given),
        TEST(a_chmod_stays_and_reaches_the_old_versions),
        TEST(a_version_without_an_origin_follows_the_option_or_a_chmod),
        TEST(keys_that_cannot_be_variables_are_skipped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
