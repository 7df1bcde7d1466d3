#include "front/rest/serve.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "front/rest/rest_session.h"

bool serve_add_prefix(struct exchange *exchange)
{
    struct route *route = &exchange->route;
    struct cs_view prefix = exchange->options.prefix;
    if (exchange->has_added_prefix) {
        return true;
    }
    exchange->has_added_prefix = true;
    if (prefix.bytes > LIMIT_KEY_BYTES - route->key_bytes) {
        exchange->refusal.limit = LIMIT_KEY_BYTES;
        exchange->refusal.actual = route->key_bytes + prefix.bytes;
        return refuse(&exchange->refusal, CS_KEY_TOO_LONG,
                      "the path and ?prefix together exceed the key limit of %d bytes",
                      LIMIT_KEY_BYTES);
    }
    if (prefix.bytes > 0) {
        memcpy(route->key + route->key_bytes, prefix.data, prefix.bytes);
        route->key_bytes += prefix.bytes;
    }
    return true;
}

/* The engine would refuse it too, but only after the body has been read. */
bool serve_check_stored_key(struct exchange *exchange)
{
    const struct route *route = &exchange->route;
    size_t bytes = route->key_bytes + op_suffix_bytes(route->operation);
    uint64_t limit = exchange->shared->settings->limit_key_bytes;
    if (bytes <= LIMIT_SHORT_KEY_BYTES || bytes <= limit ||
        !op_stores_key(route->operation)) {
        return true;
    }
    exchange->refusal.limit = limit;
    exchange->refusal.actual = bytes;
    return refuse(
        &exchange->refusal, CS_KEY_TOO_LONG,
        "the key has %zu bytes, more than the limit of %llu (server/limits/key)", bytes,
        (unsigned long long)limit);
}

struct request serve_request_of(const struct exchange *exchange)
{
    const struct route *route = &exchange->route;
    struct request request = exchange->options.request;
    request.command.op.key = view_of(route->key, route->key_bytes);
    return request;
}

bool serve_check_start(struct exchange *exchange)
{
    const struct progress *progress = exchange->shared->progress;
    const char *node = exchange->labels.node;
    if (atomic_load(&progress->is_over)) {
        return true;
    }
    bool is_known = exchange->trust == TRUST_KNOWN;
    unsigned long long slots = is_known ? atomic_load(&progress->slots) : 0;
    unsigned long long files = is_known ? atomic_load(&progress->files) : 0;
    if (slots > 0) {
        return refuse(
            &exchange->refusal, CS_STARTING,
            "%s is starting: it has read its log and applied slot %llu of %llu; "
            "use another node",
            node, (unsigned long long)atomic_load(&progress->slot), slots);
    }
    if (files > 0) {
        return refuse(
            &exchange->refusal, CS_STARTING,
            "%s is starting: it is reading log file %llu of %llu; use another node", node,
            (unsigned long long)atomic_load(&progress->file), files);
    }
    return refuse(&exchange->refusal, CS_STARTING, "%s is starting; use another node",
                  node);
}

static bool refuse_stopping(struct exchange *exchange)
{
    return refuse(&exchange->refusal, CS_STOPPING,
                  "%s is shutting down; use another node", exchange->labels.node);
}

// A write waits while its client may have disconnected, and fails once it has.
static enum http_step check_client(struct exchange *exchange,
                                   const struct request *request)
{
    struct http_client *client = exchange->request->client;
    if (!request_needs_client(request)) {
        return HTTP_STEP_DONE;
    }
    enum http_presence presence = client->check(client, request->wait_ms > 0);
    if (presence == HTTP_PRESENT || !op_is_write(request->command.op.number)) {
        return HTTP_STEP_DONE;
    }
    if (presence == HTTP_UNSURE) {
        return HTTP_STEP_LATER;
    }
    exchange->refusal.must_close = true;
    return SERVE_FAIL(exchange, CS_TIMED_OUT, REQUEST_CLIENT_GONE);
}

// The engine responds in time even without a quorum. Silence means that this node is stopping, or
// that the engine is stuck or overloaded.
static bool refuse_timeout(struct exchange *exchange, uint32_t operation)
{
    struct refusal *refusal = &exchange->refusal;
    if (operation == OP_LEADER) {
        return refuse(refusal, CS_UNKNOWN,
                      SERVE_TIMED_OUT ": check /-/members for the current leader");
    }
    if (op_changes_members(operation)) {
        return refuse(refusal, CS_UNKNOWN,
                      SERVE_TIMED_OUT ": check /-/members, or repeat the request");
    }
    if (op_is_write(operation)) {
        return refuse(refusal, CS_UNKNOWN,
                      SERVE_TIMED_OUT ": the write may or may not have been applied");
    }
    if (atomic_load(exchange->request->is_stopping)) {
        return refuse_stopping(exchange);
    }
    return refuse(refusal, CS_TIMED_OUT, SERVE_TIMED_OUT);
}

static enum http_step begin_call(struct exchange *exchange, struct request *request)
{
    if (!serve_check_start(exchange)) {
        return HTTP_STEP_FAILED;
    }
    // The engine may end before it has refused the write, whose outcome would then be unknown.
    if (op_has_effect(request->command.op.number) &&
        atomic_load(&exchange->shared->progress->is_ending)) {
        (void)refuse_stopping(exchange);
        return HTTP_STEP_FAILED;
    }
    request->timeout_ms = exchange->options.request.timeout_ms;
    request->wants_leader = true;
    request->caller = credential_caller(&exchange->credential);
    request->caller.asks_name = exchange->is_in_whoami;
    const enum http_step step = check_client(exchange, request);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    return rest_session_send(exchange, request) ? HTTP_STEP_LATER : HTTP_STEP_FAILED;
}

