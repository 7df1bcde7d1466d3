/*
 * client_request.c - messages of requests as bytes.
 *
 *   message  request | [request, ...]
 *   request  [id, op, key?, operand?, options?]  key and operand where op takes them
 *   operand  a value, an amount, or the map of a txn (txn.h)
 */
#include "protocol/wire/client_request.h"
#include "protocol/api/lock.h"

#include "base/check.h"
#include "base/text.h"
#include "protocol/wire/arguments.h"
#include "protocol/wire/user.h"

#include <stdio.h>

enum {
    WORD_BYTES_MAX = 32, // longer than any word of the protocol
    OPTIONS_MAX = 16,    // in one request
};

void client_request_pack(struct cs_buffer *out, const struct request *request)
{
    CHECK(op_exists(request->command.op.number));
    uint8_t *to = buffer_reserve(out, 1 + WRITER_U64_BYTES_MAX);
    to = writer_store_array(to, 2 + arguments_count(request->command.op.number));
    writer_commit(out, writer_store_u64(to, request->ticket));
    arguments_pack(out, &request->command);
    struct writer_map map = writer_start_map(out);
    // Sent even if it is 0, which must not select the default.
    writer_put_number(&map, option_row_of(OPTION_TIMEOUT)->word, request->timeout_ms);
    arguments_put_options(&map, request, OPTION_TIMEOUT + 1);
    writer_end_map(&map);
}

/* ---- decoding: a function that returns false has written the reason ---- */

#define X(NAME, name, ...) " " #name
static const char UNKNOWN_OPERATION[] = "op is none of" OPS(X);
#undef X

static bool fail(char *out_reason, const char *reason)
{
    (void)snprintf(out_reason, CLIENT_REASON_BYTES, "%s", reason);
    return false;
}

/* "put has no option "ttl": it takes timeout_ms, leader, ..." */
static bool fail_option(char *out_reason, uint32_t operation, struct cs_view word)
{
    char shown[WORD_BYTES_MAX + 1] = "";
    text_copy_printable(word, shown, sizeof shown);
    int used =
        snprintf(out_reason, CLIENT_REASON_BYTES, "%s has no option \"%s\": it takes",
                 op_row_of(operation)->word, shown);
    const char *before = " ";
    for (enum option_id id = 0; id < OPTION_COUNT; id++) {
        if (option_applies(id, operation)) {
            used += snprintf(out_reason + used, CLIENT_REASON_BYTES - (size_t)used,
                             "%s%s", before, option_row_of(id)->word);
            before = ", ";
        }
    }
    return false;
}

static bool take_option(struct reader *reader, struct request *out, char *out_reason)
{
    struct cs_view word = reader_take_bytes(reader, SIZE_MAX);
    if (reader->has_failed) {
        return fail(out_reason, "the name of an option must be a string");
    }
    enum option_id id = option_find(word);
    if (!option_applies(id, out->command.op.number)) {
        return fail_option(out_reason, out->command.op.number, word);
    }
    struct option_value value = arguments_take_option(reader, id);
    if (reader->has_failed || !option_set(id, value, out)) {
        (void)snprintf(out_reason, CLIENT_REASON_BYTES, "%s must be %s",
                       option_row_of(id)->word, option_hint(id, false).text);
        return false;
    }
    return true;
}

/*
 * A missing key reports revision 0. So if_revision 0 means that the key is absent, while the
 * state machine keeps its rule that it never holds, or old logs would replay differently. A
 * fencing token of 0 means "no lock" and must not match a missing key (K6).
 */
static void interpret_zeros(struct command *command)
{
    if (command->condition == COMMAND_IF_REVISION && command->condition_revision == 0) {
        command->condition = COMMAND_IF_ABSENT;
    }
    if (command->fence.bytes > 0 && command->fence_created == 0) {
        command->fence_created = UINT64_MAX;
    }
}

static bool check_lock(const struct command *put, char *out_reason)
{
    if (put->op.key.bytes > LIMIT_KEY_BYTES - strlen("/" LOCK_MARKER)) {
        return fail(out_reason, "the name of a lock has at most 8178 bytes");
    }
    if (put->condition != COMMAND_IF_ABSENT || put->session != 0) {
        return fail(out_reason, "a lock needs if_absent, and takes no session");
    }
    return operation_is_leased(&put->op) ||
           fail(out_reason,
                "a lock needs ttl_ms or owner, so that it ends if its holder dies");
}

static bool take_options(struct reader *reader, struct request *out, char *out_reason)
{
    uint32_t count = reader_take_map(reader, OPTIONS_MAX);
    if (reader->has_failed) {
        return fail(out_reason, "options are a map of at most 16 pairs");
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!take_option(reader, out, out_reason)) {
            return false;
        }
    }
    interpret_zeros(&out->command);
    if (!operation_fits_lease(&out->command.op)) {
        return fail(out_reason, OPERATION_LEASE_CONFLICT);
    }
    if (out->takes_lock && !check_lock(&out->command, out_reason)) {
        return false;
    }
    return out->command.session == 0 || command_fits_session(&out->command) ||
           fail(out_reason, "a write in a session can have neither prev nor once: a "
                            "session stores no values, and replaces the idempotency key. "
                            "The same holds for prev_item");
}

static void take_operand(struct reader *reader, uint32_t takes, struct command *out)
{
    if ((takes & TAKES_VALUE) != 0) {
        out->op.value = reader_take_bytes(reader, SIZE_MAX);
    } else if ((takes & TAKES_AMOUNT) != 0) {
        out->op.amount = reader_take_i64(reader);
    } else if ((takes & TAKES_BRANCHES) != 0) {
        size_t from = reader->at;
        reader_skip(reader);
        out->branches = reader_since(reader, from); // for txn_unpack()
    }
}

