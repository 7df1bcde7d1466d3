#include "client/request.h"

#include "base/alloc.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/text.h"
#include "protocol/api/prefix.h"
#include "protocol/wire/txn.h"

#include <stdio.h>
#include <stdlib.h>

static_assert((int)CONSENS_KEY_BYTES_MAX == (int)LIMIT_SHORT_KEY_BYTES, "client.h");
static_assert((int)CONSENS_LONG_KEY_BYTES_MAX == (int)LIMIT_KEY_BYTES, "client.h");
static_assert((int)CONSENS_VALUE_BYTES_MAX == (int)LIMIT_VALUE_BYTES, "client.h");
static_assert((int)CONSENS_TIMEOUT_MS == (int)CLIENT_TIMEOUT_DEFAULT_MS, "protocol.md");
static_assert((int)CONSENS_TIMEOUT_MAX_MS == (int)CLIENT_TIMEOUT_MAX_MS, "protocol.md");
static_assert((int)CONSENS_IF_REVISION == (int)COMMAND_IF_REVISION, "same numbers");
static_assert((int)CONSENS_LOCAL == (int)REQUEST_LOCAL, "same numbers");

enum {
    FAILOVER_SHARE = 4,
    FAILOVER_MIN_MS = 20,
    FAILOVER_MAX_MS = 1000, // an election takes much less
};

void request_refuse(struct consens_request *request,
                    enum consens_code code,
                    const char *reason)
{
    if (request->refusal == CONSENS_OK) {
        request->refusal = code;
        request->reason = alloc_text(reason);
    }
}

/* ---- long keys: the request may ask for them after it has named one ---- */

static bool all_want_long_keys;

void requests_ask_for_long_keys(void)
{
    all_want_long_keys = true;
}

void consens_request_set_long_keys(consens_request_t *request)
{
    request->base.wants_long_keys = true;
}

struct long_key request_find_long_key(const struct consens_request *request)
{
    const struct command *command = &request->base.command;
    size_t limit = LIMIT_SHORT_KEY_BYTES - op_suffix_bytes(command->op.number);
    if (command->op.key.bytes > limit) {
        return (struct long_key){command->op.key.bytes, limit, CONSENS_KEY_TOO_LONG};
    }
    size_t bytes = larger(operation_longest_key(&command->op), command->fence.bytes);
    if (bytes > LIMIT_SHORT_KEY_BYTES) {
        return (struct long_key){bytes, LIMIT_SHORT_KEY_BYTES, CONSENS_MALFORMED};
    }
    return request->in_parts;
}

/* Its refusal is CONSENS_OK if the request is valid or has another defect. */
static struct long_key find_unwanted_key(const struct consens_request *request)
{
    if (request->base.wants_long_keys || request->refusal != CONSENS_OK) {
        return (struct long_key){};
    }
    return request_find_long_key(request);
}

bool request_may_get_long_keys(const struct consens_request *request)
{
    uint32_t op = request_op(request);
    // A request that names one needs no option.
    return request->base.wants_long_keys && request->in_parts.bytes == 0 &&
           operation_longest_key(&request->base.command.op) <= LIMIT_SHORT_KEY_BYTES &&
           (op == OP_GET || op == OP_HEAD || op == OP_LIST || op == OP_WATCH ||
            request->has_reads ||
            (request->base.command.op.flags & OPERATION_PREV_ITEM) != 0);
}

/* ---- creating ------------------------------------------------------------------------- */

static const enum option_id TEXT_OPTIONS[REQUEST_CONDITIONS] = {
    [REQUEST_OWNER] = OPTION_OWNER, [REQUEST_FENCE] = OPTION_FENCE,
    [REQUEST_ONCE] = OPTION_ONCE,   [REQUEST_AFTER] = OPTION_AFTER,
    [REQUEST_END] = OPTION_END,     [REQUEST_OWNED_BY] = OPTION_OWNED_BY,
    [REQUEST_STATE] = OPTION_STATE,
};

