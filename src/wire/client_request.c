/*
 * client_request.c - messages of requests as bytes.
 *
 *   message  request | [request, ...]
 *   request  [id, op, key?, operand?, options?]  key and operand where op takes them
 *   operand  a value, an amount, or the map of a txn (txn.h)
 */
#include "wire/client_request.h"

#include "base/check.h"
#include "wire/cases.h"
#include "wire/writer.h"

#include <stdio.h>
#include <string.h>

enum {
    WORD_BYTES_MAX = 32, // longer than any op or word of this protocol
    OPTIONS_MAX = 16,    // that are read
};

struct option {
    const char *word;
    uint32_t takes; // what an operation must take to have it; 0: all have it
    void (*take)(struct reader *reader, struct request *out); // fails at a wrong value
    const char *reason;                                       // for a wrong value
};

static void take_true(struct reader *reader)
{
    reader->has_failed = !reader_take_bool(reader) || reader->has_failed;
}

/* ---- conditions -------------------------------------------------------------------- */

/* At most one condition: a second one fails. */
static void set_condition(struct reader *reader, struct request *out, uint32_t condition)
{
    struct command *command = &out->command;
    reader->has_failed = reader->has_failed || command->condition != COMMAND_ALWAYS;
    command->condition = condition;
}

static void take_if_absent(struct reader *reader, struct request *out)
{
    take_true(reader);
    set_condition(reader, out, COMMAND_IF_ABSENT);
}

static void take_if_exists(struct reader *reader, struct request *out)
{
    take_true(reader);
    set_condition(reader, out, COMMAND_IF_EXISTS);
}

/*
 * A missing key reports revision 0, so 0 means that there must be none. The state machine's
 * own rule stays, or old logs would replay differently: there, revision 0 never holds.
 */
static void take_if_revision(struct reader *reader, struct request *out)
{
    uint64_t revision = reader_take_u64(reader, UINT64_MAX);
    out->command.condition_revision = revision;
    set_condition(reader, out, revision == 0 ? COMMAND_IF_ABSENT : COMMAND_IF_REVISION);
}

/* [key, created_revision]. 0 means "no lock", but a missing key would match it (K6). */
static void take_fence(struct reader *reader, struct request *out)
{
    struct command *command = &out->command;
    (void)reader_take_array(reader, 2, 2);
    command->fence = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    uint64_t created = reader_take_u64(reader, UINT64_MAX);
    command->fence_created = created == 0 ? UINT64_MAX : created;
    reader->has_failed = reader->has_failed || command->fence.bytes == 0;
}

/* ---- life times and owners --------------------------------------------------------- */

static void take_ttl(struct reader *reader, struct request *out)
{
    out->command.ttl_ms = reader_take_u64(reader, LIMIT_TTL_MS);
    reader->has_failed = reader->has_failed || out->command.ttl_ms == 0;
}

static void take_owner(struct reader *reader, struct request *out)
{
    out->command.owner = reader_take_bytes(reader, LIMIT_KEY_BYTES);
    reader->has_failed = reader->has_failed || out->command.owner.bytes == 0;
}

static void take_keep(struct reader *reader, struct request *out)
{
    take_true(reader);
    out->command.flags |= OPERATION_KEEPS;
}

static void take_prev(struct reader *reader, struct request *out)
{
    take_true(reader);
    out->command.flags |= OPERATION_PREV;
}

/* ---- other options ----------------------------------------------------------------- */

/* [session, sequence, acknowledged] */
static void take_session(struct reader *reader, struct request *out)
{
    struct command *command = &out->command;
    (void)reader_take_array(reader, 3, 3);
    command->session = reader_take_u64(reader, UINT64_MAX);
    command->sequence = reader_take_u64(reader, UINT64_MAX);
    command->acknowledged = reader_take_u64(reader, UINT64_MAX);
    reader->has_failed = reader->has_failed || command->session == 0 ||
                         command->acknowledged >= command->sequence;
}

