// write.c - requests that change keys, except POST /-/txn.
#include "base/clock.h"
#include "base/text.h"
#include "front/rest/endpoints.h"
#include "front/rest/paths.h"
#include "protocol/wire/response_json.h"

// If-Match may list several revisions, but a command has one. A failed condition changes nothing
// and reports the key's revision. If that is also in the list, the write is retried with it. The
// loop ends because the revisions of a key only rise.
static enum http_step write_at_one_of(struct exchange *exchange,
                                      struct request *request,
                                      struct response *out_response)
{
    struct options *options = &exchange->options;
    uint64_t deadline_ms = serve_deadline(exchange);
    enum http_step step = HTTP_STEP_DONE;
    while ((step = serve_call(exchange, request, out_response)) == HTTP_STEP_DONE) {
        if (out_response->result.status != CS_PRECONDITION ||
            out_response->result.item_revision == request->command.condition_revision ||
            !tags_match(&options->if_match, out_response->result.item_revision)) {
            return HTTP_STEP_DONE;
        }
        uint64_t now_ms = clock_now_ms();
        options->request.timeout_ms = now_ms < deadline_ms ? deadline_ms - now_ms : 1;
        request->command.condition_revision = out_response->result.item_revision;
        options->request.command.condition_revision = out_response->result.item_revision;
    }
    return step;
}

static enum http_step refuse_with_limit(struct exchange *exchange,
                                        const struct response *response)
{
    struct refusal *refusal = &exchange->refusal;
    refusal->is_more_than_actual = true;
    if (op_effect(exchange->route.operation) == EFFECT_CLEARS) {
        refusal->limit = refusal->actual = LIMIT_CLEARED_KEYS;
        return SERVE_FAIL(
            exchange, response->result.status,
            "more than %d keys have this prefix or belong to such keys, the limit of one "
            "request: delete them in batches",
            LIMIT_CLEARED_KEYS);
    }
    refusal->limit = refusal->actual = LIMIT_OWNED_KEYS;
    return SERVE_FAIL(exchange, response->result.status,
                      "the owner has %d keys already, the limit", LIMIT_OWNED_KEYS);
}

static void put_result(struct exchange *exchange, const struct response *response)
{
    struct cs_buffer *body = &exchange->body;
    enum op_returns returns = op_row_of(exchange->route.operation)->returns;
    if ((exchange->options.request.command.op.flags & OPERATION_PREV) != 0) {
        serve_put_body(exchange, CONTENT_VALUE, response->result.value);
        return;
    }
    body->bytes = 0;
    if ((exchange->options.request.command.op.flags & OPERATION_PREV_ITEM) != 0) {
        response_json_put_lines(body, &response->result);
        serve_put_body(exchange, CONTENT_LINES, view_of_buffer(body));
        return;
    }
    if (returns == RETURNS_KEY) {
        paths_put_key(body, response->result.value);
    } else if (returns != RETURNS_STATUS) {
        buffer_append(body, response->result.value.data, response->result.value.bytes);
    } else {
        text_append(body, status_word(response->result.status));
    }
    size_t location_bytes = body->bytes;
    text_append(body, "\n");
    if (returns == RETURNS_KEY) {
        exchange->labels.location = view_of(body->data, location_bytes);
    }
    serve_put_body(exchange, CONTENT_TEXT, view_of_buffer(body));
}

enum http_step write_call(struct exchange *exchange,
                          struct request *request,
                          struct response *out_response)
{
    const enum http_step step = exchange->options.if_match.count > 1
                                    ? write_at_one_of(exchange, request, out_response)
                                    : serve_call(exchange, request, out_response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    serve_label(exchange, out_response);
    if (out_response->applied == CS_APPLIED_YES &&
        out_response->result.status != CS_RESULT_LOST) {
        // The port may drop a value, and an empty body would pass for it (J3).
        return !key_result_is_dropped(&out_response->result)
                   ? HTTP_STEP_DONE
                   : SERVE_FAIL(
                         exchange, CS_RESULT_LOST,
                         "the write was applied, but the node had no memory to send what "
                         "it read. Do not repeat it. The history may have the previous "
                         "values");
    }
    // With prev-item, the limit may also be that on the size of the items.
    bool has_items = (request->command.op.flags & OPERATION_PREV_ITEM) != 0;
    return out_response->result.status == CS_TOO_MANY && !has_items
               ? refuse_with_limit(exchange, out_response)
               : serve_refuse(exchange, out_response);
}

enum http_step write_serve(struct exchange *exchange)
{
    if (!serve_add_prefix(exchange)) {
        return HTTP_STEP_FAILED;
    }
    struct request request = serve_request_of(exchange);
    if (op_takes(exchange->route.operation, TAKES_VALUE)) {
        request.command.op.value = exchange->request->body;
    }
    struct response response;
    const enum http_step step = write_call(exchange, &request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    put_result(exchange, &response);
    exchange->reply.status = status_http(response.result.status);
    return HTTP_STEP_DONE;
}