/* Copies the key and the value to `storage`. */
static void move_arguments(struct operation *operation, uint8_t *storage)
{
    store_view(storage, operation->key);
    store_view(storage + operation->key.bytes, operation->value);
    operation->key.data = storage;
    operation->value.data = storage + operation->key.bytes;
}

/* Copies the option's text, if it is set, into the request's buffer for it. */
static void own_text(struct consens_request *request, enum request_text index)
{
    struct cs_buffer *text = &request->texts[index];
    struct option_value value;
    if (option_get(TEXT_OPTIONS[index], &request->base, &value)) {
        text->bytes = 0;
        buffer_append(text, value.text.data, value.text.bytes);
        value.text = view_of_buffer(text);
        option_store(TEXT_OPTIONS[index], value, &request->base);
    }
}

static void set_key(struct consens_request *request, struct cs_view key)
{
    if (op_accepts_key(request_op(request), key.bytes)) {
        request->base.command.op.key = key;
    } else if (key.bytes == 0) {
        request_refuse(request, CONSENS_MALFORMED,
                       "the key is empty: a key has 1 to 8192 bytes");
    } else {
        request_refuse(request, CONSENS_KEY_TOO_LONG,
                       op_suffix_bytes(request_op(request)) > 0
                           ? "the key is too long: a key has 1 to 8192 bytes, including "
                             "the generated suffix"
                           : "the key is too long: a key has 1 to 8192 bytes");
        request->limit = LIMIT_KEY_BYTES - op_suffix_bytes(request_op(request));
        request->actual = key.bytes;
    }
}

static void set_value(struct consens_request *request, struct cs_view value)
{
    if (value.bytes <= CONSENS_VALUE_BYTES_MAX) {
        request->base.command.op.value = value;
    } else {
        request_refuse(request, CONSENS_TOO_LARGE,
                       "the value is too large: it has at most 1.5 MiB");
        request->limit = CONSENS_VALUE_BYTES_MAX;
        request->actual = value.bytes;
    }
}

struct consens_request *request_of(uint32_t operation,
                                   const void *key,
                                   size_t key_bytes,
                                   const void *value,
                                   size_t value_bytes)
{
    struct consens_request *request = alloc_zeroed(1, sizeof *request);
    request->base.command.op.number = operation;
    request->base.timeout_ms = CONSENS_TIMEOUT_MS;
    request->base.wants_long_keys = all_want_long_keys;
    if (op_takes(operation, TAKES_KEY)) {
        set_key(request, view_of(key, key_bytes));
    }
    if (op_takes(operation, TAKES_VALUE)) {
        set_value(request, view_of(value, value_bytes));
    }
    size_t bytes = request_payload_bytes(request);
    if (bytes > 0) {
        move_arguments(&request->base.command.op, buffer_extend(&request->bytes, bytes));
    }
    return request;
}

// consens_request_put() and the other constructors of client.h, by the shapes in
// protocol/api/ops.h. clang-format off
#define SHAPE_VOID(function, operation)                                                  \
    consens_request_t *function(void)                                                    \
    {                                                                                    \
        return request_of(operation, nullptr, 0, nullptr, 0);                            \
    }
#define SHAPE_KEY(function, operation)                                                   \
    consens_request_t *function(const void *key, size_t key_bytes)                       \
    {                                                                                    \
        return request_of(operation, key, key_bytes, nullptr, 0);                        \
    }
#define SHAPE_KEY_VALUE(function, operation)                                             \
    consens_request_t *function(const void *key, size_t key_bytes, const void *value,    \
                                size_t value_bytes)                                      \
    {                                                                                    \
        return request_of(operation, key, key_bytes, value, value_bytes);                \
    }
#define SHAPE_KEY_AMOUNT(function, operation)                                            \
    consens_request_t *function(const void *key, size_t key_bytes, int64_t amount)       \
    {                                                                                    \
        consens_request_t *request = request_of(operation, key, key_bytes, nullptr, 0);  \
        request->base.command.op.amount = amount;                                        \
        return request;                                                                  \
    }