static void take_once(struct reader *reader, struct request *out)
{
    out->command.once = reader_take_bytes(reader, LIMIT_ONCE_KEY_BYTES);
    reader->has_failed = reader->has_failed || out->command.once.bytes == 0;
}

static void take_after(struct reader *reader, struct request *out)
{
    out->listing.after = reader_take_bytes(reader, LIMIT_KEY_BYTES);
}

static void take_limit(struct reader *reader, struct request *out)
{
    out->listing.limit = (uint32_t)reader_take_u64(reader, LIMIT_LIST_KEYS);
    reader->has_failed = reader->has_failed || out->listing.limit == 0;
}

static void take_delimiter(struct reader *reader, struct request *out)
{
    struct cs_view text = reader_take_bytes(reader, 1);
    reader->has_failed = reader->has_failed || text.bytes != 1 || text.data[0] == 0;
    out->listing.delimiter = reader->has_failed ? 0 : text.data[0];
}

static void take_keys(struct reader *reader, struct request *out)
{
    take_true(reader);
    out->listing.keys_only = true;
}

static void take_since(struct reader *reader, struct request *out)
{
    out->watching.since = reader_take_u64(reader, UINT64_MAX);
    out->watching.has_since = true;
}

static void take_exact(struct reader *reader, struct request *out)
{
    take_true(reader);
    out->watching.is_exact = true;
}

static void take_every(struct reader *reader, struct request *out)
{
    take_true(reader);
    out->watching.is_every = true;
}

static void take_unless_revision(struct reader *reader, struct request *out)
{
    out->unless_revision = reader_take_u64(reader, UINT64_MAX);
    out->has_unless_revision = true;
}

static void take_consistency(struct reader *reader, struct request *out)
{
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    bool is_local = view_is_text(word, "local");
    reader->has_failed =
        reader->has_failed || (!is_local && !view_is_text(word, "linearizable"));
    out->consistency = is_local ? REQUEST_LOCAL : REQUEST_LINEARIZABLE;
}

static void take_min_revision(struct reader *reader, struct request *out)
{
    out->min_revision = reader_take_u64(reader, UINT64_MAX);
}

static void take_slot(struct reader *reader, struct request *out)
{
    out->snapshot_slot = reader_take_u64(reader, UINT64_MAX);
}

static void take_offset(struct reader *reader, struct request *out)
{
    out->offset = reader_take_u64(reader, UINT64_MAX);
    reader->has_failed = reader->has_failed || out->offset % CLIENT_PART_ALIGN_BYTES != 0;
}

static void take_timeout(struct reader *reader, struct request *out)
{
    out->timeout_ms = reader_take_u64(reader, CLIENT_TIMEOUT_MAX_MS);
    reader->has_failed = reader->has_failed || out->timeout_ms == 0;
}

static void take_wait(struct reader *reader, struct request *out)
{
    out->wait_ms = reader_take_u64(reader, CLIENT_TIMEOUT_MAX_MS);
}

static void take_leader(struct reader *reader, struct request *out)
{
    take_true(reader);
    out->wants_leader = true;
}

