#include "front/rest/rest.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "front/rest/auth.h"
#include "front/rest/disk_usage.h"
#include "front/rest/endpoints.h"
#include "front/rest/json_request.h"
#include "front/rest/rest_session.h"
#include "protocol/wire/top_json.h"
#include "protocol/wire/traffic.h"

#include <stdlib.h>

struct rest *rest_new(void *zmq_context,
                      const struct settings *settings,
                      const char *version,
                      const struct progress *progress)
{
    struct rest *rest = alloc_bytes(sizeof *rest);
    *rest = (struct rest){.zmq_context = zmq_context,
                          .settings = settings,
                          .version = version,
                          .progress = progress,
                          .started_s = clock_wall_s()};
    return rest;
}

void rest_destroy(struct rest **rest)
{
    free(*rest);
    *rest = nullptr;
}

static bool check_request(struct exchange *exchange)
{
    const struct http_request *request = exchange->request;
    struct refusal *refusal = &exchange->refusal;
    struct head *head = &exchange->head;
    struct route *route = &exchange->route;
    const struct settings *settings = exchange->shared->settings;
    if (!head_read(request, head, refusal) ||
        (!ui_is_page(exchange) && !host_check(&head->host, settings, refusal)) ||
        !route_find(request->method, request->path, request->query, route, refusal)) {
        return false;
    }
    if (ui_is_entry(exchange)) {
        route->kind = ROUTE_REDIRECT;
        route->operation = OP_STATUS;
    }
    bool needs_own_origin = view_is_text(request->method, "POST");
    bool takes_any_name =
        route->kind == ROUTE_LIVE || route->kind == ROUTE_READY || ui_is_page(exchange);
    return (takes_any_name || host_check_unmarked(&head->host, settings, refusal)) &&
           serve_check_stored_key(exchange) &&
           options_read(route, head, request->query, &exchange->options, refusal) &&
           (!needs_own_origin || host_check_origin(&head->host, refusal));
}

static void *begin(void *session, const struct http_request *request)
{
    struct exchange *exchange = rest_session_begin(session, request);
    exchange->labels = reply_node_labels(exchange->shared->settings);
    exchange->is_refused = !check_request(exchange);
    if (request->refusal != nullptr && request->refusal->status == CS_METHOD) {
        (void)route_refuse_method(request->method, &exchange->refusal);
    }
    return exchange;
}

static enum http_step plan(void *state, struct http_plan *out)
{
    struct exchange *exchange = state;
    const struct route *route = &exchange->route;
    const enum http_step step =
        rest_session_resume(exchange) ? auth_check_head(exchange) : HTTP_STEP_LATER;
    if (step == HTTP_STEP_LATER) {
        return step;
    }
    if (step == HTTP_STEP_FAILED || exchange->is_refused) {
        exchange->is_refused = true;
        return HTTP_STEP_FAILED;
    }
    out->is_stranger = auth_is_stranger(exchange);
    out->user = exchange->user;
    // The other requests never wait for the cluster.
    if (op_row_of(route->operation)->kind != OP_IS_LOCAL || route->kind == ROUTE_CALL ||
        route->kind == ROUTE_KEY) {
        out->wait =
            exchange->options.request.wait_ms > 0 ? HTTP_WAITS_LONG : HTTP_WAITS_BRIEFLY;
    }
    if (route->kind == ROUTE_JSON) {
        out->body_name = "JSON body";
        out->body_bytes_max = json_request_bytes_max(
            route->operation, exchange->shared->settings->limit_value_bytes);
    } else if (route->kind == ROUTE_CALL) {
        out->body_name = "message";
        out->body_bytes_max = LIMIT_CLIENT_MESSAGE_BYTES;
    } else if (route->operation == OP_TXN) {
        out->body_name = "txn";
        out->body_bytes_max = LIMIT_VALUE_BYTES;
    } else if (route->operation == OP_TOKEN_ADD || route->operation == OP_TOKEN_SET) {
        out->body_name = "list of rights";
        out->body_bytes_max = TOKENS_BODY_BYTES_MAX;
    } else if (route->operation == OP_BRAKE) {
        out->body_name = "brake";
        out->body_bytes_max = TOP_JSON_BYTES_MAX;
    } else if (op_takes(route->operation, TAKES_VALUE)) {
        out->body_name = "value";
        out->body_bytes_max = exchange->shared->settings->limit_value_bytes;
    }
    return HTTP_STEP_DONE;
}