#define COLUMN_LIBRARY(shape) SHAPE_##shape
#define COLUMN_NO_LIBRARY(function, operation)
#define X(NAME, name, number, level, kind, right, takes, returns, state, http, library,  \
          cli)                                                                           \
    COLUMN_##library(consens_request_##name, OP_##NAME)
OPS(X)
#undef X
// clang-format on

void request_set_option(struct consens_request *request,
                        enum option_id id,
                        struct option_value value)
{
    const char *word = option_row_of(id)->word;
    char reason[CLIENT_REASON_BYTES];
    if (!option_applies(id, request_op(request))) {
        (void)snprintf(reason, sizeof reason, "%s has no option %s",
                       op_row_of(request_op(request))->word, word);
        request_refuse(request, CONSENS_MALFORMED, reason);
        return;
    }
    if (id != OPTION_TIMEOUT && id != OPTION_CONSISTENCY &&
        id != OPTION_UNLESS_REVISION) {
        request->has_special_option = true;
    }
    if (option_row_of(id)->takes == TAKES_CONDITION) {
        request->base.command.condition = COMMAND_ALWAYS;
    }
    if (!option_set(id, value, &request->base)) {
        bool is_fence = option_row_of(id)->form == FORM_FENCE;
        (void)snprintf(reason, sizeof reason, "%s must be %s", word,
                       is_fence ? "a key of 1 to 8192 bytes"
                                : option_hint(id, false).text);
        request_refuse(request, CONSENS_MALFORMED, reason);
        return;
    }
    for (enum request_text index = 0; index < REQUEST_CONDITIONS; index++) {
        if (TEXT_OPTIONS[index] == id) {
            own_text(request, index);
        }
    }
}

/* ---- retries -------------------------------------------------------------------------- */

bool request_is_write(const struct consens_request *request)
{
    if (request_op(request) == OP_TXN) {
        return request->has_write || request->base.command.once.bytes > 0;
    }
    return request_op(request) != OP_SESSION &&
           (op_is_write(request_op(request)) ||
            op_row_of(request_op(request))->kind == OP_IS_ORDER);
}

/* A blocking write in a session could wait for a lock that its own lost attempt has taken. */
bool request_is_in_session(const struct consens_request *request)
{
    return op_takes(request_op(request), TAKES_SESSION) &&
           request->delivery == CONSENS_EXACTLY_ONCE && request->base.wait_ms == 0 &&
           command_fits_session(&request->base.command);
}

/*
 * A touch is idempotent without one, unless it compares the revision that its TTL may change. With
 * one, a txn that only reads would enter the log.
 */
bool request_needs_once(const struct consens_request *request)
{
    const struct command *command = &request->base.command;
    const bool is_idempotent =
        op_effect(request_op(request)) == EFFECT_RENEWS &&
        (command->op.ttl_ms == 0 || command->condition != COMMAND_IF_REVISION);
    return request_is_write(request) && op_takes(request_op(request), TAKES_GUARD) &&
           !is_idempotent && request->delivery == CONSENS_EXACTLY_ONCE &&
           !request_is_in_session(request) && command->once.bytes == 0;
}

bool request_is_repeatable(const struct consens_request *request)
{
    bool is_once = op_takes(request_op(request), TAKES_GUARD) &&
                   request->delivery == CONSENS_EXACTLY_ONCE;
    return !request_is_write(request) || is_once || request_is_in_session(request) ||
           request->base.command.once.bytes > 0 ||
           op_changes_members(request_op(request));
}

bool request_names_revision(const struct consens_request *request)
{
    const struct request *base = &request->base;
    return request->compares_revision || base->command.condition_revision != 0 ||
           base->command.fence.bytes > 0 || base->min_revision != 0 ||
           base->past.revision != 0 || base->past.preferred != 0 ||
           base->undoing.has_back_to || base->undoing.has_as_of;
}

bool request_suits_any_cluster(const struct consens_request *request)
{
    const struct request *base = &request->base;
    uint32_t kind = op_row_of(request_op(request))->kind;
    return kind == OP_IS_LOCAL ||
           (kind == OP_IS_READ && base->consistency == REQUEST_LOCAL &&
            !base->has_unless_revision && !request_names_revision(request));
}

