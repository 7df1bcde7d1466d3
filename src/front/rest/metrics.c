// metrics.c - GET /-/metrics: the engine's metrics, followed by those of HTTP, process and disk.
#include "base/descriptors.h"
#include "base/memory.h"
#include "front/rest/endpoints.h"
#include "front/rest/rest_session.h"
#include "front/rest/survey.h"
#include "wire/exposition.h"

#include <dirent.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

static void write_version(struct cs_buffer *out, const struct rest *shared)
{
    const struct metric_label version[] = {{"version", shared->version}, {0}};
    struct metric info =
        metric_of(out, "gauge", "consens_build_info", "1, with the release as a label.");
    metric_add(&info, version, 1);
}

static void write_refusals(struct cs_buffer *out, struct rest *shared)
{
    struct metric refusals =
        metric_of(out, "counter", "consens_http_refusals_total",
                  "HTTP requests refused without a response from the engine, by code.");
    for (uint32_t status = 0; status < CS_STATUS_COUNT; status++) {
        const struct metric_label code[] = {{"code", status_word((enum cs_status)status)},
                                            {0}};
        uint64_t count = atomic_load(&shared->refusals[status]);
        if (count > 0) {
            metric_add(&refusals, code, count);
        }
    }
}

// The process_* names are those of Prometheus's client libraries.
static void write_memory(struct cs_buffer *out)
{
    unsigned long long virtual_pages = 0;
    unsigned long long resident_pages = 0;
    uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
    FILE *file = fopen("/proc/self/statm", "re");
    if (file == NULL) {
        return;
    }
    // NOLINTNEXTLINE(cert-err34-c): the kernel's numbers fit
    if (fscanf(file, "%llu %llu", &virtual_pages, &resident_pages) == 2) {
        metric_write_gauge(out, "process_virtual_memory_bytes",
                           "Virtual memory size in bytes.", virtual_pages * page_bytes);
        metric_write_gauge(out, "process_resident_memory_bytes",
                           "Resident memory size in bytes.", resident_pages * page_bytes);
    }
    (void)fclose(file);
}

static const struct dirent *next_item(DIR *directory)
{
    // No other thread uses this stream, so readdir() is safe.
    // cppcheck-suppress readdirCalled
    return readdir(directory); // NOLINT(concurrency-mt-unsafe)
}

static void write_files(struct cs_buffer *out)
{
    struct rlimit limit = {0};
    DIR *directory = opendir("/proc/self/fd");
    if (directory != NULL) {
        uint64_t count = 0;
        for (const struct dirent *item = next_item(directory); item != NULL;
             item = next_item(directory)) {
            count += item->d_name[0] != '.';
        }
        (void)closedir(directory);
        metric_write_gauge(out, "process_open_fds", "Number of open file descriptors.",
                           count - 1); // excluding this directory
    }
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        metric_write_gauge(out, "process_max_fds",
                           "Maximum number of open file descriptors.", limit.rlim_cur);
    }
}

static void write_clients(struct cs_buffer *out)
{
    metric_write_gauge(out, "consens_watches_max",
                       "Watches for which the node has memory.", memory_watches_max());
    metric_write_gauge(out, "consens_zmq_connections", "Connections of ZeroMQ clients.",
                       descriptors_used(DESCRIPTORS_ZMQ));
    metric_write_gauge(out, "consens_client_files", "Open files that clients use.",
                       descriptors_used_by_all());
    metric_write_gauge(out, "consens_client_files_max",
                       "Open files that the node has for clients.", descriptors_pool());
}

static uint64_t us_of(struct timeval time)
{
    return (uint64_t)time.tv_sec * 1000000u + (uint64_t)time.tv_usec;
}

static void write_times(struct cs_buffer *out, const struct rest *shared)
{
    struct rusage usage = {0};
    struct metric cpu = metric_of(out, "counter", "process_cpu_seconds_total",
                                  "Total user and system CPU time spent in seconds.");
    if (getrusage(RUSAGE_SELF, &usage) == 0) {
        metric_add_us(&cpu, NULL, us_of(usage.ru_utime) + us_of(usage.ru_stime));
    }
    metric_write_gauge(out, "process_start_time_seconds",
                       "Start time of the process since unix epoch in seconds.",
                       (uint64_t)shared->started_s);
}

// Omits metrics that the system or a starting engine cannot provide.
static bool write_all(struct exchange *exchange)
{
    struct rest *shared = exchange->shared;
    struct cs_buffer *out = &exchange->body;
    struct response response;
    out->bytes = 0;
    if (!serve_check_start(exchange)) {
        metric_write_gauge(out, "consens_ready", "0 while this node reads its log.", 0);
    } else if (serve_query_node(exchange, OP_METRICS, &response)) {
        buffer_append(out, response.result.value.data, response.result.value.bytes);
    } else {
        return false;
    }
    write_version(out, shared);
    write_refusals(out, shared);
    metric_write_gauge(out, "consens_http_streams", "Watches over HTTP.",
                       atomic_load(&shared->watch_count));
    metric_write_gauge(out, "consens_grpc_connections", "Connections of gRPC clients.",
                       atomic_load(&shared->progress->grpc_connections));
    metric_write_gauge(out, "consens_grpc_streams", "gRPC calls and streams in progress.",
                       atomic_load(&shared->progress->grpc_streams));
    write_clients(out);
    write_memory(out);
    write_files(out);
    write_times(out, shared);
    return true;
}

bool metrics_serve(struct exchange *exchange)
{
    struct rest_session *session = exchange->session;
    if (exchange->survey == NULL) {
        if (!write_all(exchange)) {
            return false;
        }
        exchange->survey = survey_start(exchange->shared->settings->data_directory,
                                        session->poll, session->event_data);
    }
    if (exchange->survey != NULL && !survey_take(exchange->survey, &exchange->body)) {
        session->surveying = exchange;
        exchange->is_waiting = true;
        return false;
    }
    serve_put_body(exchange, CONTENT_METRICS, view_of_buffer(&exchange->body));
    return true;
}
