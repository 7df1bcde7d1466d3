/*
 * Log lines while the reader of stderr stands still: nobody waits for it, what had no room is
 * counted, and errors have room longer than the rest. The writer's thread is started once, so
 * the tests go on from each other: first without it.
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): F_SETPIPE_SZ

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PIPE_BYTES = 4096, SAID_BYTES = 2 * LOG_AUDIT_BYTES, LINES = 5000 };
enum { WRITES_MAX = LOG_AUDIT_BYTES / 1024 }; // lines of 1 KiB: more than a share holds

struct reader { // of a pipe that takes the place of stderr
    int stderr_before;
    int end;
    char said[SAID_BYTES];
    size_t bytes;
};

static struct reader reader;

static int catch_stderr(void **state)
{
    (void)state;
    int ends[2];
    reader.stderr_before = dup(STDERR_FILENO);
    reader.bytes = 0;
    reader.said[0] = '\0';
    assert_int_equal(pipe(ends), 0);
    assert_true(fcntl(ends[1], F_SETPIPE_SZ, PIPE_BYTES) >= PIPE_BYTES);
    assert_int_equal(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    (void)close(ends[1]);
    reader.end = ends[0];
    return 0;
}

static int release_stderr(void **state)
{
    (void)state;
    assert_int_equal(dup2(reader.stderr_before, STDERR_FILENO), STDERR_FILENO);
    (void)close(reader.stderr_before);
    (void)close(reader.end);
    return 0;
}

/* False: nothing more comes. */
static bool read_more(void)
{
    struct pollfd waited = {.fd = reader.end, .events = POLLIN};
    size_t room = sizeof reader.said - 1 - reader.bytes;
    if (poll(&waited, 1, 10000) != 1 || room == 0) {
        return false;
    }
    ssize_t got = read(reader.end, reader.said + reader.bytes, room);
    reader.bytes += got > 0 ? (size_t)got : 0;
    reader.said[reader.bytes] = '\0';
    return got > 0;
}

/* Reads until `text` has come; false: nothing more comes. */
static bool read_until(const char *text)
{
    while (strstr(reader.said, text) == NULL) {
        if (!read_more()) {
            return false;
        }
    }
    return true;
}

/* A sanitizer's strstr() reads the whole rest at each call. */
static uint32_t count_of(const char *text)
{
    uint32_t count = 0;
    for (const char *at = reader.said; *at != '\0'; at++) {
        count += *at == *text && strncmp(at, text, strlen(text)) == 0;
    }
    return count;
}

/* As all whole notes say. */
static uint32_t count_dropped(void)
{
    uint32_t count = 0;
    const char *at = reader.said;
    while ((at = strstr(at, "event=log_lines_dropped ")) != NULL) {
        unsigned dropped = 0;
        at += strlen("event=log_lines_dropped ");
        if (strchr(at, '\n') != NULL) {
            assert_int_equal(sscanf(at, "count=%u meaning=", &dropped), 1);
        }
        count += dropped;
    }
    return count;
}

static void without_a_writer_a_line_is_there_at_once(void **state)
{
    (void)state;
    log_set_name("n7");
    log_line(LOG_LEVEL_WARN, "event=first number=%d", 1);
    log_line(LOG_LEVEL_DEBUG, "event=hidden");
    log_message("%s", "a sentence");
    assert_true(read_until("a sentence\n"));
    assert_non_null(strstr(reader.said, "Z warn n7 event=first number=1\na sentence\n"));
}

static void a_line_that_is_too_long_is_cut(void **state)
{
    (void)state;
    char text[2 * LOG_LINE_BYTES];
    memset(text, 'x', sizeof text - 1);
    text[sizeof text - 1] = '\0';
    log_message("%s", text);
    assert_true(read_until("\n"));
    assert_int_equal(reader.bytes, LOG_LINE_BYTES);
}