uint64_t request_failover_ms(const struct consens_request *request)
{
    // Only this node has the snapshot, and each retry would transfer a part again.
    if (request_op(request) == OP_SNAPSHOT) {
        return request->base.timeout_ms;
    }
    uint64_t share_ms = request->base.timeout_ms / FAILOVER_SHARE;
    return smaller(larger(share_ms, FAILOVER_MIN_MS), FAILOVER_MAX_MS);
}

/* ---- inspecting -------------------------------------------------------------------- */

enum consens_code consens_request_check(const consens_request_t *request)
{
    return request->refusal != CONSENS_OK ? request->refusal
                                          : find_unwanted_key(request).refusal;
}

const void *consens_request_key(const consens_request_t *request, size_t *out_bytes)
{
    size_t bytes = request->base.command.op.key.bytes;
    bool is_wanted = request->base.wants_long_keys || bytes <= CONSENS_KEY_BYTES_MAX;
    *out_bytes = is_wanted ? bytes : 0;
    return *out_bytes > 0 ? request->base.command.op.key.data : nullptr;
}

const void *consens_request_value(const consens_request_t *request, size_t *out_bytes)
{
    *out_bytes = request->base.command.op.value.bytes;
    return *out_bytes > 0 ? request->base.command.op.value.data : nullptr;
}

static void format_bytes(struct cs_buffer *text, const char *before, struct cs_view bytes)
{
    text_format(text, "%s\"", before);
    for (size_t i = 0; i < bytes.bytes; i++) {
        unsigned byte = bytes.data[i];
        bool is_plain = byte >= 0x20 && byte < 0x7f && byte != '"' && byte != '\\';
        text_format(text, is_plain ? "%c" : "\\x%02x", byte);
    }
    text_format(text, "\"");
}

static void
format_option(struct cs_buffer *text, const struct request *request, enum option_id id)
{
    enum option_form form = option_row_of(id)->form;
    struct option_value value;
    if (!option_get(id, request, &value)) {
        return;
    }
    text_format(text, " %s", option_row_of(id)->word);
    if (id == OPTION_CONSISTENCY) {
        text_format(text, "=local");
    } else if (form == FORM_TEXT || form == FORM_FENCE) {
        format_bytes(text, "=", value.text);
    } else if (form != FORM_FLAG) {
        text_format(text, "=%llu", (unsigned long long)value.number);
    }
}

static void format_options(struct cs_buffer *text, const struct consens_request *request)
{
    static const enum option_id ORDER[] = {
        OPTION_IF_ABSENT,
        OPTION_IF_EXISTS,
        OPTION_IF_REVISION,
        OPTION_CONSISTENCY,
        OPTION_MIN_REVISION,
        OPTION_UNLESS_REVISION,
        OPTION_TTL,
        OPTION_OWNER,
        OPTION_FENCE,
        OPTION_ONCE,
        OPTION_AFTER,
        OPTION_KEEP,
        OPTION_PREV,
        OPTION_LIMIT,
        OPTION_DELIMITER,
        OPTION_KEYS,
        OPTION_SINCE,
        OPTION_EXACT,
        OPTION_EVERY,
        OPTION_LATEST,
        OPTION_END,
        OPTION_COUNT_KEYS,
        OPTION_OWNED_BY,
        OPTION_REVISION,
        OPTION_PREFER_REVISION,
        OPTION_PREV_ITEM,
        OPTION_KEEP_VALUE,
        OPTION_MUST_EXIST,
        OPTION_WAIT,
        OPTION_TIMEOUT,
    };
    uint64_t created = request->base.command.fence_created;
    for (size_t i = 0; i < sizeof ORDER / sizeof ORDER[0]; i++) {
        format_option(text, &request->base, ORDER[i]);
        if (ORDER[i] == OPTION_IF_REVISION && request->delivery == CONSENS_AT_MOST_ONCE) {
            text_format(text, " at_most_once");
        } else if (ORDER[i] == OPTION_ONCE && created != 0) {
            text_format(text, " fence_created=%llu", (unsigned long long)created);
        }
    }
}

