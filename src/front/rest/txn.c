// txn.c - POST /-/txn. The body is the map of protocol/wire/txn.h in JSON.
#include "protocol/wire/txn.h"
#include "base/alloc.h"
#include "base/json.h"
#include "front/rest/endpoints.h"
#include "protocol/wire/in_json.h"
#include "protocol/wire/response_json.h"

#include <stdlib.h>

// The operations of the branch with this name. NULL: a stored response does not name it.
static const struct operation *find_operations(const struct branches *branches,
                                               struct cs_view name)
{
    const struct operation *operations = branches->operations;
    for (uint32_t i = 0; i < branches->count; i++) {
        if (view_compare(txn_branch_name(i + 1), name) == 0) {
            return operations;
        }
        operations += branches->sizes[i].operation_count;
    }
    return nullptr;
}

static bool returns_items(const struct operation *operation)
{
    return operation->number == OP_LIST || (operation->flags & OPERATION_PREV_ITEM) != 0;
}

static void put_results(struct exchange *exchange,
                        const struct operation *operations,
                        const struct response *response)
{
    struct cs_view rest = response->results;
    struct key_result result;
    struct json json = serve_open_json(exchange);
    json_put_u64(&json, "revision", response->revision);
    if (response->branch.bytes > 0) {
        json_put_string(&json, "branch", response->branch);
    }
    json_open_array(&json, "results");
    for (uint32_t i = 0; key_result_take(&rest, &result); i++) {
        json_open_object(&json, nullptr);
        response_json_put_state(&json, &result);
        if (result.has_value) {
            json_put_bytes(&json, "value", result.value);
        }
        response_json_put_details(&json, &result);
        if (operations != nullptr && returns_items(&operations[i]) &&
            result.item_count == 0 && !result.has_more_items) {
            json_put_raw(&json, "items", view_of_text("[]"));
        }
        json_close_object(&json);
    }
    json_close_array(&json);
    (void)serve_close_json(exchange, &json);
}

static bool is_presence(const struct condition *condition)
{
    return condition->what == CONDITION_VERSION && condition->number == 0 &&
           condition->end.bytes == 0 &&
           (condition->relation == RELATION_EQUAL ||
            condition->relation == RELATION_GREATER);
}

// In the syntax of a request.
static void put_condition(struct json *json, const struct condition *condition)
{
    bool is_absent = condition->relation == RELATION_EQUAL;
    json_open_array(json, "condition");
    json_put_text(json, nullptr,
                  !is_presence(condition) ? txn_what_word(condition->what)
                  : is_absent             ? "absent"
                                          : "exists");
    json_put_bytes(json, nullptr, condition->key);
    if (!is_presence(condition)) {
        json_put_text(json, nullptr, txn_relation_word(condition->relation));
        if (condition_is_textual(condition)) {
            json_put_bytes(json, nullptr, condition->text);
        } else if (condition_is_signed(condition)) {
            json_put_i64(json, nullptr, (int64_t)condition->number);
        } else {
            json_put_u64(json, nullptr, condition->number);
        }
    }
    if (condition->end.bytes > 0) {
        json_open_object(json, nullptr);
        json_put_bytes(json, "end", condition->end);
        json_close_object(json);
    }
    json_close_array(json);
}

// The actual operand; for "absent" the revision. null: the key is missing, unless "dropped".
static void put_found(struct json *json,
                      const struct condition *condition,
                      const struct key_result *found)
{
    bool is_text = condition_is_textual(condition) || condition->what == CONDITION_NUMBER;
    const bool is_count = condition->what == CONDITION_COUNT;
    if (!found->has_value && (is_count || (is_text && found->version > 0))) {
        // It is long, or an erasure has dropped it from the stored response.
        json_put_null(json, "found");
        json_put_bool(json, "dropped", true);
    } else if (is_count) {
        json_put_raw(json, "found", found->value);
    } else if (found->version == 0) {
        json_put_null(json, "found");
    } else if (is_text) {
        json_put_bytes(json, "found", found->value);
    } else if (condition->what == CONDITION_LEASE) {
        json_put_i64(json, "found", (int64_t)found->lease);
    } else {
        json_put_u64(json, "found",
                     is_presence(condition)                 ? found->item_revision
                     : condition->what == CONDITION_VERSION ? found->version
                     : condition->what == CONDITION_CREATED ? found->created_revision
                                                            : found->item_revision);
    }
}

static void put_failed(struct json *json,
                       const struct condition *condition,
                       const struct key_result *found)
{
    json_open_object(json, nullptr);
    put_condition(json, condition);
    put_found(json, condition, found);
    json_close_object(json);
}

// The response has a result for each condition, and after those of a branch one for the fence.
static void name_failed(struct exchange *exchange,
                        const struct branches *branches,
                        const struct response *response)
{
    struct cs_buffer *body = &exchange->body;
    struct cs_view rest = response->results;
    const struct condition fence = command_fence(&exchange->options.request.command);
    struct key_result found;
    body->bytes = 0;
    struct json json = json_over(body);
    json_open_array(&json, nullptr);
    const struct condition *condition = branches->conditions;
    for (uint32_t i = 0; i < branches->count; i++) {
        for (uint32_t k = 0; k < branches->sizes[i].condition_count; k++, condition++) {
            if (key_result_take(&rest, &found) && found.status != CS_OK) {
                put_failed(&json, condition, &found);
            }
        }
        if (fence.key.bytes > 0 && key_result_take(&rest, &found) &&
            found.status != CS_OK) {
            put_failed(&json, &fence, &found);
        }
    }
    json_close_array(&json);
    // The refusal is written into the body.
    struct cs_buffer *notes = &exchange->notes;
    notes->bytes = 0;
    buffer_append(notes, body->data, body->bytes);
    exchange->failed = view_of_buffer(notes);
}

static enum http_step serve_in(struct exchange *exchange,
                               struct branches_storage *storage)
{
    struct request request = serve_request_of(exchange);
    struct response response;
    struct branches branches;
    char reason[IN_JSON_REASON_BYTES];
    bool is_read = exchange->call.is_open; // by the endpoint's first run
    exchange->notes.bytes = is_read ? exchange->notes.bytes : 0;
    if (!is_read && !in_json_read(exchange->request->body, &exchange->notes, reason)) {
        exchange->refusal.status = CS_MALFORMED;
        refusal_take_detail(&exchange->refusal, view_of_text(reason));
        return HTTP_STEP_FAILED;
    }
    request.command.branches = view_of_buffer(&exchange->notes);
    // An invalid transaction is forwarded, too: the client port rejects it, as for any client.
    bool is_valid = txn_unpack(request.command.branches, storage, &branches, reason);
    request.is_lock_txn = is_valid && txn_takes_lock(&branches);
    const enum http_step step = serve_call(exchange, &request, &response);
    if (step != HTTP_STEP_DONE) {
        return step;
    }
    serve_label(exchange, &response);
    if (is_valid && response.result.status == CS_PRECONDITION) {
        name_failed(exchange, &branches, &response);
    }
    if (response.result.status != CS_OK) {
        return serve_refuse(exchange, &response);
    }
    put_results(exchange,
                is_valid ? find_operations(&branches, response.branch) : nullptr,
                &response);
    return HTTP_STEP_DONE;
}

enum http_step txn_serve(struct exchange *exchange)
{
    struct branches_storage *storage = alloc_bytes(sizeof *storage);
    const enum http_step step = serve_in(exchange, storage);
    free(storage);
    return step;
}
