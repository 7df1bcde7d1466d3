// admin.c - the small JSON endpoints under /-/.
#include "base/extremes.h"
#include "base/json.h"
#include "base/limits/descriptors.h"
#include "base/limits/memory.h"
#include "config/local_address.h"
#include "config/members.h"
#include "config/transport.h"
#include "front/rest/endpoints.h"
#include "protocol/wire/endpoints.h"
#include "protocol/wire/member_list.h"

// For operations whose response is JSON already.
static enum http_step forward(struct exchange *exchange, uint32_t operation)
{
    struct response response;
    const enum http_step step = serve_query_node(exchange, operation, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    serve_put_body(exchange, CONTENT_JSON, response.result.value);
    return HTTP_STEP_DONE;
}

static struct json open_confirmation(struct exchange *exchange, const char *name)
{
    struct json json = serve_open_json(exchange);
    json_put_bool(&json, name, true);
    json_put_text(&json, "node", exchange->labels.node);
    return json;
}

enum http_step admin_serve_status(struct exchange *exchange)
{
    if (serve_check_start(exchange)) {
        return forward(exchange, OP_STATUS);
    }
    struct json json = serve_open_json(exchange);
    json_put_text(&json, "node", exchange->labels.node);
    json_put_text(&json, "role", "starting");
    json_put_null(&json, "leader");
    json_put_text(&json, "version", exchange->shared->version);
    json_open_array(&json, "warnings");
    json_put_text(&json, nullptr, exchange->refusal.detail);
    json_close_array(&json);
    struct error summary = {};
    (void)error_set(&summary, "%s is loading its data and cannot serve yet.",
                    exchange->labels.node);
    json_put_text(&json, "health", "down");
    json_put_text(&json, "summary", summary.text);
    return serve_close_json(exchange, &json);
}

static void
put_advertised(struct json *json, const struct settings_node *own, bool is_secure)
{
    char text[SETTINGS_TEXT_BYTES];
    if (own->http_advertise[0] != '\0') {
        members_http_url(own, is_secure ? "https://" : "http://", text);
        members_advertise(own->http_advertise, text);
        json_put_text(json, "http_advertise", text);
    }
    if (own->client_advertise[0] != '\0') {
        members_client_endpoint(own, text);
        members_advertise(own->client_advertise, text);
        json_put_text(json, "client_advertise", text);
    }
}

static void put_tags(struct json *json, const struct progress *progress)
{
    if (progress != nullptr && progress->process_tag != 0) {
        json_put_u64(json, "process_tag", progress->process_tag);
        json_put_u64(json, "cluster_tag",
                     endpoints_tag_of(atomic_load(&progress->cluster)));
    }
}

// Commands, also those of 0.11.0, recognize a client URL of etcd's API by this error with gRPC's
// code.
static enum http_step refuse_live(struct exchange *exchange)
{
    enum { GRPC_NOT_FOUND = 5 };
    struct json json = serve_open_json(exchange);
    json_put_u64(&json, "code", GRPC_NOT_FOUND);
    json_put_text(&json, "message",
                  "this is a client URL of etcd's API: its check for liveness is /livez");
    put_tags(&json, exchange->shared->progress);
    (void)serve_close_json(exchange, &json);
    exchange->reply.status = status_http(CS_NOT_FOUND);
    return HTTP_STEP_DONE;
}

// A node is live if it is replaying its log, or if its engine responds at all.
enum http_step admin_serve_live(struct exchange *exchange)
{
    struct request request = {.command = {.op.number = OP_READY}};
    struct response response;
    if (exchange->request->is_etcd_port) {
        return refuse_live(exchange);
    }
    const enum http_step step = serve_check_start(exchange)
                                    ? serve_call(exchange, &request, &response)
                                    : HTTP_STEP_DONE;
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    // The command line finds the client port of a URL by these addresses (cli/remote/url.h).
    const struct settings *settings = exchange->shared->settings;
    const struct settings_node *own = &settings->nodes[settings->node_index];
    struct json json = open_confirmation(exchange, "live");
    json_put_text(&json, "http", own->http);
    json_put_text(&json, "client", own->client);
    json_put_text(&json, "client_secure",
                  own->client_secure[0] != '\0' ? own->client_secure : nullptr);
    put_advertised(&json, &exchange->shared->settings->own_written,
                   transport_is_https(settings));
    const struct progress *progress = exchange->shared->progress;
    put_tags(&json, progress);
    // No token exists yet, so the web page cannot learn this from the status.
    if (progress != nullptr && atomic_load(&progress->awaits_bootstrap)) {
        json_put_bool(&json, "awaits_bootstrap", true);
    }
    return serve_close_json(exchange, &json);
}

enum http_step admin_serve_ready(struct exchange *exchange)
{
    struct response response;
    const struct progress *progress = exchange->shared->progress;
    // The engine tells its reason only to a token, and none exists yet. /-/live shows as much.
    if (settings_security(exchange->shared->settings) == SETTINGS_SECURE &&
        progress != nullptr && atomic_load(&progress->awaits_bootstrap)) {
        return SERVE_FAIL(
            exchange, CS_STARTING,
            "%s has no cluster, and waits for one or for consens bootstrap. Its log "
            "says what to check first",
            exchange->labels.node);
    }
    const enum http_step step = serve_query_node(exchange, OP_READY, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    struct json json = open_confirmation(exchange, "ready");
    return serve_close_json(exchange, &json);
}

enum http_step admin_serve_version(struct exchange *exchange)
{
    struct json json = serve_open_json(exchange);
    json_put_text(&json, "version", exchange->shared->version);
    json_put_text(&json, "node", exchange->labels.node);
    return serve_close_json(exchange, &json);
}

// A node without a name lists 127.0.0.1 for its ports, and so do its peers on that machine.
static bool edit_address(const void *context,
                         const char *field,
                         size_t member_count,
                         char text[MEMBER_ADDRESS_BYTES])
{
    const struct exchange *exchange = context;
    const struct http_request *request = exchange->request;
    const struct settings_node *own = &exchange->shared->settings->own_written;
    const struct local_address local = local_address_find(
        host_of(request), host_default_port(request), request->descriptor);
    bool is_url = strcmp(field, "url") == 0;
    bool is_used_port = is_url && member_count == 1;
    return members_is_nameless(own, is_url ? own->http : own->client) &&
           (is_url ? own->http_advertise : own->client_advertise)[0] == '\0' &&
           (local.is_remote || member_count == 1) &&
           local_address_replace_host(&local, is_used_port, text);
}

static enum http_step serve_members(struct exchange *exchange)
{
    const struct settings_node *own = &exchange->shared->settings->own_written;
    struct response response;
    const enum http_step step = serve_query_node(exchange, OP_MEMBERS, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    struct cs_view list = response.result.value;
    exchange->body.bytes = 0;
    if (members_is_nameless(own, own->http) &&
        member_list_edit(list, edit_address, exchange, &exchange->body)) {
        list = view_of_buffer(&exchange->body);
    }
    serve_put_body(exchange, CONTENT_JSON, list);
    return HTTP_STEP_DONE;
}

enum http_step admin_serve_report(struct exchange *exchange)
{
    uint32_t operation = exchange->route.operation;
    return operation == OP_MEMBERS ? serve_members(exchange)
                                   : forward(exchange, operation);
}

// The engine responds once the order is carried out. `field` gets the name of the node.
static enum http_step
serve_order(struct exchange *exchange, const char *field, struct cs_view name)
{
    struct request request = {
        .command.op = {.number = exchange->route.operation, .key = name}};
    struct response response;
    const enum http_step step = serve_call(exchange, &request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    exchange->labels.leader = response.leader;
    if (response.result.status == CS_NOT_FOUND) {
        return SERVE_FAIL(exchange, CS_NOT_FOUND,
                          "no member has this name: GET /-/members lists them");
    }
    if (response.result.status != CS_OK) {
        exchange->refusal.status = response.result.status;
        refusal_take_detail(&exchange->refusal, response.detail);
        return HTTP_STEP_FAILED;
    }
    struct json json = serve_open_json(exchange);
    json_put_string(&json, field, name);
    json_put_string(&json, "detail", response.result.value);
    return serve_close_json(exchange, &json);
}

enum http_step admin_serve_leader(struct exchange *exchange)
{
    return serve_order(exchange, "leader", exchange->options.to);
}

enum http_step admin_serve_member(struct exchange *exchange)
{
    const struct route *route = &exchange->route;
    return serve_order(exchange, "member", view_of(route->key, route->key_bytes));
}

// Lists every limit that a user can reach. The names follow base/limits.h. The numbers of watches
// and connections are those that memory and open files allow now, beside the other clients.
// NOLINTNEXTLINE(readability-function-size): it is one table
enum http_step admin_serve_limits(struct exchange *exchange)
{
    const struct settings *settings = exchange->shared->settings;
    const struct {
        const char *name;
        uint64_t value;
    } limits[] = {
        {"key_bytes", settings->limit_key_bytes},
        {"value_bytes", settings->limit_value_bytes},
        {"memory_bytes", settings->limit_memory_bytes},
        {"history_bytes", settings->history_bytes_max},
        {"history_ms", settings->history_bytes_max > settings->limit_history_bytes
                           ? settings->history_retention_ms
                           : 0},
        {"request_timeout_ms", CLIENT_TIMEOUT_MAX_MS},
        {"requests_waiting", LIMIT_REQUESTS_WAITING},
        {"request_bytes_waiting", LIMIT_REQUEST_BYTES_WAITING},
        {"list_keys", LIMIT_LIST_KEYS},
        {"list_bytes", LIMIT_LIST_BYTES},
        {"cleared_keys", LIMIT_CLEARED_KEYS},
        {"owned_keys", LIMIT_OWNED_KEYS},
        {"ttl_ms", LIMIT_TTL_MS},
        {"once_key_bytes", LIMIT_ONCE_KEY_BYTES},
        {"once_value_bytes", LIMIT_ONCE_VALUE_BYTES},
        {"once_bytes", LIMIT_ONCE_BYTES},
        {"once_ms", LIMIT_ONCE_MS},
        {"cases", LIMIT_CASES},
        {"cases_bytes", LIMIT_CASES_BYTES},
        {"case_parts", LIMIT_CASE_PARTS},
        {"counted_keys", LIMIT_COUNTED_KEYS},
        {"results_bytes", LIMIT_RESULTS_BYTES},
        {"visited_keys", LIMIT_VISITED_KEYS},
        {"read_bytes", LIMIT_READ_BYTES},
        {"number_bytes", LIMIT_NUMBER_BYTES},
        {"http_threads", settings->http_threads},
        {"http_requests_with_wait",
         smaller(descriptors_max(DESCRIPTORS_HTTP), LIMIT_REQUESTS_WAITING)},
        {"http_queue_ms", 0}, // no request waits for its admission
        {"http_logins", LIMIT_HTTP_LOGINS},
        {"http_connections", descriptors_max(DESCRIPTORS_HTTP)},
        {"http_strangers", LIMIT_HTTP_STRANGERS},
        {"http_all_strangers", memory_scale(LIMIT_HTTP_ALL_STRANGERS)},
        {"http_idle_ms", LIMIT_HTTP_IDLE_MS},
        {"http_partial_bytes", memory_scale(LIMIT_HTTP_PARTIAL_BYTES)},
        {"watches", memory_watches_max()},
        {"watches_pending", LIMIT_WATCHES_PENDING},
        {"heartbeat_watches", LIMIT_HEARTBEAT_WATCHES},
        {"http_handshakes", memory_scale(LIMIT_HTTP_HANDSHAKES)},
        {"http_streams", descriptors_max(DESCRIPTORS_STREAMS)},
        {"http_stream_bytes", LIMIT_HTTP_STREAM_BYTES},
        {"http_stream_unread_ms", LIMIT_HTTP_STREAM_UNREAD_MS},
        {"http_head_bytes", HTTP_HEAD_BYTES_MAX},
        {"http_condition_revisions", TAGS_MAX},
        {"etcd_request_bytes", LIMIT_ETCD_REQUEST_BYTES},
        {"etcd_txn_operations", LIMIT_ETCD_TXN_OPERATIONS},
        {"etcd_txn_depth", LIMIT_ETCD_TXN_DEPTH},
        {"guarded_parts", LIMIT_GUARDED_PARTS},
        {"etcd_response_bytes", LIMIT_ETCD_RESPONSE_BYTES},
        {"etcd_responses_bytes", memory_budget()},
        {"etcd_stream_watches", memory_watches_max()},
        {"etcd_links", memory_watches_max() * LIMIT_WATCH_BYTES /
                           (LIMIT_WATCH_BYTES + LIMIT_GRPC_STREAM_BYTES)},
        {"etcd_lease_ms", LIMIT_LEASE_MS},
        {"grpc_connections", descriptors_max(DESCRIPTORS_GRPC)},
        {"grpc_streams", LIMIT_GRPC_CALLS},
        {"grpc_message_bytes", LIMIT_GRPC_MESSAGE_BYTES},
        {"grpc_header_bytes", LIMIT_GRPC_HEADER_BYTES},
        {"grpc_request_ms", LIMIT_GRPC_REQUEST_MS},
        {"grpc_connection_input_bytes", LIMIT_GRPC_CONNECTION_INPUT_BYTES},
        {"grpc_input_bytes", memory_for_clients() / LIMIT_GRPC_SHARES},
        {"grpc_unsent_bytes", LIMIT_GRPC_UNSENT_BYTES},
        {"grpc_memory_bytes", memory_for_clients()},
        {"grpc_strangers_bytes", memory_scale(LIMIT_GRPC_STRANGERS_BYTES)},
        {"grpc_stranger_ms", LIMIT_GRPC_STRANGER_MS},
        {"client_connections", descriptors_max(DESCRIPTORS_ZMQ)},
        {"client_message_bytes", LIMIT_CLIENT_MESSAGE_BYTES},
        {"client_answer_bytes", LIMIT_CLIENT_ANSWER_BYTES},
        {"client_requests_waiting", LIMIT_CLIENT_REQUESTS_WAITING},
        {"client_request_bytes_waiting", LIMIT_CLIENT_REQUEST_BYTES_WAITING},
        {"client_unread_bytes", LIMIT_CLIENT_UNREAD_BYTES},
        {"unread_bytes", LIMIT_UNREAD_BYTES},
        {"backups", LIMIT_BACKUPS},
        {"sessions", LIMIT_SESSIONS},
        {"session_results", LIMIT_SESSION_RESULTS},
        {"session_idle_ms", LIMIT_SESSION_IDLE_MS},
        {"users", LIMIT_USERS},
        {"user_name_bytes", LIMIT_USER_NAME_BYTES},
        {"user_grants", LIMIT_USER_GRANTS},
        {"user_prefix_bytes", LIMIT_USER_PREFIX_BYTES},
        {"users_text_bytes", LIMIT_USERS_TEXT_BYTES},
        {"user_children", LIMIT_USER_CHILDREN},
        {"children_text_bytes", LIMIT_CHILDREN_TEXT_BYTES},
        {"accounts", LIMIT_ACCOUNTS},
        {"roles", LIMIT_ROLES},
        {"accounts_bytes", LIMIT_ACCOUNTS_BYTES},
        {"account_name_bytes", LIMIT_ACCOUNT_NAME_BYTES},
        {"account_roles", LIMIT_ACCOUNT_ROLES},
        {"role_permissions", LIMIT_ROLE_PERMISSIONS},
        {"role_bytes", LIMIT_ROLE_BYTES},
        {"log_bytes", LIMIT_LOG_BYTES},
        {"cluster_nodes", SETTINGS_NODES_MAX},
    };
    struct json json = serve_open_json(exchange);
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        json_put_u64(&json, limits[i].name, limits[i].value);
    }
    return serve_close_json(exchange, &json);
}
