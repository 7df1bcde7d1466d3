/*
 * metrics.c - the calls behind /metrics and the health checks. They are no methods of etcd's API,
 * and respond with plain bytes.
 */
#include "base/check.h"
#include "etcd/api/handlers.h"
#include "protocol/wire/cluster.h"
#include "protocol/wire/exposition.h"
#include "protocol/wire/process_metrics.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- metrics ---- */

static void write_info(struct cs_buffer *out,
                       const char *name,
                       const char *help,
                       struct metric_label label)
{
    const struct metric_label labels[] = {label, {}};
    struct metric info = metric_of(out, "gauge", name, help);
    metric_add(&info, labels, 1);
}

static void write_identity(uint64_t member_id, struct cs_buffer *out)
{
    char id[17];
    char minor[] = ETCD_CLUSTER_VERSION;
    (void)snprintf(id, sizeof id, "%" PRIx64, member_id);
    *strrchr(minor, '.') = '\0';
    write_info(out, "etcd_server_id", "1, with this member's ID.",
               (struct metric_label){"server_id", id});
    write_info(out, "etcd_server_version", "1, with the version that this node reports.",
               (struct metric_label){"server_version", ETCD_VERSION});
    write_info(out, "etcd_cluster_version", "1, with the version of the cluster.",
               (struct metric_label){"cluster_version", minor});
}

/* `of_engine` is empty while the node loads its data. */
static void send_metrics(struct etcd_call *call, struct cs_view of_engine)
{
    struct cs_buffer *out = call_extend(call);
    if (out != nullptr) {
        buffer_append(out, of_engine.data, of_engine.bytes);
        if (of_engine.bytes == 0) {
            metric_write_gauge(out, "etcd_server_has_leader",
                               "0 while this node loads its data.", 0);
        }
        write_identity(call->header.member_id, out);
        counters_write(call->etcd->counters, out);
        process_metrics_write(out, call->etcd->started_s);
    }
    call_end(call, FAILURE_NONE);
}

static void
take_metrics(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    if (call_check(call, response)) {
        send_metrics(call, response->result.value);
    }
}

static void receive_metrics(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    struct request request = {.command.op.number = OP_METRICS};
    if (!etcd_is_loading(call->etcd)) {
        (void)call_ask(call, &request, take_metrics, nullptr);
    } else if (call->is_trusted) {
        send_metrics(call, view_of(nullptr, 0));
    } else {
        call_end(call, OWN_FAILURE(UNAVAILABLE, "this node is loading its data, and "
                                                "cannot check a credential yet"));
    }
}

const struct etcd_method etcd_metrics_page = {
    .request = &pb__empty__descriptor,
    .serves_early = true,
    .handler = &(const struct etcd_handler){.receive = receive_metrics}};

/* ---- health checks ---- */

/* Replies with one byte of enum cluster_problem, which the gateway turns into a health page. */
static void
take_report(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    uint8_t *problems = call->state;
    struct cluster_report report;
    struct cs_buffer *out = call_check(call, response) ? call_extend(call) : nullptr;
    if (out != nullptr) {
        bool is_unpacked = cluster_report_unpack(response->result.value, &report);
        CHECK(is_unpacked);
        *problems |= (uint8_t)report.problems;
        buffer_append(out, problems, 1);
    }
    call_end(call, FAILURE_NONE);
}

static void ask_report(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    struct request request = {.command.op.number = OP_CLUSTER};
    call->deadline_ms = 0; // it does not wait
    (void)call_ask_now(call, &request, take_report, nullptr);
}

const struct etcd_method etcd_local_probe = {
    .request = &pb__empty__descriptor,
    .is_public = true,
    .handler = &(const struct etcd_handler){.state_bytes = 1, .receive = ask_report}};

/* Readiness may wait for the node's start, so the report comes second. */
static void
take_readiness(struct etcd_call *call, void *context, const struct response *response)
{
    (void)context;
    uint8_t *problems = call->state;
    *problems = response->result.status == CS_OK ? 0 : PROBLEM_UNREADY;
    ask_report(call, nullptr);
}

static void ask_readiness(struct etcd_call *call, const ProtobufCMessage *message)
{
    (void)message;
    struct request request = {.command.op.number = OP_READY};
    (void)call_ask(call, &request, take_readiness, nullptr);
}

const struct etcd_method etcd_full_probe = {
    .request = &pb__empty__descriptor,
    .is_public = true,
    .handler = &(const struct etcd_handler){.state_bytes = 1, .receive = ask_readiness}};
