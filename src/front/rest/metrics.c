// metrics.c - GET /-/metrics: the engine's metrics, followed by those of HTTP, process and disk.
#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "front/rest/disk_usage.h"
#include "front/rest/endpoints.h"
#include "front/rest/rest_session.h"
#include "protocol/wire/exposition.h"
#include "protocol/wire/process_metrics.h"

static void write_version(struct cs_buffer *out, const struct rest *shared)
{
    const struct metric_label version[] = {{"version", shared->version}, {}};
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
                                            {}};
        uint64_t count = atomic_load(&shared->refusals[status]);
        if (count > 0) {
            metric_add(&refusals, code, count);
        }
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

// Omits metrics that the system or a starting engine cannot provide.
static enum http_step write_all(struct exchange *exchange)
{
    struct rest *shared = exchange->shared;
    struct cs_buffer *out = &exchange->body;
    struct response response;
    out->bytes = 0;
    if (!serve_check_start(exchange)) {
        metric_write_gauge(out, "consens_ready", "0 while this node reads its log.", 0);
    } else {
        const enum http_step step = serve_query_node(exchange, OP_METRICS, &response);
        if (step != HTTP_STEP_DONE) {
            return step;
        }
        buffer_append(out, response.result.value.data, response.result.value.bytes);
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
    process_metrics_write(out, shared->started_s);
    return HTTP_STEP_DONE;
}

enum http_step metrics_serve(struct exchange *exchange)
{
    struct rest_session *session = exchange->session;
    if (exchange->disk_usage == nullptr) {
        const enum http_step step = write_all(exchange);
        if (step != HTTP_STEP_DONE) {
            return step;
        }
        exchange->disk_usage =
            disk_usage_start(exchange->shared->settings->data_directory, session->poll,
                             session->event_data);
    }
    if (exchange->disk_usage != nullptr &&
        !disk_usage_take(exchange->disk_usage, &exchange->body)) {
        session->surveying = exchange;
        return HTTP_STEP_LATER;
    }
    serve_put_body(exchange, CONTENT_METRICS, view_of_buffer(&exchange->body));
    return HTTP_STEP_DONE;
}
