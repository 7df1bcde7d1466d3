/*
 * civetweb_threads.c - a civetweb worker runs only while it has a connection, which its master
 * thread must accept. So the master polls an eventfd that counts the missing connections, in place
 * of a listening socket, and accepts one without a socket for each (seam.h).
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): dup3
#include "net/http/civetweb_threads.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/fatal_signals.h"
#include "base/log.h"
#include "base/spare.h"
#include "net/http/feed.h"
#include "net/http/probe.h"
#include "net/overrides/seam.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

enum {
    OPTION_BYTES = 32,
    // civetweb_threads_start() waits this many pauses for each thread. It counts pauses rather than
    // time, because the clock keeps running while the process is stopped (SIGSTOP).
    START_PAUSES = 2000,
    TEST_PAUSES = 10000, // likewise, for the workers to parse their probes
    CONNECTIONS =
        4, // for each worker, so that it need not wait for the master when one closes
    MASTER_THREAD = 0, // civetweb's thread types
    WORKER_THREAD = 1,
};

struct civetweb_threads {
    struct http *http;
    struct mg_context *civetweb;
    int civetweb_socket;       // bound, but not listening
    int unconnected;           // eventfd
    atomic_uint started_count; // workers and the master
    atomic_bool has_master;
    atomic_bool is_ending;
    atomic_uint feed_count;
    struct feed feeds[];
};

static thread_local bool is_master;
static thread_local bool is_worker;

static void pause_briefly(void)
{
    const struct timespec pause = {.tv_nsec = 1000000L};
    (void)nanosleep(&pause, nullptr);
}

/* ---- civetweb's callbacks ---------------------------------------------------------- */

static bool admit(void *context)
{
    struct civetweb_threads *threads = context;
    eventfd_t one = 0;
    if (atomic_load(&threads->is_ending)) {
        pause_briefly(); // the eventfd stays readable until the master sees mg_stop()
        return false;
    }
    return eventfd_read(threads->unconnected, &one) == 0;
}

static void *begin_thread(const struct mg_context *context, int thread_type)
{
    struct civetweb_threads *threads = mg_get_user_data(context);
    struct feed *feed = nullptr;
    fatal_signals_prepare_thread();
    if (thread_type == WORKER_THREAD) {
        uint32_t index = atomic_fetch_add(&threads->feed_count, 1);
        CHECK(index < threads->http->worker_count);
        feed = &threads->feeds[index];
        is_worker = true;
        parse_allow_tabs();
        worker_begin(feed->worker);
        seam_replace_recv(feed_read, feed);
    } else if (thread_type == MASTER_THREAD) {
        CHECK(threads->civetweb_socket < 0 ||
              dup3(threads->unconnected, threads->civetweb_socket, O_CLOEXEC) >= 0);
        seam_replace_accept(admit, threads);
        is_master = true;
        atomic_store(&threads->has_master, true);
    } else {
        return nullptr;
    }
    (void)atomic_fetch_add(&threads->started_count, 1);
    return feed;
}

static void end_thread(const struct mg_context *context, int thread_type, void *feed)
{
    (void)context;
    (void)thread_type;
    // A civetweb that has inserted a callback calls this in place of begin_thread().
    if (is_worker) {
        seam_replace_recv(nullptr, nullptr);
        worker_end(((struct feed *)feed)->worker);
    }
}

static struct feed *feed_of(const struct mg_connection *conn)
{
    struct feed *feed = mg_get_thread_pointer(conn);
    CHECK(feed != nullptr);
    return feed;
}

static void end_connection(const struct mg_connection *conn)
{
    const struct civetweb_threads *threads = mg_get_user_data(mg_get_context(conn));
    // NOLINTNEXTLINE(performance-no-int-to-ptr): civetweb only declares it const
    feed_end_connection(feed_of(conn), (struct mg_connection *)(uintptr_t)conn);
    if (!feed_of(conn)->is_dismissed) {
        CHECK(eventfd_write(threads->unconnected, 1) == 0);
    }
}

// Serving everything here keeps paths raw, and keeps civetweb from serving files or CORS replies.
static int begin_request(struct mg_connection *conn)
{
    feed_serve(feed_of(conn), conn);
    return 200; // any status tells civetweb that the reply has been sent
}

static int report_error(struct mg_connection *conn, int status, const char *message)
{
    (void)message; // meant for developers
    feed_serve_error(feed_of(conn), conn, status);
    return 0; // the reply has been sent
}

static int log_civetweb(const struct mg_connection *conn, const char *message)
{
    (void)conn;
    if (!is_master) { // which only complains that its connections have no socket
        log_line(LOG_LEVEL_DEBUG, "event=civetweb message=\"%s\"", message);
    }
    return 1;
}

/* ---- starting and stopping --------------------------------------------------------- */

static bool has_option(const char *name)
{
    const struct mg_option *option = mg_get_valid_options();
    while (option->name != nullptr && strcmp(option->name, name) != 0) {
        option++;
    }
    return option->name != nullptr;
}

