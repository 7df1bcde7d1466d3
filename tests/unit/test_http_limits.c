// The page /-/limits against base/limits.h: each limit is shown, or listed here with the reason.
#include "front/rest/endpoints.h"

#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define LIMITS_HEADER "src/base/limits.h" // tests run at the top of the repository

enum { LINE_BYTES = 256, NAME_BYTES = 64 };

static const char *const inner[] = {
    // Between nodes, and in the log.
    "command_bytes",
    "entry_bytes",
    "batch_bytes",
    "batch_commands",
    "message_entries",
    "message_bytes",
    "frame_bytes",
    "deletions_bytes",
    "window_entries",
    "window_bytes",
    "ring_entries",
    "ring_bytes",
    "segment_bytes_min",
    "peer_queue_messages",
    "step_trace_bytes",
    // They follow from limits on the page, or only make clients wait.
    "threads",
    "unread_times_max",
    "guarded_cases",
    "open_files",
    "own_files",
    "watch_bytes",
    "grpc_calls",
    "grpc_stream_bytes",
    "grpc_shares",
    "client_frame_bytes",
    "client_inbox_messages",
    "client_inbox_bytes",
    "value_default_bytes",
    "short_key_bytes",
    // Only in old logs.
    "results_old_bytes",
};

static bool is_inner(const char *name)
{
    bool is_listed = false;
    for (size_t i = 0; i < sizeof inner / sizeof *inner; i++) {
        is_listed = is_listed || strcmp(name, inner[i]) == 0;
    }
    return is_listed;
}

/* The name of the limit that this line defines, in small letters. False: it defines none. */
static bool read_name(const char *line, char out_name[NAME_BYTES])
{
    char constant[NAME_BYTES];
    char equals = 0;
    if (sscanf(line, " LIMIT_%63[A-Z0-9_] %c", constant, &equals) != 2 || equals != '=') {
        return false;
    }
    size_t i = 0;
    for (; constant[i] != '\0'; i++) {
        out_name[i] = (char)tolower((unsigned char)constant[i]);
    }
    out_name[i] = '\0';
    return true;
}

static void every_limit_that_a_user_can_meet_is_on_the_page(void **state)
{
    (void)state;
    static struct settings settings = {.limit_key_bytes = 1024,
                                       .limit_value_bytes = 65536,
                                       .limit_memory_bytes = 12345678,
                                       .http_threads = 77};
    struct rest rest = {.settings = &settings};
    struct exchange exchange = {.shared = &rest};
    char line[LINE_BYTES];
    char name[NAME_BYTES];
    char quoted[NAME_BYTES + 4];
    uint32_t count = 0;
    assert_true(admin_serve_limits(&exchange));
    struct cs_buffer page = exchange.body;
    buffer_append(&page, "", 1);
    const char *text = (const char *)page.data;
    assert_non_null(strstr(text, "{\"key_bytes\":1024,\"value_bytes\":65536,"
                                 "\"memory_bytes\":12345678,"));
    assert_non_null(strstr(text, ",\"http_threads\":77,"));
    FILE *header = fopen(LIMITS_HEADER, "r");
    assert_non_null(header);
    while (fgets(line, sizeof line, header) != NULL) {
        if (!read_name(line, name)) {
            continue;
        }
        count++;
        (void)snprintf(quoted, sizeof quoted, "\"%s\":", name);
        if ((strstr(text, quoted) != NULL) == is_inner(name)) {
            fail_msg("%s must stand either in front/rest/admin.c or in this test", name);
        }
    }
    (void)fclose(header);
    assert_true(count > 20);
    buffer_fini(&page);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_limit_that_a_user_can_meet_is_on_the_page),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