static void name_as_journal(int handle)
{
    struct stat status;
    char stream[48];
    assert_int_equal(fstat(handle, &status), 0);
    (void)snprintf(stream, sizeof stream, "%ju:%ju", (uintmax_t)status.st_dev,
                   (uintmax_t)status.st_ino);
    (void)setenv("JOURNAL_STREAM", stream, 1); // NOLINT(concurrency-mt-unsafe)
    log_detect_journal();
}

static void only_the_journal_gets_the_priority_of_each_line(void **state)
{
    (void)state;
    name_as_journal(STDERR_FILENO);
    log_text(LOG_LEVEL_INFO, "%-*s", 2 * LOG_LINE_BYTES, "x");
    assert_true(read_until("\n"));
    assert_int_equal(reader.bytes, LOG_LINE_BYTES);
    assert_memory_equal(reader.said, "<6>x", 4);
    log_message("first\n<7>quoted");
    log_line(LOG_LEVEL_WARN, "event=third");
    name_as_journal(reader.stderr_before);
    log_message("last");
    assert_true(read_until("last\n"));
    assert_int_equal(count_of("\n<3>first\n<3><7>quoted\n<4>2"), 1);
    assert_int_equal(count_of("event=third\nlast\n"), 1);
}

static void the_secret_of_a_token_is_masked(void **state)
{
    (void)state;
    log_line(LOG_LEVEL_INFO, "key=docs1_ab/cs1_%064d_12 cs1_00000000cs1_0123456789.", 7);
    assert_true(read_until(".\n"));
    assert_non_null(strstr(reader.said, "key=docs1_ab/cs1_****"));
    assert_non_null(strstr(reader.said, "****_12 cs1_*********s1_**********.\n"));
    log_message("unknown key \"%064d\", digest %032d!", 7, 7);
    assert_true(read_until("0007!\n"));
    assert_non_null(strstr(reader.said, "****\", digest 0000"));
}

static void read_audit_lines(void)
{
    while (log_audit_backlog().first_slot != 0) {
        struct pollfd polled = {.fd = reader.end, .events = POLLIN};
        assert_true(poll(&polled, 1, 1) == 0 || read_more());
    }
    log_line(LOG_LEVEL_ERROR, "event=last");
    while (reader.bytes < 11 ||
           strcmp(reader.said + reader.bytes - 11, "event=last\n") != 0) {
        assert_true(read_more());
    }
    log_flush();
}

/* With `is_read`, stderr falls behind but does not stall, however long the loop takes. */
static void log_writes(uint32_t count, bool is_admitted, bool is_read)
{
    char text[1024] = "event=write";
    memset(text + strlen(text), 'x', 1000);
    for (uint32_t i = 1; i <= count; i++) {
        log_audit(&(struct audit_line){LOG_SHARE_WRITES, i, is_admitted, text});
        if (i % 256 == 0 && is_read) {
            assert_true(read_more());
        }
    }
}

static void admitted_writes_lose_no_line_while_stderr_is_read(void **state)
{
    (void)state;
    log_set_level(LOG_LEVEL_ERROR);
    log_writes(WRITES_MAX, true, true);
    log_audit(&(struct audit_line){LOG_SHARE_ADMINISTRATION, WRITES_MAX,
                                   .text = "event=token_rm"});
    assert_true(read_until("event=token_rm"));
    assert_true(log_audit_backlog().shares[LOG_SHARE_WRITES].bytes > LOG_BEHIND_BYTES);
    read_audit_lines();
    assert_int_equal(count_of("event=write"), WRITES_MAX);
    log_set_level(LOG_LEVEL_INFO);
}

