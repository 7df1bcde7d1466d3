#include "cli/remote/fencing.h"

#include "base/text.h"
#include "client/future.h"
#include "client/request.h"
#include "front/rest/paths.h"

#include <stdlib.h>
#include <string.h>

/* ---- parsing and formatting -------------------------------------------------------- */

bool fencing_parse(struct cs_view text, struct fence *out_fence)
{
    size_t at = text.bytes; // after the last =
    while (at > 0 && text.data[at - 1] != '=') {
        at--;
    }
    return at > 1 &&
           text_parse_u64(view_of(text.data + at, text.bytes - at),
                          &out_fence->created) &&
           text_decode_percent(view_of(text.data, at - 1), out_fence->key,
                               sizeof out_fence->key, &out_fence->key_bytes) &&
           out_fence->key_bytes <= sizeof out_fence->key;
}

void fencing_put(struct cs_buffer *out, struct cs_view key, uint64_t created)
{
    paths_put_value(out, key);
    text_format(out, "=%llu", (unsigned long long)created);
}

/* Returns the list without its innermost token, or an empty view. */
static struct cs_view outer_of(const char *innermost)
{
    // No other thread changes the environment. NOLINTNEXTLINE(concurrency-mt-unsafe)
    const char *all = getenv("CONSENS_FENCES");
    const char *space = all != nullptr ? strrchr(all, ' ') : nullptr;
    bool is_in_use =
        space != nullptr && innermost != nullptr && strcmp(space + 1, innermost) == 0;
    return is_in_use ? view_of(all, (size_t)(space - all)) : view_of(nullptr, 0);
}

struct cs_view fencing_all(const char *innermost)
{
    struct cs_view outer = outer_of(innermost);
    return view_of_text(outer.bytes > 0 ? (const char *)outer.data : innermost);
}

bool fencing_take(struct cs_view *list, struct fence *out_fence)
{
    struct cs_view rest = *list;
    struct cs_view word;
    if (!text_take_part(&rest, ' ', &word) || !fencing_parse(word, out_fence)) {
        return false;
    }
    *list = rest;
    return true;
}

/* ---- requests ---------------------------------------------------------------------- */

void fencing_add_outer(const char *innermost, consens_request_t *txn)
{
    struct cs_view list = outer_of(innermost);
    struct fence fence;
    while (fencing_take(&list, &fence)) {
        consens_txn_if(txn, CONSENS_KEY_CREATED, fence.key, fence.key_bytes,
                       CONSENS_EQUAL, fence.created);
    }
    if (list.bytes > 0) {
        request_refuse(txn, CONSENS_MALFORMED,
                       "CONSENS_FENCES is invalid: expected KEY=TOKEN tokens separated "
                       "by spaces");
    }
}

static bool needs_txn(const char *innermost, const consens_request_t *request)
{
    return outer_of(innermost).bytes > 0 && request_op(request) != OP_TXN &&
           request->base.command.fence.bytes > 0;
}

/* Wraps the write in a transaction, and moves request-level options to the transaction. */
static consens_request_t *wrap(const consens_request_t *write)
{
    const struct command *command = &write->base.command;
    const struct consens_request step = {.base.command.op = command->op,
                                         .refusal = write->refusal,
                                         .reason = write->reason,
                                         .limit = write->limit,
                                         .actual = write->actual};
    consens_request_t *txn = consens_request_txn();
    consens_txn_then(txn, &step);
    if (command->condition != COMMAND_ALWAYS) {
        consens_txn_if(
            txn, CONSENS_KEY_REVISION, command->op.key.data, command->op.key.bytes,
            command->condition == COMMAND_IF_EXISTS ? CONSENS_GREATER : CONSENS_EQUAL,
            command->condition_revision);
    }
    consens_request_set_fence(txn, command->fence.data, command->fence.bytes,
                              command->fence_created);
    if (command->once.bytes > 0) {
        consens_request_set_once(txn, command->once.data, command->once.bytes);
    }
    txn->delivery = write->delivery;
    txn->base.timeout_ms = write->base.timeout_ms;
    txn->base.wait_ms = write->base.wait_ms;
    return txn;
}

consens_future_t *fencing_send(const char *innermost,
                               consens_client_t *client,
                               const consens_request_t *request)
{
    if (!needs_txn(innermost, request)) {
        return consens_send(client, request);
    }
    consens_request_t *txn = wrap(request);
    fencing_add_outer(innermost, txn);
    consens_future_t *future = consens_send(client, txn);
    consens_request_destroy(&txn);
    return future;
}

void fencing_wait(const char *innermost,
                  consens_future_t *future,
                  const consens_request_t *request)
{
    (void)consens_future_get(future);
    struct consens_answer *answer = &future->outcome->answer;
    if (!needs_txn(innermost, request)) {
        return;
    }
    if (answer->code == CONSENS_PRECONDITION_FAILED) {
        answer->detail = request->base.command.condition == COMMAND_ALWAYS
                             ? "a fencing token is stale: one of the nested locks is lost"
                             : "the condition failed, or one of the nested locks is lost";
    }
    if (answer->code != CONSENS_OK || answer->result_count != 1) {
        return;
    }
    const struct consens_result *result = answer->results[0];
    answer->code = result->code;
    answer->word = consens_code_word(result->code);
    answer->item_revision = result->item_revision;
    answer->created_revision = result->created_revision;
    answer->version = result->version;
    answer->value = result->value;
    answer->value_bytes = result->value_bytes;
    answer->items = result->items;
    answer->item_count = result->item_count;
    answer->is_dropped = result->is_dropped;
    if (result->code == CONSENS_NOT_FOUND) {
        answer->applied = CONSENS_APPLIED_NO;
        answer->detail = "the key does not exist";
    }
}
