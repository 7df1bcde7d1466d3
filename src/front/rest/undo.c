/*
 * undo.c - POST /-/undo: asks the engine for one page of an undo (protocol/wire/undo.h). With the
 * option `yes` it then writes the page, as a transaction of the same caller.
 */
#include "protocol/wire/undo.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "front/rest/endpoints.h"
#include "protocol/wire/txn.h"

// Both kinds of call share the request's timeout.
static enum http_step
call(struct exchange *exchange, struct request *request, struct response *out)
{
    exchange->options.request.timeout_ms =
        larger(minus(serve_deadline(exchange), clock_now_ms()), 1);
    request->timeout_ms = exchange->options.request.timeout_ms;
    return serve_call(exchange, request, out);
}

// Copies the page into the exchange's notes.
static enum http_step fetch_page(struct exchange *exchange)
{
    struct request request = serve_request_of(exchange);
    struct response response;
    // One write without a prefix is reverted wherever it was.
    request.command.op.scope.is_all |= exchange->options.prefix.data == nullptr &&
                                       request.command.op.end.bytes == 0 &&
                                       !request.undoing.has_back_to;
    const enum http_step step = call(exchange, &request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    serve_label(exchange, &response);
    if (response.result.status != CS_OK) {
        return serve_refuse(exchange, &response);
    }
    exchange->notes.bytes = 0;
    buffer_append(&exchange->notes, response.result.value.data,
                  response.result.value.bytes);
    return HTTP_STEP_DONE;
}

// *out_response stays as it is if the page writes nothing.
static enum http_step write_page(struct exchange *exchange,
                                 const struct undo_page *page,
                                 struct response *out_response)
{
    struct cs_buffer conditions = {};
    struct cs_buffer operations = {};
    const uint32_t count = undo_page_to_txn(page, &conditions, &operations);
    exchange->body.bytes = 0;
    txn_pack(&exchange->body,
             &(struct txn_form){.conditions = {count, view_of_buffer(&conditions)},
                                .operations = {count, view_of_buffer(&operations)}});
    buffer_fini(&conditions);
    buffer_fini(&operations);
    struct request txn = {
        .command = {.op.number = OP_TXN, .branches = view_of_buffer(&exchange->body)}};
    return count == 0 ? HTTP_STEP_DONE : call(exchange, &txn, out_response);
}

static enum http_step
put_page(struct exchange *exchange, const struct undo_page *page, uint64_t revision)
{
    const bool is_confirmed = exchange->options.request.undoing.is_confirmed;
    uint64_t counts[UNDO_SKIP_CHANGED + 1] = {};
    struct undo_change change;
    struct json json = serve_open_json(exchange);
    json_open_array(&json, "changes");
    for (struct cs_view rest = page->changes; undo_change_take(&rest, &change);) {
        counts[smaller(change.action, UNDO_SKIP_CHANGED)]++;
        if (!is_confirmed || undo_is_skip(change.action)) {
            json_open_object(&json, nullptr);
            undo_change_put_json(&json, &change);
            json_close_object(&json);
        }
    }
    json_close_array(&json);
    json_put_bool(&json, "written", is_confirmed);
    for (enum undo_action action = 0; action <= UNDO_SKIP_CHANGED; action++) {
        json_put_u64(&json, undo_action_word(action), counts[action]);
    }
    json_put_u64(&json, "revision", revision);
    json_put_u64(&json, "as_of", page->as_of);
    json_put_u64(&json, "replaced_bytes", page->replaced_bytes);
    json_put_u64(&json, "room_bytes", page->room_bytes);
    json_put_bool(&json, "more", page->has_more);
    if (page->has_more) {
        json_put_bytes(&json, "after", page->after);
    }
    return serve_close_json(exchange, &json);
}

enum http_step undo_serve(struct exchange *exchange)
{
    if (!serve_add_prefix(exchange)) {
        return HTTP_STEP_FAILED;
    }
    for (;; exchange->undo.attempts++) {
        struct undo_page page;
        struct response response = {};
        enum http_step step =
            exchange->undo.has_page ? HTTP_STEP_DONE : fetch_page(exchange);
        if (step != HTTP_STEP_DONE) {
            return step;
        }
        exchange->undo.has_page = true;
        const bool is_valid = undo_page_unpack(view_of_buffer(&exchange->notes), &page);
        CHECK(is_valid);
        if (exchange->options.request.undoing.is_confirmed) {
            step = write_page(exchange, &page, &response);
        }
        if (step != HTTP_STEP_DONE) {
            return step;
        }
        if (response.revision > 0) {
            serve_label(exchange, &response);
        }
        const enum cs_status status = response.result.status;
        if (status == CS_OK) {
            return put_page(exchange, &page, response.revision);
        }
        if ((status != CS_PRECONDITION && status != CS_NO_OWNER &&
             status != CS_NO_LEASE && status != CS_LOCKED) ||
            exchange->undo.attempts == UNDO_ATTEMPTS) {
            return serve_refuse(exchange, &response);
        }
        exchange->undo.has_page = false;
    }
}