static void a_stalled_stderr_loses_writes_but_not_administration(void **state)
{
    (void)state;
    uint64_t lost_before = log_audit_backlog().lost_count;
    log_writes(2 * PIPE_BYTES / 1024, true, false);
    while (!log_audit_backlog().is_stalled) {
        (void)poll(NULL, 0, 10);
    }
    log_writes(WRITES_MAX, true, false);
    log_audit(&(struct audit_line){LOG_SHARE_ADMINISTRATION, WRITES_MAX,
                                   .text = "event=token_rm"});
    const struct audit_backlog backlog = log_audit_backlog();
    uint64_t lost = backlog.lost_count - lost_before;
    assert_int_equal(backlog.first_slot, 1);
    assert_true(lost > 0);
    assert_true(backlog.shares[LOG_SHARE_WRITES].bytes <
                LOG_AUDIT_BYTES + 2 * LOG_LINE_BYTES);
    assert_in_range(log_count_unwritten(100), 100, 110);
    read_audit_lines();
    assert_int_equal(count_dropped(), lost);
    assert_int_equal(count_of("event=write") + lost, WRITES_MAX + 2 * PIPE_BYTES / 1024);
    assert_int_equal(count_of("event=token_rm"), 1);
}

static void log_numbers(int first, int end)
{
    for (int i = first; i < end; i++) {
        log_line(LOG_LEVEL_INFO, "event=many number=%d.", i);
    }
}

static void nobody_waits_for_a_reader_that_stands_still(void **state)
{
    (void)state;
    assert_int_equal(log_start_writer(), 0);
    log_numbers(0, LINES / 2);
    uint64_t started_ms = clock_now_ms();
    log_flush();
    uint64_t took_ms = clock_now_ms() - started_ms;
    assert_true(took_ms >= LOG_FLUSH_MS && took_ms < 10 * LOG_FLUSH_MS);

    // The writer is blocked by now, so these fill the queue and it stays full for the errors.
    log_numbers(LINES / 2, LINES);
    log_line(LOG_LEVEL_ERROR, "event=disk_failed");
    log_message("a fatal sentence");

    // It reads again: the oldest lines are there, the errors, and how many are not. Lines may
    // have been dropped before the writer took its first ones: then there are two notes.
    assert_true(read_until("event=disk_failed\na fatal sentence\n"));
    while (count_dropped() + count_of("event=many") < LINES) {
        assert_true(read_more());
    }
    assert_int_equal(count_dropped() + count_of("event=many"), LINES);
    assert_true(count_dropped() > 0);
    assert_non_null(strstr(reader.said, "event=many number=0.\n"));
    uint32_t notes = count_of("event=log_lines_dropped");

    log_line(LOG_LEVEL_INFO, "event=again");
    assert_true(read_until("event=again\n"));
    assert_int_equal(count_of("event=log_lines_dropped"), notes);
    log_flush();
}

/* The child has no writer of its own: its flush ends by the clock. */
static void a_failed_check_ends_a_process_whose_stderr_nobody_reads(void **state)
{
    (void)state;
    log_flush(); // or the child could inherit a lock that the writer holds
    pid_t child = fork();
    if (child == 0) {
        (void)alarm(20);
        log_numbers(0, LINES);
        CHECK(LINES == 0);
    }
    int status = 0;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGABRT);
}

int main(void)
{
    (void)alarm(60); // whoever waits for a reader waits for ever
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_a_writer_a_line_is_there_at_once,
                                        catch_stderr, release_stderr),
        cmocka_unit_test_setup_teardown(a_line_that_is_too_long_is_cut, catch_stderr,
                                        release_stderr),
        cmocka_unit_test_setup_teardown(only_the_journal_gets_the_priority_of_each_line,
                                        catch_stderr, release_stderr),
        cmocka_unit_test_setup_teardown(the_secret_of_a_token_is_masked, catch_stderr,
                                        release_stderr),
        cmocka_unit_test_setup_teardown(nobody_waits_for_a_reader_that_stands_still,
                                        catch_stderr, release_stderr),
        cmocka_unit_test_setup_teardown(admitted_writes_lose_no_line_while_stderr_is_read,
                                        catch_stderr, release_stderr),
        cmocka_unit_test_setup_teardown(
            a_stalled_stderr_loses_writes_but_not_administration, catch_stderr,
            release_stderr),
        cmocka_unit_test_setup_teardown(
            a_failed_check_ends_a_process_whose_stderr_nobody_reads, catch_stderr,
            release_stderr),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
