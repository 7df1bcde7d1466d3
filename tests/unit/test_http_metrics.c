// What the HTTP threads add to /-/metrics, and the page as a whole.
#include "unit/support/http_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static struct rig rig;
static struct rig_response response;

static int start(void **state)
{
    (void)state;
    rig_start(&rig);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    rig_stop(&rig);
    response_fini(&response);
    return 0;
}

static void expect_line(const char *line)
{
    if (strstr(response_text(&response), line) == NULL) {
        fail_msg("missing: %s\n%s", line, response_text(&response));
    }
}

static void write_file(const char *directory, const char *name, size_t bytes)
{
    char path[128];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_int_equal(ftruncate(fileno(file), (off_t)bytes), 0);
    assert_int_equal(fclose(file), 0);
}

static void remove_file(const char *directory, const char *name)
{
    char path[128];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    assert_int_equal(unlink(path), 0);
}

static void the_engines_part_is_followed_by_that_of_the_process(void **state)
{
    (void)state;
    char directory[] = "/tmp/consens-metrics-XXXXXX";
    struct response reply = {.result.value = view_of_text("engine 1\n")};
    assert_non_null(mkdtemp(directory));
    write_file(directory, "log-0000000001", 4096);
    write_file(directory, "log-0000000002", 1000);
    write_file(directory, "ready-0000000003", 9999);
    (void)snprintf(rig.settings.data_directory, sizeof rig.settings.data_directory, "%s",
                   directory);
    rig_ask(&rig, "GET /-/none HTTP/1.1\r\nHost: x\r\n\r\n", &response);
    rig_set_reply(&rig, &reply);
    rig_ask(&rig, "GET /-/metrics HTTP/1.1\r\nHost: x\r\n\r\n", &response);
    assert_int_equal(response.status, 200);
    assert_string_equal(response_field(&response, "Content-Type"),
                        "text/plain; version=0.0.4; charset=utf-8");
    assert_int_equal(strncmp(response_text(&response), "engine 1\n# HELP ", 16), 0);
    expect_line("\nconsens_build_info{version=\"0.1-test\"} 1\n");
    expect_line("\nconsens_http_refusals_total{code=\"not_found\"} 1\n");
    expect_line("\nconsens_log_bytes 5096\n");
    expect_line("\nconsens_disk_free_bytes ");
    expect_line("\nprocess_resident_memory_bytes ");
    expect_line("\nprocess_open_fds ");
    expect_line("\nprocess_cpu_seconds_total ");
    expect_line("\nprocess_start_time_seconds ");
    int scrapers[4];
    for (size_t i = 0; i < 4; i++) {
        scrapers[i] = rig_connect(&rig);
    }
    for (size_t i = 0; i < 4; i++) {
        rig_send_text(scrapers[i], "GET /-/metrics HTTP/1.1\r\nHost: x\r\n\r\n");
    }
    for (size_t i = 0; i < 4; i++) {
        rig_receive(scrapers[i], &response, true);
        expect_line("\nconsens_log_bytes 5096\n");
        (void)close(scrapers[i]);
    }
    remove_file(directory, "log-0000000001");
    remove_file(directory, "log-0000000002");
    remove_file(directory, "ready-0000000003");
    assert_int_equal(rmdir(directory), 0);
}

// Its directory is gone by now: such lines are left out.
static void a_node_that_starts_tells_what_it_can(void **state)
{
    (void)state;
    atomic_store(&rig.progress.is_over, false);
    rig_ask(&rig, "GET /-/metrics HTTP/1.1\r\nHost: x\r\n\r\n", &response);
    assert_int_equal(response.status, 200);
    expect_line("\nconsens_ready 0\n");
    expect_line("\nprocess_resident_memory_bytes ");
    assert_null(strstr(response_text(&response), "consens_log_bytes"));
    rig_ask(&rig, "GET /-/limits HTTP/1.1\r\nHost: x\r\n\r\n", &response);
    assert_int_equal(response.status, 200);
    assert_string_equal(response_field(&response, "Content-Type"), "application/json");
    expect_line("{\"key_bytes\":1024,");
    atomic_store(&rig.progress.is_over, true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_engines_part_is_followed_by_that_of_the_process),
        cmocka_unit_test(a_node_that_starts_tells_what_it_can),
    };
    return cmocka_run_group_tests(tests, start, stop);
}