static const struct option options[] = {
    {"timeout_ms", TAKES_NOTHING, take_timeout,
     "timeout_ms is an integer from 1 to 60000"},
    {"leader", TAKES_NOTHING, take_leader, "leader is true"},
    {"if_absent", TAKES_CONDITION, take_if_absent,
     "if_absent is true, and the only condition"},
    {"if_exists", TAKES_CONDITION, take_if_exists,
     "if_exists is true, and the only condition"},
    {"if_revision", TAKES_CONDITION, take_if_revision,
     "if_revision is an unsigned integer, and the only condition"},
    {"session", TAKES_SESSION, take_session,
     "session is [session, sequence, acknowledged], with a session that was opened and "
     "acknowledged below sequence"},
    {"wait_ms", TAKES_WAIT, take_wait, "wait_ms is an integer up to 60000"},
    {"fence", TAKES_GUARD, take_fence, "fence is [key, created_revision]"},
    {"once", TAKES_GUARD, take_once, "once is a string of 1 to 128 bytes"},
    {"ttl_ms", TAKES_TTL, take_ttl, "ttl_ms is an integer from 1 to a year"},
    {"owner", TAKES_OWNER, take_owner, "owner is a key"},
    {"keep", TAKES_VALUE | TAKES_FLAGS, take_keep, "keep is true"},
    {"prev", TAKES_FLAGS, take_prev, "prev is true"},
    {"consistency", TAKES_REVISION, take_consistency,
     "consistency is \"linearizable\" or \"local\""},
    {"min_revision", TAKES_REVISION, take_min_revision,
     "min_revision is an unsigned integer"},
    {"unless_revision", TAKES_READING, take_unless_revision,
     "unless_revision is an unsigned integer"},
    {"after", TAKES_PAGE, take_after, "after is a key"},
    {"limit", TAKES_PAGE, take_limit, "limit is an integer from 1 to 10000"},
    {"delimiter", TAKES_PAGE, take_delimiter, "delimiter is one byte, not zero"},
    {"keys", TAKES_KEYS, take_keys, "keys is true"},
    {"since", TAKES_SINCE, take_since, "since is an unsigned integer"},
    {"exact", TAKES_SINCE, take_exact, "exact is true"},
    {"every", TAKES_SINCE, take_every, "every is true"},
    {"slot", TAKES_PART, take_slot, "slot is an unsigned integer"},
    {"offset", TAKES_PART, take_offset, "offset is a multiple of 4096"},
};

enum { OPTION_COUNT = sizeof options / sizeof *options };

/* ---- packing ----------------------------------------------------------------------- */

static void put_text(struct writer_map *map, const char *key, struct cs_view text)
{
    if (text.bytes > 0) {
        writer_put_key(map, key);
        writer_put_bytes(&map->packer, text);
    }
}

/* What the log has only as cases. */
static void put_write_options(struct writer_map *map, const struct command *command)
{
    if (command->ttl_ms != 0) {
        writer_put_number(map, "ttl_ms", command->ttl_ms);
    }
    put_text(map, "owner", command->owner);
    put_text(map, "once", command->once);
    if ((command->flags & OPERATION_KEEPS) != 0) {
        writer_put_true(map, "keep");
    }
    if ((command->flags & OPERATION_PREV) != 0) {
        writer_put_true(map, "prev");
    }
    if (command->fence.bytes > 0) {
        writer_put_key(map, "fence");
        writer_put_array(&map->packer, 2);
        writer_put_bytes(&map->packer, command->fence);
        writer_put_u64(&map->packer, command->fence_created);
    }
}

static void put_page_options(struct writer_map *map, const struct listing *listing)
{
    const uint8_t delimiter = (uint8_t)listing->delimiter;
    put_text(map, "after", listing->after);
    put_text(map, "delimiter", view_of(&delimiter, delimiter != 0 ? 1 : 0));
    if (listing->limit != 0) {
        writer_put_number(map, "limit", listing->limit);
    }
    if (listing->keys_only) {
        writer_put_true(map, "keys");
    }
}

static void put_watch_options(struct writer_map *map, const struct watching *watching)
{
    if (watching->has_since) {
        writer_put_number(map, "since", watching->since);
    }
    if (watching->is_exact) {
        writer_put_true(map, "exact");
    }
    if (watching->is_every) {
        writer_put_true(map, "every");
    }
}

