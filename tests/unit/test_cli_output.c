/* A file keeps its older content until the new one is whole; links and pipes stay what they are. */
#include "cli/output.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

// The tests have one thread. NOLINTBEGIN(concurrency-mt-unsafe)

static char directory[64];
static struct output output;
static struct error error;

static int enter(void **state)
{
    (void)state;
    (void)snprintf(directory, sizeof directory, "/tmp/consens-output.XXXXXX");
    return mkdtemp(directory) != nullptr && chdir(directory) == 0
               ? setenv("TMPDIR", ".", 1)
               : -1;
}

/* Returns how many names there were. */
static int empty_directory(void)
{
    int count = 0;
    DIR *names = opendir(".");
    assert_non_null(names);
    for (struct dirent *at = readdir(names); at != nullptr; at = readdir(names)) {
        bool is_own = strcmp(at->d_name, ".") == 0 || strcmp(at->d_name, "..") == 0;
        count += !is_own && remove(at->d_name) == 0;
    }
    assert_int_equal(closedir(names), 0);
    return count;
}

static int leave(void **state)
{
    (void)state;
    (void)empty_directory();
    return chdir("/") == 0 ? rmdir(directory) : -1;
}

static void stage(const char *path, const char *text)
{
    assert_true(output_open(&output, path, &error));
    assert_true(output_begin(&output, strlen(text), &error));
    assert_true(output_write(&output, text, strlen(text), &error));
}

static void publish(const char *path, const char *text)
{
    stage(path, text);
    assert_true(output_commit(&output, &error));
    output_close(&output);
}

/* Closes the handle. */
static void assert_reads(int handle, const char *text)
{
    char found[64] = "";
    assert_true(read(handle, found, sizeof found - 1) >= 0);
    assert_string_equal(found, text);
    assert_int_equal(close(handle), 0);
}

static void assert_has(const char *path, const char *text)
{
    assert_reads(open(path, O_RDONLY | O_CLOEXEC), text);
}

static mode_t mode_of(const char *path)
{
    struct stat status;
    assert_int_equal(lstat(path, &status), 0);
    return status.st_mode;
}

static void the_older_file_stays_until_the_commit_and_leaves_its_mode(void **state)
{
    (void)state;
    publish("file", "older");
    assert_int_equal(mode_of("file"), S_IFREG | 0600);
    assert_int_equal(chmod("file", 0640), 0);
    stage("file", "given up");
    assert_has(output.staged, "given up");
    output_close(&output);
    stage("file", "a first try");
    assert_true(output_begin(&output, 0, &error));
    assert_true(output_write(&output, "newer", 5, &error));
    assert_has("file", "older");
    assert_true(output_commit(&output, &error));
    assert_ptr_equal(output_messages(&output), stdout);
    output_close(&output);
    assert_has("file", "newer");
    assert_int_equal(mode_of("file"), S_IFREG | 0640);
    assert_int_equal(empty_directory(), 1);
}

static void links_stay_and_their_target_is_made_or_replaced(void **state)
{
    (void)state;
    assert_int_equal(mkdir("disk", 0700), 0);
    assert_int_equal(symlink("../file", "disk/link"), 0);
    assert_int_equal(symlink("disk/link", "first"), 0);
    publish("first", "made");
    int older = open("file", O_RDONLY | O_CLOEXEC);
    publish("first", "replaced");
    assert_reads(older, "made");
    assert_has("file", "replaced");
    assert_true(S_ISLNK(mode_of("first")) && S_ISLNK(mode_of("disk/link")));
    assert_int_equal(remove("disk/link"), 0);
    assert_int_equal(empty_directory(), 3);
}

static void a_pipe_gets_only_the_committed_bytes(void **state)
{
    (void)state;
    assert_int_equal(mkfifo("pipe", 0600), 0);
    int reader = open("pipe", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    stage("pipe", "given up");
    assert_true(output_can_begin(&output));
    assert_ptr_equal(output_messages(&output), stderr);
    output_close(&output);
    publish("pipe", "whole");
    assert_reads(reader, "whole");
    assert_true(S_ISFIFO(mode_of("pipe")));
    assert_int_equal(empty_directory(), 1);
}

static void without_a_staging_file_a_stream_cannot_begin_again(void **state)
{
    (void)state;
    int ends[2];
    char path[32];
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(setenv("TMPDIR", "missing", 1), 0);
    (void)snprintf(path, sizeof path, "/dev/fd/%d", ends[1]);
    stage(path, "straight");
    assert_false(output_can_begin(&output));
    assert_reads(ends[0], "straight");
    assert_false(output_write(&output, "more", 4, &error));
    assert_non_null(strstr(error.text, "Broken pipe"));
    output_close(&output);
    assert_int_equal(close(ends[1]), 0);
}

static void a_file_that_the_shell_has_opened_is_not_replaced(void **state)
{
    (void)state;
    char path[32];
    publish("file", "head ");
    int handle = open("file", O_WRONLY | O_APPEND | O_CLOEXEC);
    (void)snprintf(path, sizeof path, "/dev/fd/%d", handle);
    publish(path, "tail");
    assert_has("file", "head tail");
    assert_int_equal(close(handle), 0);
}

static void an_unusable_name_is_refused_at_once(void **state)
{
    (void)state;
    static const char *const PATHS[] = {"", ".", "missing/", "missing/file", "loop"};
    assert_int_equal(symlink("loop", "loop"), 0);
    for (size_t i = 0; i < sizeof PATHS / sizeof PATHS[0]; i++) {
        assert_false(output_open(&output, PATHS[i], &error));
        assert_non_null(strstr(error.text, "cannot be written"));
        output_close(&output);
    }
    assert_int_equal(empty_directory(), 1);
}

static void a_signal_or_a_size_limit_leaves_only_the_older_file(void **state)
{
    (void)state;
    int status = 0;
    publish("file", "older");
    pid_t child = fork();
    if (child == 0) {
        const struct rlimit limit = {.rlim_cur = 2, .rlim_max = 2};
        bool is_refused = output_open(&output, "file", &error) &&
                          setrlimit(RLIMIT_FSIZE, &limit) == 0 &&
                          !output_write(&output, "newer", 5, &error);
        _exit(is_refused ? raise(SIGTERM) : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM);
    assert_has("file", "older");
    assert_int_equal(empty_directory(), 1);
}

// NOLINTEND(concurrency-mt-unsafe)

#define TEST(name) cmocka_unit_test_setup_teardown(name, enter, leave)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_older_file_stays_until_the_commit_and_leaves_its_mode),
        TEST(links_stay_and_their_target_is_made_or_replaced),
        TEST(a_pipe_gets_only_the_committed_bytes),
        TEST(without_a_staging_file_a_stream_cannot_begin_again),
        TEST(a_file_that_the_shell_has_opened_is_not_replaced),
        TEST(an_unusable_name_is_refused_at_once),
        TEST(a_signal_or_a_size_limit_leaves_only_the_older_file),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
