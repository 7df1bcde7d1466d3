/*
 * A process with few files or threads left gets an error in words: libzmq would end it.
 */
#define _GNU_SOURCE 1 // RTLD_NEXT
#include "unit/support/client_world.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    CHILD_S_MAX = 40,
    FILES_MAX = 64,
    ENOUGH = 24, // files, and threads with those of a sanitizer
    WITHIN_MS = 200,
    TRIES_MAX = 50,
};

static const char NOBODY[] = "tcp://127.0.0.1:1";

/* ThreadSanitizer would end a child that starts threads. */
const char *__tsan_default_options(void); // NOLINT: a name of the runtime
const char *__tsan_default_options(void)  // NOLINT
{
    return "die_after_fork=0";
}

/* Whether a client could be made. Where not, there is a sentence. */
static bool makes_client(void)
{
    char error[256] = "";
    consens_client_t *client = consens_client_new(NOBODY, error, sizeof error);
    bool is_made = client != NULL;
    if (is_made == (error[0] != '\0')) {
        _exit(2);
    }
    consens_client_destroy(&client);
    return is_made;
}

/* Takes all files but `count`. */
static void leave_files(int count)
{
    const struct rlimit limit = {FILES_MAX, FILES_MAX};
    int last = -1;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
    for (int got = 0; got >= 0; got = open("/dev/null", O_RDONLY | O_CLOEXEC)) {
        last = got;
    }
    for (int i = 0; i < count; i++) {
        (void)close(last - i);
    }
}

/*
 * RLIMIT_NPROC does not hold for root, and counts all processes of any other user. So this stands
 * before the C library's function, also for libzmq, and limits the threads of one process.
 */
static int threads_max = INT_MAX;

int pthread_create(pthread_t *thread,
                   const pthread_attr_t *attributes,
                   void *(*run)(void *),
                   void *context)
{
    int (*create)(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *) = NULL;
    void *next = dlsym(RTLD_NEXT, "pthread_create");
    memcpy(&create, &next, sizeof create);
    struct stat tasks; // it has two links, and one for each thread
    if (stat("/proc/self/task", &tasks) != 0) {
        _exit(3);
    }
    bool is_full = (int)tasks.st_nlink - 2 >= threads_max;
    return is_full ? EAGAIN : create(thread, attributes, run, context);
}

static void leave_threads(int count)
{
    threads_max = count;
}

/* In a child with `count` left. Any other end than the child's own fails the test. */
static bool is_made_with(void (*leave)(int count), int count)
{
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        (void)alarm(CHILD_S_MAX);
        leave(count);
        _exit(makes_client() ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    if (!WIFEXITED(status) || WEXITSTATUS(status) > 1) {
        fail_msg("with %d left the process ended with status %d", count, status);
    }
    return WEXITSTATUS(status) == 0;
}

static void assert_found_out(void (*leave)(int count))
{
    int count = 0;
    while (count < ENOUGH && !is_made_with(leave, count)) {
        count++;
    }
    assert_in_range(count, 3, ENOUGH - 1);
}

static void too_few_files_are_an_error_in_words(void **state)
{
    (void)state;
    assert_found_out(leave_files);
}

static void too_few_threads_are_an_error_in_words(void **state)
{
    (void)state;
    assert_found_out(leave_threads);
}

/* Asks until the answer says so: a client that has failed to connect pauses for up to 1 s. */
static bool get_says(consens_client_t *client, const char *part)
{
    struct client_world world = {.client = client};
    bool is_said = false;
    for (int i = 0; i < TRIES_MAX && !is_said; i++) {
        consens_future_t *future =
            client_world_send(&world, consens_request_get("k", 1), WITHIN_MS);
        is_said = strstr(consens_future_get(future)->detail, part) != NULL;
        consens_future_destroy(&future);
    }
    return is_said;
}

/* A client that has to connect again finds no file for it. */
static void files_that_are_short_later_are_the_reason_for_no_answer(void **state)
{
    (void)state;
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        char error[256] = "";
        (void)alarm(CHILD_S_MAX);
        consens_client_t *client = consens_client_new(NOBODY, error, sizeof error);
        bool is_refused = get_says(client, "refused");
        leave_files(2);
        bool is_short = get_says(client, "too many files are open");
        for (int i = FILES_MAX / 2; i < FILES_MAX; i++) {
            (void)close(i);
        }
        _exit(is_refused && is_short && get_says(client, "refused") ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(too_few_files_are_an_error_in_words),
        cmocka_unit_test(too_few_threads_are_an_error_in_words),
        cmocka_unit_test(files_that_are_short_later_are_the_reason_for_no_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