static void put_options(struct cs_buffer *out, const struct request *request)
{
    const struct command *command = &request->command;
    struct writer_map map = writer_start_map(out);
    writer_put_number(&map, "timeout_ms", request->timeout_ms);
    if (command->condition == COMMAND_IF_ABSENT) {
        writer_put_true(&map, "if_absent");
    } else if (command->condition == COMMAND_IF_EXISTS) {
        writer_put_true(&map, "if_exists");
    } else if (command->condition == COMMAND_IF_REVISION) {
        writer_put_number(&map, "if_revision", command->condition_revision);
    }
    if (command->session != 0) {
        writer_put_key(&map, "session");
        writer_put_array(&map.packer, 3);
        writer_put_u64(&map.packer, command->session);
        writer_put_u64(&map.packer, command->sequence);
        writer_put_u64(&map.packer, command->acknowledged);
    }
    put_write_options(&map, command);
    if (request->consistency == REQUEST_LOCAL) {
        writer_put_key(&map, "consistency");
        writer_put_word(&map.packer, "local");
    }
    if (request->min_revision != 0) {
        writer_put_number(&map, "min_revision", request->min_revision);
    }
    if (request->has_unless_revision) {
        writer_put_number(&map, "unless_revision", request->unless_revision);
    }
    put_page_options(&map, &request->listing);
    put_watch_options(&map, &request->watching);
    if (request->snapshot_slot != 0) {
        writer_put_number(&map, "slot", request->snapshot_slot);
        writer_put_number(&map, "offset", request->offset);
    }
    if (request->wait_ms != 0) {
        writer_put_number(&map, "wait_ms", request->wait_ms);
    }
    if (request->wants_leader) {
        writer_put_true(&map, "leader");
    }
    writer_end_map(&map);
}

static bool has_operand(uint32_t takes)
{
    return (takes & (TAKES_VALUE | TAKES_AMOUNT | TAKES_CASES)) != 0;
}

void client_request_pack(struct cs_buffer *out, const struct request *request)
{
    const struct command *command = &request->command;
    const struct op_row *row = op_row_of(command->operation);
    CHECK(row != NULL);
    bool has_key = (row->takes & TAKES_KEY) != 0;
    msgpack_packer packer = writer_over(out);
    writer_put_array(&packer,
                     3U + (has_key ? 1U : 0U) + (has_operand(row->takes) ? 1U : 0U));
    writer_put_u64(&packer, request->ticket);
    writer_put_word(&packer, row->word);
    if (has_key) {
        writer_put_bytes(&packer, command->key);
    }
    if ((row->takes & TAKES_VALUE) != 0) {
        writer_put_bytes(&packer, command->value);
    } else if ((row->takes & TAKES_AMOUNT) != 0) {
        (void)msgpack_pack_int64(&packer, command->amount);
    } else if ((row->takes & TAKES_CASES) != 0) {
        buffer_append(out, command->cases.data,
                      command->cases.bytes); // as the client wrote it
    }
    put_options(out, request);
}

/* ---- unpacking --------------------------------------------------------------------- */

#define X(NAME, name, number, level, kind, takes, has_value) " " #name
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
    for (size_t i = 0; i < word.bytes && i < WORD_BYTES_MAX; i++) {
        bool is_printable = word.data[i] >= ' ' && word.data[i] <= '~';
        shown[i] = is_printable ? (char)word.data[i] : '?';
    }
    int used =
        snprintf(out_reason, CLIENT_REASON_BYTES, "%s has no option \"%s\": it takes",
                 op_row_of(operation)->word, shown);
    const char *before = " ";
    for (size_t i = 0; i < OPTION_COUNT; i++) {
        if (op_takes(operation, options[i].takes)) {
            used += snprintf(out_reason + used, CLIENT_REASON_BYTES - (size_t)used,
                             "%s%s", before, options[i].word);
            before = ", ";
        }
    }
    return false;
}

static const struct option *find_option(uint32_t operation, struct cs_view word)
{
    for (size_t i = 0; i < OPTION_COUNT; i++) {
        if (view_is_text(word, options[i].word)) {
            return op_takes(operation, options[i].takes) ? &options[i] : NULL;
        }
    }
    return NULL;
}