static void format_operand(struct cs_buffer *text, const struct consens_request *request)
{
    if (op_takes(request_op(request), TAKES_VALUE)) {
        text_format(text, " %zu bytes", request->base.command.op.value.bytes);
    } else if (op_takes(request_op(request), TAKES_AMOUNT)) {
        text_format(text, " %lld", (long long)request->base.command.op.amount);
    } else if (op_takes(request_op(request), TAKES_BRANCHES)) {
        text_format(text, " %u conditions, %u operations", request->condition_count,
                    request->operation_count);
    }
}

size_t consens_request_format(const consens_request_t *request,
                              char *out_text,
                              size_t text_bytes)
{
    struct cs_buffer text = {};
    text_format(&text, "%s", op_row_of(request_op(request))->word);
    if (op_takes(request_op(request), TAKES_KEY)) {
        format_bytes(&text, " ", request->base.command.op.key);
    }
    format_operand(&text, request);
    format_options(&text, request);
    size_t count = text.bytes;
    if (text_bytes > 0) {
        size_t kept = smaller(count, text_bytes - 1);
        memcpy(out_text, text.data, kept);
        out_text[kept] = '\0';
    }
    buffer_fini(&text);
    return count;
}

/* ---- copying, destroying ----------------------------------------------------------- */

static struct txn_list
list_of(const struct consens_request *txn, int text, uint32_t count)
{
    return (struct txn_list){count, view_of_buffer(&txn->texts[text])};
}

void request_pack_txn(const struct consens_request *request, struct cs_buffer *out)
{
    struct txn_form form = {
        .conditions = list_of(request, REQUEST_CONDITIONS, request->condition_count),
        .operations = list_of(request, REQUEST_OPERATIONS, request->operation_count),
        .others = list_of(request, REQUEST_OTHERS, request->other_count),
    };
    if (request->other_count == 0) {
        form.other_txn = form.others.elements;
    }
    txn_pack(out, &form);
}

void request_init_copy(struct consens_request *copy,
                       const struct consens_request *request,
                       uint8_t *storage)
{
    copy->base = request->base;
    memset(&copy->bytes, 0, sizeof *copy - offsetof(struct consens_request, bytes));
    copy->delivery = request->delivery;
    copy->has_write = request->has_write;
    copy->cluster = request->cluster;
    copy->compares_revision = request->compares_revision;
    copy->has_reads = request->has_reads;
    copy->has_special_option = request->has_special_option;
    copy->fails_if_full = request->fails_if_full;
    copy->limit = request->limit;
    copy->actual = request->actual;
    if (request->refusal != CONSENS_OK) {
        request_refuse(copy, request->refusal, request->reason);
    }
    const struct long_key unwanted = find_unwanted_key(request);
    if (unwanted.refusal != CONSENS_OK) {
        request_refuse(copy, unwanted.refusal,
                       "a key is too long: it has 1 to 1024 bytes, or up to 8192 with "
                       "consens_request_set_long_keys()");
        copy->limit = unwanted.limit;
        copy->actual = unwanted.bytes;
    }
    move_arguments(&copy->base.command.op, storage);
    for (enum request_text index = 0; index < REQUEST_CONDITIONS; index++) {
        if (request->texts[index].data != nullptr) {
            own_text(copy, index);
        }
    }
    if (op_takes(request_op(request), TAKES_BRANCHES)) {
        request_pack_txn(request, &copy->bytes);
        copy->base.command.branches = view_of_buffer(&copy->bytes);
    }
}

void request_fini(struct consens_request *request)
{
    buffer_fini(&request->bytes);
    for (int i = 0; i < REQUEST_TEXTS; i++) {
        if (request->texts[i].data != nullptr) {
            buffer_fini(&request->texts[i]);
        }
    }
    free(request->reason);
}

void consens_request_destroy(consens_request_t **request_slot)
{
    struct consens_request *request = request_slot != nullptr ? *request_slot : nullptr;
    if (request == nullptr) {
        return;
    }
    request_fini(request);
    free(request);
    *request_slot = nullptr;
}
