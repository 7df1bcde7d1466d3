/*
 * group.c - a civetweb worker runs only while it has a connection, which its master thread must
 * accept. So the master polls an eventfd that counts the workers without one, in place of a
 * listening socket, and accepts a connection without a socket for each (seam.h).
 */
#define _GNU_SOURCE 1 // NOLINT(bugprone-reserved-identifier): dup3
#include "net/group.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/log.h"
#include "overrides/seam.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

enum {
    OPTION_BYTES = 32,
    // group_start() waits this many pauses for each thread. It counts pauses rather than time,
    // because the clock keeps running while the process is stopped (SIGSTOP).
    START_PAUSES = 2000,
    MASTER_THREAD = 0, // civetweb's thread types
    WORKER_THREAD = 1,
};

struct group {
    struct http *http;
    struct idle_list *idle_list;
    struct mg_context *civetweb;
    int civetweb_socket;       // bound, but not listening
    int unconnected;           // eventfd
    atomic_uint started_count; // workers and the master
    atomic_bool has_master;
    atomic_bool is_ending;
};

static _Thread_local bool is_master;

static void pause_briefly(void)
{
    const struct timespec pause = {.tv_nsec = 1000000L};
    (void)nanosleep(&pause, NULL);
}

/* ---- civetweb's callbacks ---------------------------------------------------------- */

static bool admit(void *context)
{
    struct group *group = context;
    eventfd_t one = 0;
    if (atomic_load(&group->is_ending)) {
        pause_briefly(); // the eventfd stays readable until the master sees mg_stop()
        return false;
    }
    return eventfd_read(group->unconnected, &one) == 0;
}

static void *begin_thread(const struct mg_context *context, int thread_type)
{
    struct group *group = mg_get_user_data(context);
    struct http_worker *worker = NULL;
    if (thread_type == WORKER_THREAD) {
        worker = worker_new(group->http, group->idle_list);
        seam_replace_recv(feed_read, &worker->feed);
    } else if (thread_type == MASTER_THREAD) {
        CHECK(dup3(group->unconnected, group->civetweb_socket, O_CLOEXEC) >= 0);
        seam_replace_accept(admit, group);
        is_master = true;
        atomic_store(&group->has_master, true);
    } else {
        return NULL;
    }
    (void)atomic_fetch_add(&group->started_count, 1);
    return worker;
}

static void end_thread(const struct mg_context *context, int thread_type, void *worker)
{
    (void)context;
    if (thread_type == WORKER_THREAD) {
        seam_replace_recv(NULL, NULL);
        worker_destroy(worker);
    }
}

static struct http_worker *worker_of(const struct mg_connection *conn)
{
    struct http_worker *worker = mg_get_thread_pointer(conn);
    CHECK(worker != NULL);
    return worker;
}

static void end_connection(const struct mg_connection *conn)
{
    const struct group *group = mg_get_user_data(mg_get_context(conn));
    // NOLINTNEXTLINE(performance-no-int-to-ptr): a body can still be read
    worker_end_connection(worker_of(conn), (struct mg_connection *)(uintptr_t)conn);
    if (!worker_of(conn)->feed.is_dismissed) {
        CHECK(eventfd_write(group->unconnected, 1) == 0);
    }
}

// Serving everything here keeps paths raw, and keeps civetweb from serving files or CORS replies.
static int begin_request(struct mg_connection *conn)
{
    worker_serve(worker_of(conn), conn);
    return 200; // any status tells civetweb that the reply has been sent
}

static int report_error(struct mg_connection *conn, int status, const char *message)
{
    (void)message; // meant for developers
    worker_serve_error(worker_of(conn), conn, status);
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

static void start_civetweb(struct group *group, uint32_t size)
{
    char threads[OPTION_BYTES];
    char buffer_bytes[OPTION_BYTES];
    (void)snprintf(threads, sizeof(threads), "%u", size);
    (void)snprintf(buffer_bytes, sizeof(buffer_bytes), "%d", PARSE_BUFFER_BYTES);
    // clang-format off
    const char *options[] = {
        "listening_ports", "0.0.0.0:0",     // never listens
        "num_threads", threads,
        "connection_queue", threads,
        "max_request_size", buffer_bytes,
        "enable_keep_alive", "yes",
        "decode_url", "no",                 // paths stay raw: %2F is data
        "enable_auth_domain_check", "no",   // allows absolute-form targets
        "access_control_allow_origin", "",  // no automatic CORS replies
        "access_control_allow_methods", "",
        "access_control_allow_headers", "",
        NULL,
    };
    // clang-format on
    const struct mg_callbacks callbacks = {
        .begin_request = begin_request,
        .http_error = report_error,
        .log_message = log_civetweb,
        .connection_close = end_connection,
        .init_thread = begin_thread,
        .exit_thread = end_thread,
    };
    seam_catch_listen(&group->civetweb_socket);
    group->civetweb = mg_start(&callbacks, group, options);
    seam_catch_listen(NULL);
}

// civetweb silently runs with fewer workers than configured, and even without its master thread.
static bool has_all_threads(const struct group *group, uint32_t wanted)
{
    uint32_t started = atomic_load(&group->started_count);
    for (uint32_t pauses = 0; started < wanted && pauses < START_PAUSES; pauses++) {
        pause_briefly();
        uint32_t now_started = atomic_load(&group->started_count);
        pauses = now_started > started ? 0 : pauses;
        started = now_started;
    }
    return started >= wanted;
}

static void destroy(struct group *group)
{
    (void)close(group->unconnected);
    free(group);
}

bool group_start(struct http *http,
                 struct idle_list *idle_list,
                 uint32_t size,
                 struct group **out_group)
{
    struct group *group = alloc_bytes(sizeof *group);
    *group = (struct group){
        .http = http,
        .idle_list = idle_list,
        .civetweb_socket = -1,
        .unconnected = eventfd(size, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE)};
    if (group->unconnected >= 0) {
        start_civetweb(group, size);
    }
    if (group->civetweb == NULL) {
        destroy(group);
        *out_group = NULL;
        return false;
    }
    *out_group = group;
    return has_all_threads(group, size + 1);
}

bool group_stop(struct group **group)
{
    struct group *stopping = *group;
    if (!atomic_load(&stopping->has_master)) {
        return false;
    }
    // mg_stop() does not wake the master, and would take 2 s.
    atomic_store(&stopping->is_ending, true);
    CHECK(eventfd_write(stopping->unconnected, UINT32_MAX) == 0);
    mg_stop(stopping->civetweb);
    destroy(stopping);
    *group = NULL;
    return true;
}