/* One pair. False: *out_reason says why. */
static bool take_option(struct reader *reader, struct request *out, char *out_reason)
{
    struct cs_view word = reader_take_bytes(reader, SIZE_MAX);
    if (reader->has_failed) {
        return fail(out_reason, "the name of an option is a string");
    }
    const struct option *option = find_option(out->command.operation, word);
    if (option == NULL) {
        return fail_option(out_reason, out->command.operation, word);
    }
    option->take(reader, out);
    return !reader->has_failed || fail(out_reason, option->reason);
}

/* False: *out_reason says why. */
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
    return true;
}

static void take_operand(struct reader *reader, uint32_t takes, struct command *out)
{
    if ((takes & TAKES_VALUE) != 0) {
        out->value = reader_take_bytes(reader, SIZE_MAX);
    } else if ((takes & TAKES_AMOUNT) != 0) {
        out->amount = reader_take_i64(reader);
    } else if ((takes & TAKES_CASES) != 0) {
        size_t from = reader->at;
        reader_skip(reader);
        out->cases = reader_since(reader, from); // txn_unpack() looks into it
    }
}

/* False: *out_reason says why. */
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
    command->operation = op_find(reader_take_bytes(reader, WORD_BYTES_MAX));
    if (command->operation == 0) {
        return fail(out_reason, UNKNOWN_OPERATION);
    }
    bool has_key = op_takes(command->operation, TAKES_KEY);
    uint32_t takes = op_row_of(command->operation)->takes;
    out->listing.limit = (takes & TAKES_PAGE) != 0 ? CLIENT_LIST_DEFAULT_KEYS : 0;
    uint32_t fixed = 2U + (has_key ? 1U : 0U) + (has_operand(takes) ? 1U : 0U);
    if (fields != fixed && fields != fixed + 1) {
        return fail(out_reason, "a request is [id, op], then its key and its value if op "
                                "has them, then perhaps a map of options");
    }
    if (has_key) {
        command->key = reader_take_bytes(reader, SIZE_MAX);
        bool is_empty = command->key.bytes == 0 && (takes & TAKES_PREFIX) == 0;
        reader->has_failed = reader->has_failed || is_empty;
    }
    take_operand(reader, takes, command);
    if (reader->has_failed) {
        return fail(out_reason, "key and value are bin or str, and a key has 1 to 1024 "
                                "bytes; an amount is an integer, a txn a map");
    }
    if (fields > fixed && !take_options(reader, out, out_reason)) {
        return false;
    }
    bool has_more = command->once.bytes > 0 || (command->flags & OPERATION_PREV) != 0;
    return command->session == 0 || !has_more ||
           fail(out_reason,
                "a session keeps no values, and needs no second name: a write "
                "in one has neither prev nor once");
}

/* A batch is answered when all of it is. */
static bool may_share(const struct request *request)
{
    return request->wait_ms == 0 && request->command.operation != OP_CANCEL &&
           request->command.operation != OP_WATCH;
}

/* False: out_message->reason says why. */
static bool open_message(struct cs_view bytes, struct client_message *out_message)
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
    out_message->taken_count = 0;
    bool is_sound = !out_message->is_batch || may_share(&out_message->first);
    for (uint32_t i = 1; i < count; i++) {
        struct request request;
        if (!take_request(&reader, &request, reason)) {
            return false;
        }
        is_sound = is_sound && may_share(&request);
    }
    out_message->request_count = count;
    if (!is_sound) {
        return fail(reason,
                    "a request with wait_ms, watch and cancel cannot be in a batch");
    }
    return reader_end(&reader) || fail(reason, "bytes follow the end of the array");
}

bool client_message_open(struct cs_view bytes,
                         struct client_message *out_message,
                         const char **out_reason)
{
    if (open_message(bytes, out_message)) {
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

void client_message_take(struct client_message *message, struct request *out_request)
{
    message->taken_count++;
    if (message->taken_count == 1) {
        *out_request = message->first;
        return;
    }
    bool is_taken = take_request(&message->rest, out_request, message->reason);
    CHECK(is_taken); // client_message_open() has read the very same bytes
}