static bool end_call(struct exchange *exchange, uint32_t operation)
{
    struct rest_call *call = &exchange->call;
    call->is_open = false;
    bool may_be_applied = op_is_write(operation) &&
                          (!call->has_response ||
                           status_applied(call->response.result.status) != CS_APPLIED_NO);
    if (exchange->request->cancellation != nullptr && !may_be_applied) {
        exchange->refusal = *exchange->request->cancellation;
        exchange->trust = TRUST_STRANGER;
        return false;
    }
    exchange->has_response = call->has_response;
    return exchange->has_response || refuse_timeout(exchange, operation);
}

// The engine ends a waiting request when users change, though its credential may still be good. A
// 401 is final for HTTP clients, so the request is sent again, for the rest of its wait. It may
// then run as another user, who does not have its idempotency key.
static enum http_step call_again(struct exchange *exchange, struct request *request)
{
    const struct rest_call *call = &exchange->call;
    uint64_t late_ms = clock_now_ms() + exchange->options.request.timeout_ms;
    request->wait_ms =
        smaller(request->wait_ms, larger(call->deadline_ms, late_ms + 1) - late_ms);
    return begin_call(exchange, request);
}

enum http_step serve_call(struct exchange *exchange,
                          struct request *request,
                          struct response *out_response)
{
    if (!exchange->call.is_open) {
        return begin_call(exchange, request);
    }
    if (!end_call(exchange, request->command.op.number)) {
        return HTTP_STEP_FAILED;
    }
    if (response_asks_for_credential(&exchange->call.response) &&
        request->command.once.bytes == 0) {
        return call_again(exchange, request);
    }
    *out_response = exchange->call.response;
    enum cs_status status = out_response->result.status;
    if (status == CS_UNAUTHORIZED) {
        exchange->trust = TRUST_STRANGER;
    } else if (exchange->trust == TRUST_UNCHECKED && response_proves_credential(status)) {
        exchange->trust = TRUST_KNOWN;
    }
    return HTTP_STEP_DONE;
}

uint64_t serve_deadline(struct exchange *exchange)
{
    if (exchange->deadline_ms == 0) {
        exchange->deadline_ms = clock_now_ms() + exchange->options.request.timeout_ms;
    }
    return exchange->deadline_ms;
}

void serve_label(struct exchange *exchange, const struct response *response)
{
    struct labels *labels = &exchange->labels;
    uint64_t preferred = exchange->options.request.past.preferred;
    labels->leader = response->leader;
    labels->current_revision = response->current_revision;
    labels->oldest_revision = response->oldest_revision;
    if (!response_is_result(response->result.status)) {
        return;
    }
    labels->has_revision = true;
    labels->revision = response->revision;
    labels->etag_revision = response->result.item_revision;
    labels->created_revision = response->result.created_revision;
    labels->time_s = response->time_s;
    labels->version = response->result.version;
    labels->ttl_ms = response->result.ttl_ms;
    labels->ttl_left_ms = response->result.ttl_left_ms;
    labels->owner = response->result.owner;
    labels->user = response->result.user;
    labels->lost_revision = preferred != response->revision ? preferred : 0;
    labels->is_replay = response->is_replay;
    labels->is_gone = response->is_gone;
    labels->consistency = exchange->options.request.consistency == REQUEST_LOCAL
                              ? LABEL_LOCAL
                              : LABEL_LINEARIZABLE;
    labels->lag_ms = response->lag_ms;
}

void serve_put_body(struct exchange *exchange, enum content content, struct cs_view body)
{
    exchange->reply = reply_of(content, body);
}

struct json serve_open_json(struct exchange *exchange)
{
    exchange->body.bytes = 0;
    return json_open_line(&exchange->body);
}

enum http_step serve_close_json(struct exchange *exchange, struct json *json)
{
    json_close_line(json);
    serve_put_body(exchange, CONTENT_JSON, view_of_buffer(json->out));
    return HTTP_STEP_DONE;
}

enum http_step serve_refuse_condition(struct exchange *exchange, uint64_t item_revision)
{
    if (item_revision == 0) {
        return SERVE_FAIL(exchange, CS_PRECONDITION,
                          "the condition does not hold: the key does not exist");
    }
    return SERVE_FAIL(exchange, CS_PRECONDITION,
                      "the condition does not hold: the key exists, at revision %llu",
                      (unsigned long long)item_revision);
}

enum http_step serve_refuse(struct exchange *exchange, const struct response *response)
{
    bool is_explained =
        response->detail.bytes > 0 &&
        !view_is_text(response->detail, status_text(response->result.status));
    if (response->result.status == CS_PRECONDITION && !is_explained) {
        return serve_refuse_condition(exchange, response->result.item_revision);
    }
    exchange->refusal.status = response->result.status;
    refusal_take_detail(&exchange->refusal, response->detail);
    return HTTP_STEP_FAILED;
}

enum http_step serve_query_node(struct exchange *exchange,
                                uint32_t operation,
                                struct response *out_response)
{
    struct request request = {.command = {.op.number = operation}};
    if (op_takes(operation, TAKES_VALUE)) {
        request.command.op.value = exchange->request->body;
    }
    const enum http_step step = serve_call(exchange, &request, out_response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    serve_label(exchange, out_response);
    exchange->labels.consistency = LABEL_NONE;
    return out_response->result.status == CS_OK ? HTTP_STEP_DONE
                                                : serve_refuse(exchange, out_response);
}
