/*
 * txn.c - `consens txn`: runs a transaction given in the JSON format of POST /-/txn.
 */
#include "protocol/wire/txn.h"
#include "base/alloc.h"

#include "base/escape.h"
#include "base/json.h"
#include "base/log.h"
#include "cli/commands.h"
#include "cli/console.h"
#include "cli/remote/fencing.h"
#include "cli/remote/input.h"
#include "cli/remote/items.h"
#include "client/request.h"
#include "protocol/wire/in_json.h"

#include <stdlib.h>
#include <string.h>

enum { TEXT_BYTES_MAX = 8 * LIMIT_CASES_BYTES }; // JSON may escape each byte as \u0001

/* ---- the request -------------------------------------------------------------------- */

static void add_operation(consens_request_t *txn, const struct operation *operation)
{
    const struct consens_request step = {.base.command.op = *operation};
    consens_txn_then(txn, &step);
}

/* Each branch becomes the `else` of the previous one. */
static consens_request_t *build(const struct remote *remote,
                                const struct branches *branches)
{
    const struct condition *condition = branches->conditions;
    const struct operation *operation = branches->operations;
    consens_request_t *parts[LIMIT_CASES] = {};
    for (uint32_t i = 0; i < branches->count; i++) {
        parts[i] = consens_request_txn();
        for (uint32_t k = 0; k < branches->sizes[i].condition_count; k++) {
            request_add_condition(parts[i], condition++);
        }
        fencing_add_outer(remote->values[OPTION_FENCE], parts[i]);
        for (uint32_t k = 0; k < branches->sizes[i].operation_count; k++) {
            add_operation(parts[i], operation++);
        }
    }
    for (uint32_t i = branches->count - 1; i > 0; i--) {
        consens_txn_else(parts[i - 1], parts[i]);
        consens_request_destroy(&parts[i]);
    }
    return parts[0];
}

/* NULL: the text is invalid, and an error was printed. */
static consens_request_t *read_txn(const struct remote *remote, struct cs_view text)
{
    struct branches_storage *storage = alloc_bytes(sizeof *storage);
    struct cs_buffer packed = {};
    struct branches branches;
    char reason[IN_JSON_REASON_BYTES] = "";
    consens_request_t *request = nullptr;
    static_assert((int)TXN_REASON_BYTES == (int)IN_JSON_REASON_BYTES, "one buffer");
    if (in_json_read(text, &packed, reason) &&
        txn_unpack(view_of_buffer(&packed), storage, &branches, reason)) {
        request = build(remote, &branches);
    } else {
        log_message("consens txn: %s", reason);
    }
    buffer_fini(&packed);
    free(storage);
    return request;
}

/* ---- the response ------------------------------------------------------------------ */

static void put_result(struct json *json, const struct consens_result *result)
{
    json_open_object(json, nullptr);
    json_put_text(json, "code", consens_code_word(result->code));
    json_put_u64(json, "item_revision", result->item_revision);
    json_put_u64(json, "created_revision", result->created_revision);
    json_put_u64(json, "version", result->version);
    if (result->value != nullptr) {
        json_put_bytes_flat(json, "value", view_of(result->value, result->value_bytes));
    }
    items_put_details(json, result);
    json_close_object(json);
}

static void print_json(const struct remote *remote, const struct consens_answer *answer)
{
    struct cs_buffer line = {};
    struct json json = json_open_line(&line);
    json_put_text(&json, "code", answer->word);
    json_put_u64(&json, "revision", answer->revision);
    if (answer->branch != nullptr) {
        json_put_text(&json, "branch", answer->branch);
    }
    json_open_array(&json, "results");
    for (uint32_t i = 0; i < answer->result_count; i++) {
        put_result(&json, answer->results[i]);
    }
    json_close_array(&json);
    (void)remote;
    (void)json_print_line(&json);
}

/* Appends a space and a JSON object, if the result has items or a count. */
static void put_items(struct cs_buffer *out, const struct consens_result *result)
{
    if (result->item_count > 0 || result->is_dropped || result->has_count) {
        buffer_append(out, " ", 1);
        struct json json = json_open_line(out);
        items_put_details(&json, result);
        json_close_object(&json);
    }
}

/* Prints one line per operation: its outcome, then its value and its items if it has them. */
static void print_text(const struct remote *remote, const struct consens_answer *answer)
{
    struct cs_buffer out = {};
    if (answer->branch != nullptr && strcmp(answer->branch, "then") != 0) {
        // On stderr, because scripts expect one line of stdout per operation.
        log_message("consens %s: a condition failed: branch %s ran", remote->command,
                    answer->branch);
    }
    for (uint32_t i = 0; i < answer->result_count; i++) {
        const struct consens_result *result = answer->results[i];
        const char *word = consens_code_word(result->code);
        buffer_append(&out, word, strlen(word));
        buffer_append(&out, " ", result->value != nullptr);
        escape_append(&out, view_of(result->value, result->value_bytes));
        put_items(&out, result);
        buffer_append(&out, "\n", 1);
    }
    console_print(&out);
}

int cli_run_txn(struct remote *remote)
{
    struct input input = {};
    struct cs_buffer text = {};
    bool is_read = input_open(&input, remote) &&
                   input_read_all(&input, remote, TEXT_BYTES_MAX, &text);
    input_close(&input);
    consens_request_t *request =
        is_read ? read_txn(remote, view_of_buffer(&text)) : nullptr;
    buffer_fini(&text);
    if (request == nullptr) {
        return CLI_USAGE;
    }
    remote->arguments.count = 0; // the file name must not be printed as a key
    return remote_run(remote, request, print_text, print_json);
}