static void start_civetweb(struct civetweb_threads *threads, uint32_t size)
{
    char count_text[OPTION_BYTES];
    char connections[OPTION_BYTES];
    char buffer_bytes[OPTION_BYTES];
    (void)snprintf(connections, sizeof(connections), "%u", CONNECTIONS * size);
    (void)snprintf(count_text, sizeof(count_text), "%u", size);
    (void)snprintf(buffer_bytes, sizeof(buffer_bytes), "%d", PARSE_BUFFER_BYTES);
    // clang-format off
    const char *options[] = {
        "listening_ports", "0.0.0.0:0",     // never listens
        "num_threads", count_text,
        "connection_queue", connections,
        "max_request_size", buffer_bytes,
        "enable_keep_alive", "yes",
        "decode_url", "no",                 // paths stay raw: %2F is data
        "enable_auth_domain_check", "no",   // allows absolute-form targets
        "access_control_allow_origin", "",  // no automatic CORS replies
        "access_control_allow_methods", "",
        "access_control_allow_headers", "",
        // After 1.16, civetweb would start its workers only on demand.
        has_option("prespawn_threads") ? "prespawn_threads" : nullptr, count_text,
        nullptr,
    };
    // clang-format on
    // A later civetweb may have further callbacks, and must find them NULL.
    const struct mg_callbacks callbacks[2] = {{
        .begin_request = begin_request,
        .http_error = report_error,
        .log_message = log_civetweb,
        .connection_close = end_connection,
        .init_thread = begin_thread,
        .exit_thread = end_thread,
    }};
    seam_catch_listen(&threads->civetweb_socket);
    threads->civetweb = mg_start(callbacks, threads, options);
    seam_catch_listen(nullptr);
}

// civetweb silently runs with fewer workers than configured, and even without its master thread.
static bool has_all_threads(const struct civetweb_threads *threads, uint32_t wanted)
{
    uint32_t started = atomic_load(&threads->started_count);
    for (uint32_t pauses = 0; started < wanted && pauses < START_PAUSES; pauses++) {
        pause_briefly();
        uint32_t now_started = atomic_load(&threads->started_count);
        pauses = now_started > started ? 0 : pauses;
        started = now_started;
    }
    return started >= wanted;
}

static void destroy(struct civetweb_threads *threads)
{
    (void)close(threads->unconnected);
    free(threads);
}

static bool report_flaw(const char *flaw, const char *detail, struct error *out_error)
{
    return error_set(
        out_error,
        "cannot serve HTTP: the loaded civetweb %s %s%s. Install the civetweb that "
        "this node ran with before (1.15 and 1.16 work), or a later consens, and check "
        "that neither LD_LIBRARY_PATH nor LD_PRELOAD selects another library",
        mg_version(), flaw, detail);
}

// Of the workers that have not passed, the one that got furthest. It may have used up the
// connections that the others wait for.
static const struct feed *find_worst(const struct civetweb_threads *threads,
                                     int *out_test)
{
    const struct feed *worst = &threads->feeds[0];
    *out_test = FEED_PASSED;
    for (uint32_t i = 0; i < threads->http->worker_count; i++) {
        int test = atomic_load(&threads->feeds[i].test);
        if (test != FEED_PASSED && (*out_test == FEED_PASSED || test > *out_test)) {
            worst = &threads->feeds[i];
            *out_test = test;
        }
    }
    return worst;
}

static bool await_tests(const struct civetweb_threads *threads, struct error *out_error)
{
    int test = FEED_UNTESTED;
    const struct feed *feed = find_worst(threads, &test);
    for (uint32_t pauses = 0; test < FEED_PASSED && pauses < TEST_PAUSES; pauses++) {
        pause_briefly();
        feed = find_worst(threads, &test);
    }
    switch (test) {
    case FEED_PASSED:
        return true;
    case FEED_UNTESTED:
        return report_flaw("does not call this program's ", "accept() or recv()",
                           out_error);
    case FEED_BYPASSED:
        return report_flaw("does not call this program's ", "recv()", out_error);
    case FEED_TESTING:
        return report_flaw("stalls in the self-test", "", out_error);
    default:
        return report_flaw("fails the self-test with ", probe_name(feed->probe_index),
                           out_error);
    }
}

bool civetweb_threads_start(struct http *http, struct error *out_error)
{
    uint32_t size = http->worker_count;
    struct civetweb_threads *threads =
        alloc_zeroed(1, sizeof *threads + size * sizeof(struct feed));
    threads->http = http;
    threads->civetweb_socket = -1;
    threads->unconnected =
        eventfd(CONNECTIONS * size, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE);
    for (uint32_t i = 0; i < size; i++) {
        threads->feeds[i].worker = http->workers[i];
    }
    if (threads->unconnected >= 0) {
        start_civetweb(threads, size);
    }
    bool has_started = threads->civetweb != nullptr;
    // civetweb checks its options and listens before it starts a thread.
    bool lacks_listen = threads->unconnected >= 0 && threads->civetweb_socket < 0;
    http->threads = has_started ? threads : nullptr;
    if (!has_started) {
        destroy(threads);
    }
    if (!has_started && lacks_listen) {
        return report_flaw("refuses this program's ", "options", out_error);
    }
    if (!has_started || !has_all_threads(threads, size + 1)) {
        if (has_started && threads->started_count == 0) { // it has at least one worker
            return report_flaw("does not call this program's ", "callbacks", out_error);
        }
        thread_error_format("its HTTP threads", EAGAIN, out_error->text,
                            sizeof out_error->text);
        return false;
    }
    if (lacks_listen) {
        return report_flaw("does not call this program's ", "listen()", out_error);
    }
    return await_tests(threads, out_error);
}

bool civetweb_threads_stop(struct civetweb_threads **threads)
{
    struct civetweb_threads *stopping = *threads;
    if (!atomic_load(&stopping->has_master)) {
        return false;
    }
    // mg_stop() does not wake the master, and would take 2 s.
    atomic_store(&stopping->is_ending, true);
    CHECK(eventfd_write(stopping->unconnected, UINT32_MAX) == 0);
    mg_stop(stopping->civetweb);
    destroy(stopping);
    *threads = nullptr;
    return true;
}