static enum http_step dispatch(struct exchange *exchange)
{
    uint32_t operation = exchange->route.operation;
    switch (exchange->route.kind) {
    case ROUTE_KEY:
    case ROUTE_PREFIX:
        return op_is_write(operation)    ? write_serve(exchange)
               : operation == OP_LIST    ? read_serve_list(exchange)
               : operation == OP_WAITERS ? read_serve_waiters(exchange)
               : operation == OP_WATCH   ? watch_serve(exchange)
                                         : read_serve_key(exchange);
    case ROUTE_TXN:
        return txn_serve(exchange);
    case ROUTE_UNDO:
        return undo_serve(exchange);
    case ROUTE_JSON:
        return json_form_serve(exchange);
    case ROUTE_CALL:
        return call_serve(exchange);
    case ROUTE_STATUS:
        return admin_serve_status(exchange);
    case ROUTE_LIVE:
        return admin_serve_live(exchange);
    case ROUTE_READY:
        return admin_serve_ready(exchange);
    case ROUTE_VERSION:
        return admin_serve_version(exchange);
    case ROUTE_LIMITS:
        return admin_serve_limits(exchange);
    case ROUTE_REPORT:
        return admin_serve_report(exchange);
    case ROUTE_LEADER:
        return admin_serve_leader(exchange);
    case ROUTE_MEMBER:
        return admin_serve_member(exchange);
    case ROUTE_METRICS:
        return metrics_serve(exchange);
    case ROUTE_SNAPSHOT:
        return backup_serve(exchange);
    case ROUTE_TOKEN:
        return operation == OP_TOKEN_ADD ? tokens_serve_add(exchange)
                                         : tokens_serve_change(exchange);
    case ROUTE_ASSET:
        return ui_serve_asset(exchange);
    case ROUTE_REDIRECT:
        return ui_serve_redirect(exchange);
    case ROUTE_METHODS:
        break;
    }
    exchange->labels.allow = exchange->route.allow;
    serve_put_body(exchange, CONTENT_TEXT, view_of(nullptr, 0));
    return HTTP_STEP_DONE;
}

static void put_error(struct exchange *exchange)
{
    const struct accept *accept = &exchange->head.accept;
    const struct error_format format = {
        .is_json =
            accept_wants_problem(accept) || route_is_server(exchange->request->path),
        .is_events = exchange->route.operation == OP_WATCH && accept_wants_events(accept),
        .failed = exchange->failed,
    };
    if (!exchange->has_response) {
        struct rest *rest = exchange->shared;
        (void)atomic_fetch_add(&rest->refusals[exchange->refusal.status], 1);
        const struct route *route = &exchange->route;
        traffic_count_failure(route->kind == ROUTE_CALL ? TRAFFIC_UNREAD
                                                        : route->operation,
                              exchange->refusal.status);
    }
    exchange->labels.allow = exchange->refusal.allow;
    exchange->reply = reply_of_error(&exchange->refusal, &format, &exchange->body);
}

static const struct http_reply *respond(void *state)
{
    struct exchange *exchange = state;
    if (!rest_session_resume(exchange)) {
        return nullptr;
    }
    if (!exchange->is_refused && exchange->request->refusal != nullptr) {
        exchange->refusal = *exchange->request->refusal;
        exchange->is_refused = true;
    }
    enum http_step step = exchange->is_refused ? HTTP_STEP_FAILED : dispatch(exchange);
    if (step == HTTP_STEP_FAILED) {
        exchange->is_refused = true;
        step = auth_review_refusal(exchange);
    }
    if (step == HTTP_STEP_LATER) {
        return nullptr;
    }
    if (step == HTTP_STEP_FAILED) {
        // Behind a load balancer, only a new connection reaches another node (H4).
        exchange->refusal.must_close |=
            exchange->refusal.status == CS_NO_LEADER &&
            atomic_load(&exchange->shared->progress->is_cut_off);
        put_error(exchange);
    }
    auth_review_reply(exchange);
    reply_put_labels(&exchange->reply, &exchange->labels, &exchange->fields);
    return &exchange->reply;
}

static enum http_step read_more(void *exchange, struct cs_view *out_part)
{
    return rest_session_resume(exchange) ? backup_read_more(exchange, out_part)
                                         : HTTP_STEP_LATER;
}

static void finish(void *state)
{
    struct exchange *exchange = state;
    auth_finish(exchange);
    backup_finish(exchange);
    disk_usage_release(&exchange->disk_usage);
    rest_session_end(exchange);
}

const struct http_handler rest_handler = {
    .exchange_bytes = sizeof(struct exchange),
    .open = rest_session_open,
    .advance = rest_session_advance,
    .close = rest_session_close,
    .begin = begin,
    .plan = plan,
    .respond = respond,
    .read_more = read_more,
    .finish = finish,
};
