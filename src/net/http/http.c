// http.c - starts and stops the server's threads.
#include "net/http/http.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/limits/memory.h"
#include "base/spare.h"
#include "config/transport.h"
#include "net/http/civetweb_threads.h"
#include "net/http/listen.h"
#include "net/http/streams.h"
#include "net/http/tls_flags.h"
#include "net/http/worker.h"

#include <errno.h>
#include <stdlib.h>
#include <time.h>

enum {
    PAUSE_MS = 5,
    STOP_MS = 1000, // for running requests to reply
};

static const struct listener_limits LIMITS = {
    .connections = LIMIT_OPEN_FILES,
    .address_share = LIMIT_HTTP_STRANGERS,
    .grace_ms = 250, // a new or busy client sends its request sooner
    .handshakes = LIMIT_HTTP_HANDSHAKES,
    .stalled_ms = 250,
    .handshake_ms = 10 * 1000,
    .idle_ms = LIMIT_HTTP_IDLE_MS,
    .first_head_ms = 5 * 1000,
    .later_head_ms = 15 * 1000,
    .closing_ms = 1000,
    .partial_bytes = LIMIT_HTTP_PARTIAL_BYTES,
};

static bool open_ports(const struct settings *settings,
                       struct ports *out,
                       int *out_exit_code,
                       struct error *out_error)
{
    *out_exit_code = HTTP_EXIT_UNAVAILABLE;
    return ports_open(settings, out, out_error);
}

// *out stays NULL if no port takes TLS.
static bool open_certificates(const struct settings *settings,
                              struct certificates **out,
                              int *out_exit_code,
                              struct error *out_error)
{
    *out_exit_code = HTTP_EXIT_CONFIGURATION;
    if (!tls_flags_check(&settings->as_etcd.tls, out_error)) {
        return false;
    }
    if (!transport_has_tls(settings)) {
        return true;
    }
    *out = certificates_open(settings, clock_wall_s(), out_error);
    return *out != nullptr;
}

static void give_connection(void *context, struct connection *connection)
{
    struct http *http = context;
    uint32_t index = atomic_fetch_add(&http->next_worker, 1) % http->worker_count;
    worker_give(http->workers[index], connection);
}

static bool make_workers(struct http *http)
{
    for (uint32_t i = 0; i < http->worker_count; i++) {
        http->workers[i] = worker_new(http);
        if (http->workers[i] == nullptr) {
            return false;
        }
    }
    return true;
}

// Takes the sockets.
static bool
start_threads(struct http *http, const struct ports *ports, struct error *out_error)
{
    const struct listener_workers workers = {.take = give_connection,
                                             .context = http,
                                             .take_h2 = http->fronts.take_h2,
                                             .h2_context = http->fronts.h2_context};
    struct listener_limits limits = LIMITS;
    limits.handshake_threads = http->settings->thread_count;
    limits.handshakes = (uint32_t)memory_scale(limits.handshakes);
    limits.partial_bytes = memory_scale(limits.partial_bytes);
    if (make_workers(http)) {
        http->listener = listener_start(ports, &limits, http->certificates, &workers);
    } else {
        ports_close(ports);
    }
    http->streams = http->listener == nullptr ? nullptr : streams_start(http->listener);
    if (http->streams == nullptr) {
        thread_error_format("its HTTP threads", EAGAIN, out_error->text,
                            sizeof out_error->text);
        return false;
    }
    return civetweb_threads_start(http, out_error);
}

static void alert_workers(const struct http *http)
{
    for (uint32_t i = 0; i < http->worker_count && http->workers[i] != nullptr; i++) {
        worker_alert(http->workers[i]);
    }
}

static void destroy(struct http *http)
{
    atomic_store(&http->is_stopping, true);
    if (http->listener != nullptr) {
        listener_stop(http->listener);
    }
    atomic_store(&http->is_ending, true);
    alert_workers(http);
    bool has_no_threads =
        http->threads == nullptr || civetweb_threads_stop(&http->threads);
    streams_stop(&http->streams);
    if (!has_no_threads) {
        return;
    }
    for (uint32_t i = 0; i < http->worker_count; i++) {
        worker_destroy(&http->workers[i]);
    }
    if (http->listener != nullptr) {
        listener_destroy(&http->listener);
    }
    (void)mg_exit_library();
    certificates_close(&http->certificates);
    free(http);
}

bool http_try_certificates(const struct settings *settings,
                           int *out_exit_code,
                           struct error *out_error)
{
    struct certificates *certificates = nullptr;
    bool is_usable = open_certificates(settings, &certificates, out_exit_code, out_error);
    certificates_close(&certificates);
    return is_usable;
}

bool http_try_port(const struct settings *settings,
                   int *out_exit_code,
                   struct error *out_error)
{
    if (!http_try_certificates(settings, out_exit_code, out_error)) {
        return false;
    }
    struct ports ports;
    if (!open_ports(settings, &ports, out_exit_code, out_error)) {
        return false;
    }
    ports_close(&ports);
    return true;
}

struct http *http_start(const struct settings *settings,
                        const struct http_fronts *fronts,
                        int *out_exit_code,
                        struct error *out_error)
{
    struct certificates *certificates = nullptr;
    if (!open_certificates(settings, &certificates, out_exit_code, out_error)) {
        return nullptr;
    }
    struct ports ports;
    if (!open_ports(settings, &ports, out_exit_code, out_error)) {
        certificates_close(&certificates);
        return nullptr;
    }
    struct http *http = alloc_bytes(sizeof(*http));
    *http =
        (struct http){.settings = settings,
                      .fronts = *fronts,
                      .certificates = certificates,
                      .body_deadline_ms = BODY_DEADLINE_MS,
                      .worker_count = (uint32_t)larger(settings->http_worker_count, 1),
                      .port = listen_port(ports.items[0].socket)};
    (void)mg_init_library(0);
    if (!start_threads(http, &ports, out_error)) {
        *out_exit_code = HTTP_EXIT_OS_ERROR;
        destroy(http);
        return nullptr;
    }
    return http;
}

void http_refresh(struct http *http, struct cert_expiry_report out[CERT_EXPIRY_SUBJECTS])
{
    if (http->certificates != nullptr) {
        certificates_refresh(http->certificates, clock_wall_s(), out);
    }
}

uint32_t http_count_strangers(const struct http *http)
{
    return listener_count_strangers(http->listener);
}

static bool is_serving(const struct http *http)
{
    bool is_busy = false;
    for (uint32_t i = 0; i < http->worker_count; i++) {
        is_busy = is_busy || worker_is_busy(http->workers[i]);
    }
    return is_busy;
}

void http_stop(struct http **http)
{
    const struct timespec pause = {.tv_nsec = PAUSE_MS * 1000000L};
    struct http *stopping = *http;
    *http = nullptr;
    if (stopping == nullptr) {
        return;
    }
    atomic_store(&stopping->is_stopping, true);
    alert_workers(stopping);
    uint64_t started_ms = clock_now_ms();
    while (is_serving(stopping) && clock_now_ms() - started_ms < STOP_MS) {
        (void)nanosleep(&pause, nullptr);
    }
    destroy(stopping);
}

uint32_t http_port(const struct http *http)
{
    return http->port;
}

void http_set_body_deadline(struct http *http, uint64_t deadline_ms)
{
    CHECK(deadline_ms > 0);
    atomic_store(&http->body_deadline_ms, deadline_ms);
}