static bool check_user(const struct operation *operation, char *out_reason)
{
    struct user user;
    struct error error;
    bool is_valid = user_unpack_request(operation, &user, &error);
    if (!is_valid) {
        error.text[CLIENT_REASON_BYTES - 1] = '\0';
        memcpy(out_reason, error.text, strlen(error.text) + 1);
    }
    return is_valid;
}

static bool take_request(struct reader *reader, struct request *out, char *out_reason)
{
    struct command *command = &out->command;
    *out = (struct request){.timeout_ms = CLIENT_TIMEOUT_DEFAULT_MS};
    uint32_t fields = reader_take_array(reader, 2, 5);
    out->ticket = reader_take_u64(reader, UINT64_MAX);
    if (reader->has_failed) {
        return fail(out_reason,
                    "a request is [id, op, ...] with 2 to 5 elements, and its "
                    "id an unsigned integer");
    }
    command->op.number = op_find(reader_take_bytes(reader, WORD_BYTES_MAX));
    if (command->op.number == 0) {
        return fail(out_reason, UNKNOWN_OPERATION);
    }
    uint32_t takes = op_row_of(command->op.number)->takes;
    out->command.op.listing.limit =
        (takes & TAKES_PAGE) != 0 ? CLIENT_LIST_DEFAULT_KEYS : 0;
    uint32_t fixed = 1 + arguments_count(command->op.number);
    if (fields != fixed && fields != fixed + 1) {
        return fail(out_reason, "a request is [id, op], then its key and its value if op "
                                "has them, then optionally a map of options");
    }
    if ((takes & TAKES_KEY) != 0) {
        command->op.key = reader_take_bytes(reader, SIZE_MAX);
        bool is_empty = command->op.key.bytes == 0 && (takes & TAKES_PREFIX) == 0;
        reader->has_failed = reader->has_failed || is_empty;
    }
    take_operand(reader, takes, command);
    if (reader->has_failed) {
        return fail(out_reason, "key and value are bin or str, and a key has 1 to 8192 "
                                "bytes; an amount is an integer, a txn a map");
    }
    if (op_changes_users(command->op.number) && !check_user(&command->op, out_reason)) {
        return false;
    }
    return fields == fixed || take_options(reader, out, out_reason);
}

/* A batch gets one response, so it cannot hold a request that blocks, streams or gets none. */
static bool may_share(const struct request *request)
{
    enum op_kind kind = op_row_of(request->command.op.number)->kind;
    return request->wait_ms == 0 && kind != OP_IS_END && kind != OP_IS_WATCH;
}

static bool open_message(struct cs_view bytes,
                         struct client_storage *storage,
                         struct client_message *out_message)
{
    char *reason = out_message->reason;
    struct reader reader = reader_over(bytes, false);
    struct reader inside = reader;
    uint32_t count = 1;
    (void)reader_take_array(&inside, 1, CLIENT_BATCH_REQUESTS_MAX);
    if (inside.has_failed) {
        return fail(reason,
                    "a message is one msgpack array: a request, or a list of 1 to "
                    "1024 requests");
    }
    out_message->is_batch = reader_is_at_array(&inside);
    if (out_message->is_batch) {
        count = reader_take_array(&reader, 1, CLIENT_BATCH_REQUESTS_MAX);
    }
    if (!take_request(&reader, &out_message->first, reason)) {
        return false;
    }
    out_message->rest = reader;
    out_message->storage = storage;
    out_message->taken_count = 0;
    bool is_valid = !out_message->is_batch || may_share(&out_message->first);
    for (uint32_t i = 1; i < count; i++) {
        struct request dropped;
        // cppcheck-suppress uninitvar ; it is only written to
        struct request *request = storage != nullptr ? &storage->requests[i] : &dropped;
        if (!take_request(&reader, request, reason)) {
            return false;
        }
        if (storage != nullptr) {
            storage->ends[i] = reader.at;
        }
        is_valid = is_valid && may_share(request);
    }
    out_message->request_count = count;
    if (!is_valid) {
        return fail(reason,
                    "a request with wait_ms, watch and cancel cannot be in a batch");
    }
    return reader_end(&reader) || fail(reason, "bytes follow the end of the array");
}

bool client_message_open(struct cs_view bytes,
                         struct client_storage *storage,
                         struct client_message *out_message,
                         const char **out_reason)
{
    if (open_message(bytes, storage, out_message)) {
        return true;
    }
    *out_reason = out_message->reason;
    return false;
}

uint64_t client_message_id(struct cs_view bytes)
{
    struct reader reader = reader_over(bytes, false);
    (void)reader_take_array(&reader, 1, UINT32_MAX);
    return reader_take_u64(&reader, UINT64_MAX); // 0 if it fails
}

struct request *client_message_take(struct client_message *message)
{
    uint32_t index = message->taken_count++;
    CHECK(index < message->request_count);
    if (index > 0 && message->storage != nullptr) {
        message->rest.at = message->storage->ends[index];
        return &message->storage->requests[index];
    }
    if (index > 0) {
        bool is_taken = take_request(&message->rest, &message->first, message->reason);
        CHECK(is_taken); // client_message_open() has validated these bytes
    }
    return &message->first;
}

void client_message_move(struct client_message *message, uint8_t *to)
{
    CHECK(message->taken_count > 0);
    size_t bytes = reader_bytes_left(&message->rest);
    memcpy(to, message->rest.bytes.data + message->rest.at, bytes);
    message->rest = reader_over(view_of(to, bytes), false);
    message->storage = nullptr;
}
