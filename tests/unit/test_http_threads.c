// Too few threads for the HTTP server: pthread_create() is ours, and fails when it is to.
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): RTLD_NEXT
#include "net/http/http.h"

#include "front/rest/rest.h"
#include "unit/support/few_threads.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zmq.h>

#include <cmocka.h>

enum { WORKERS = 3, ENOUGH = 1000 };

// civetweb forgets its list of listeners where it gets no thread at all.
const char *__lsan_default_suppressions(void); // NOLINT(bugprone-reserved-identifier)

const char *__lsan_default_suppressions(void) // NOLINT(bugprone-reserved-identifier)
{
    return "leak:mg_start2";
}

static void *context;
static struct settings settings;
static uint32_t port; // 0: any

static struct http *
start_with(struct rest *rest, int threads, int *out_code, struct error *error)
{
    settings.node_count = 1;
    settings.http_threads = 4096;
    settings.http_worker_count = 3;
    (void)snprintf(settings.nodes[0].http, sizeof(settings.nodes[0].http), "127.0.0.1:%u",
                   port);
    atomic_store(&threads_left, threads + 2); // for the listener and streams
    *out_code = 0;
    *error = (struct error){0};
    return http_start(&settings,
                      &(struct http_fronts){.handler = &rest_handler, .context = rest},
                      out_code, error);
}

static void with_all_threads_it_starts(void **state)
{
    struct rest *rest = *state;
    struct error error;
    int code = 0;
    struct http *http = start_with(rest, WORKERS + 1, &code, &error);
    assert_non_null(http);
    assert_int_equal(atomic_load(&threads_left), 0);
    port = http_port(http); // the next one is not to find it busy
    http_stop(&http);
}

static void with_fewer_it_says_which_limit_to_raise(void **state)
{
    struct rest *rest = *state;
    // None; one worker, and the threads after the workers; all workers, but no further thread.
    static const int few[] = {0, 1, WORKERS};
    for (size_t i = 0; i < sizeof(few) / sizeof(few[0]); i++) {
        struct error error;
        int code = 0;
        atomic_store(&is_shortage_brief, few[i] == 1);
        assert_null(start_with(rest, few[i], &code, &error));
        assert_int_equal(code, HTTP_EXIT_OS_ERROR);
        assert_non_null(strstr(error.text, "its HTTP threads"));
        assert_non_null(strstr(error.text, "TasksMax="));
    }
}

static int open_context(void **state)
{
    static const struct progress progress = {.is_over = true};
    atomic_store(&threads_left, ENOUGH);
    context = zmq_ctx_new();
    *state = rest_new(context, &settings, "v", &progress);
    return *state == NULL ? -1 : 0;
}

static int close_context(void **state)
{
    struct rest *rest = *state;
    rest_destroy(&rest);
    return zmq_ctx_term(context);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(with_all_threads_it_starts),
        cmocka_unit_test(with_fewer_it_says_which_limit_to_raise),
    };
    return cmocka_run_group_tests(tests, open_context, close_context);
}
