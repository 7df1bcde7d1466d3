/*
 * json_form.c - POST /-/json/VERB: the requests of read.c and write.c, with JSON in both bodies.
 *
 * Generated clients quote or parse raw bodies, and some do not escape a key in the URL. So here the
 * key is in the body, and every success is 200 with one object.
 */
#include "front/rest/endpoints.h"
#include "front/rest/json_request.h"
#include "protocol/wire/response_json.h"

static bool read_arguments(struct exchange *exchange)
{
    struct refusal *refusal = &exchange->refusal;
    uint64_t limit = exchange->shared->settings->limit_value_bytes;
    if (!json_request_read(exchange->request->body, &exchange->notes, &exchange->route,
                           &exchange->options, refusal) ||
        !serve_check_stored_key(exchange)) {
        return false;
    }
    size_t bytes = exchange->options.request.command.op.value.bytes;
    if (bytes <= limit) {
        return true;
    }
    refusal->limit = limit;
    refusal->actual = bytes;
    return refuse(refusal, CS_TOO_LARGE,
                  "the value has %zu bytes, more than the limit of %llu "
                  "(server/limits/value)",
                  bytes, (unsigned long long)limit);
}

static void put_page(struct json *json, const struct response *response)
{
    response_json_put_items(json, "items", response->result.value);
    json_put_bool(json, "more", response->has_more);
    if (response->result.has_count) {
        json_put_u64(json, "count", response->result.count);
    }
}

static void
put_result(struct json *json, const struct route *route, const struct key_result *result)
{
    response_json_put_state(json, result);
    if (route->lock == ROUTE_TAKES_LOCK) {
        json_put_u64(json, "token", result->created_revision);
    } else if (route->operation == OP_ADD) {
        json_put_bytes(json, "key", result->value);
    } else if (route->operation == OP_CLEAR && result->value.bytes > 0) {
        json_put_raw(json, "count", result->value);
    } else if (route->operation == OP_INCR ||
               (route->operation == OP_GET && result->status == CS_OK)) {
        json_put_bytes(json, "value", result->value);
    }
    response_json_put_details(json, result);
}

static void put_body(struct exchange *exchange, const struct response *response)
{
    struct json json = serve_open_json(exchange);
    if (exchange->route.operation == OP_LIST) {
        put_page(&json, response);
    } else {
        put_result(&json, &exchange->route, &response->result);
    }
    json_put_u64(&json, "store_revision", response->revision);
    // Most generated clients hide the header fields.
    if (exchange->labels.consistency == LABEL_LOCAL &&
        response->lag_ms != RESPONSE_LAG_UNKNOWN) {
        json_put_u64(&json, "lag_ms", response->lag_ms);
    }
    if (response->is_replay) {
        json_put_bool(&json, "replay", true);
    }
    if (response->is_gone) {
        json_put_bool(&json, "gone", true);
    }
    (void)serve_close_json(exchange, &json);
}

enum http_step json_form_serve(struct exchange *exchange)
{
    if (!exchange->has_arguments && !read_arguments(exchange)) {
        return HTTP_STEP_FAILED;
    }
    exchange->has_arguments = true;
    struct request request = serve_request_of(exchange);
    struct response response;
    request.wants_users = exchange->route.operation == OP_LIST;
    const enum http_step step = op_is_write(exchange->route.operation)
                                    ? write_call(exchange, &request, &response)
                                    : read_call(exchange, &request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    if (exchange->route.lock == ROUTE_TAKES_LOCK && response.is_gone) {
        exchange->labels.created_revision = 0;
        return SERVE_FAIL(
            exchange, CS_PRECONDITION,
            "an earlier request with this idempotency key acquired the lock, "
            "which has since ended: use a new idempotency key");
    }
    put_body(exchange, &response);
    return HTTP_STEP_DONE;
}
