/* A job and its guard, with real processes. */
#include "cli/jobs/job.h"

#include "base/clock.h"
#include "unit/support/scratch.h"

#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { PATIENCE_MS = 10 * 1000 };

// Each starts a process in a session of its own, which writes its number to the file `worker`.
#define WORKER   "setsid sh -c 'echo $$ >new; mv new worker; exec sleep 20' & "
#define STUBBORN "trap '' TERM; " WORKER

static struct child_job job;

static int set_up(void **state)
{
    (void)state;
    (void)unlink("worker");
    job_open(&job);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    job_close(&job, 0);
    return 0;
}

static bool start(const char *script)
{
    static char shell[] = "sh";
    static char option[] = "-c";
    char text[256];
    (void)snprintf(text, sizeof text, "%s", script);
    char *const words[] = {shell, option, text, nullptr};
    struct child child = {.command = "lock", .argv = words, .input = -1};
    return job_start(&job, &child);
}

static pid_t await_worker(void)
{
    char text[32] = "";
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    FILE *file = nullptr;
    while ((file = fopen("worker", "r")) == nullptr) {
        assert_true(clock_now_ms() < deadline_ms);
        (void)poll(nullptr, 0, 1);
    }
    assert_non_null(fgets(text, sizeof text, file));
    (void)fclose(file);
    long pid = strtol(text, nullptr, 10);
    assert_true(pid > 1);
    return (pid_t)pid;
}

static void await_gone(pid_t pid)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (kill(pid, 0) == 0) {
        assert_true(clock_now_ms() < deadline_ms);
        (void)poll(nullptr, 0, 1);
    }
}

static void await_end(void)
{
    uint64_t deadline_ms = clock_now_ms() + PATIENCE_MS;
    while (job_is_running(&job)) {
        assert_true(clock_now_ms() < deadline_ms);
        (void)job_wait(&job, -1, 0, PATIENCE_MS);
    }
}

static void daemons_stay_after_a_normal_exit(void **state)
{
    (void)state;
    assert_true(start(WORKER "exit 7"));
    await_end();
    assert_int_equal(job.code, 7);
    assert_int_equal(kill(await_worker(), SIGKILL), 0);
}

static void credentials_can_be_hidden_from_the_command(void **state)
{
    (void)state;
    char *const words[] = {(char[]){"sh"}, (char[]){"-c"},
                           (char[]){"exit ${CONSENS_PASSWORD-0}"}, nullptr};
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
    assert_int_equal(setenv("CONSENS_PASSWORD", "7", 1), 0);
    for (int hides = 0; hides <= 1; hides++) {
        struct child child = {.command = "env",
                              .argv = words,
                              .input = -1,
                              .hides_credentials = hides};
        assert_true(job_start(&job, &child));
        await_end();
        assert_int_equal(job.code, hides ? 0 : 7);
    }
}

static void nothing_stays_after_a_signal_even_if_the_command_exits(void **state)
{
    (void)state;
    assert_true(start("trap 'exit 0' TERM; " WORKER "wait"));
    pid_t worker = await_worker();
    assert_int_equal(kill(getpid(), SIGTERM), 0);
    await_end();
    assert_int_equal(job.code, 0);
    assert_int_equal(job.signal, SIGTERM);
    assert_int_equal(kill(worker, 0), -1);
}

static void timer_and_real_time_signals_reach_the_command(void **state)
{
    (void)state;
    const int numbers[] = {SIGALRM, SIGPWR, SIGRTMIN + 3};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        char script[128];
        (void)snprintf(script, sizeof script, "trap 'exit 9' %d; " WORKER "wait",
                       numbers[i]);
        (void)unlink("worker");
        assert_true(start(script));
        pid_t worker = await_worker();
        assert_int_equal(kill(getpid(), numbers[i]), 0);
        await_end();
        assert_int_equal(job.code, 9);
        assert_int_equal(kill(worker, SIGKILL), 0);
    }
}

static void nothing_stays_of_a_command_that_is_killed(void **state)
{
    (void)state;
    assert_true(start(WORKER "until [ -e worker ]; do sleep 0.01; done; kill -9 $$"));
    await_end();
    assert_int_equal(job.code, 128 + SIGKILL);
    assert_int_equal(kill(await_worker(), 0), -1);
}

static void sigkill_follows_the_grace(void **state)
{
    (void)state;
    assert_true(start(STUBBORN "wait"));
    pid_t worker = await_worker();
    job_end(&job, 10);
    await_end();
    assert_int_equal(kill(worker, 0), -1);
}

static void the_deadline_needs_no_help_of_the_owner(void **state)
{
    (void)state;
    assert_true(start(STUBBORN "wait"));
    pid_t worker = await_worker();
    job_set_deadline(&job, clock_boot_ms() + 10, clock_boot_ms() + 20);
    await_gone(worker);
    await_end();
    assert_true(job.is_overdue);
}

static void nothing_stays_when_the_owner_is_killed_with_its_group(void **state)
{
    (void)state;
    pid_t owner = fork();
    assert_true(owner >= 0);
    if (owner == 0) {
        (void)setpgid(0, 0);
        (void)poll(nullptr, 0, start(STUBBORN "wait") ? PATIENCE_MS : 0);
        _exit(1);
    }
    pid_t worker = await_worker();
    assert_int_equal(kill(-owner, SIGKILL), 0);
    assert_int_equal(child_wait(owner), 128 + SIGKILL);
    await_gone(worker);
}

static void nothing_stays_when_the_guard_is_killed(void **state)
{
    (void)state;
    assert_true(start(STUBBORN "wait"));
    pid_t worker = await_worker();
    assert_int_equal(kill(job.subreaper, SIGKILL), 0);
    await_end();
    assert_int_equal(job.code, 128 + SIGKILL);
    assert_int_equal(kill(worker, 0), -1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(daemons_stay_after_a_normal_exit),
        TEST(nothing_stays_after_a_signal_even_if_the_command_exits),
        TEST(credentials_can_be_hidden_from_the_command),
        TEST(timer_and_real_time_signals_reach_the_command),
        TEST(nothing_stays_of_a_command_that_is_killed),
        TEST(sigkill_follows_the_grace),
        TEST(the_deadline_needs_no_help_of_the_owner),
        TEST(nothing_stays_when_the_owner_is_killed_with_its_group),
        TEST(nothing_stays_when_the_guard_is_killed),
    };
    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
