/*
 * client_response.c - responses as msgpack.
 *
 *   response       98 id code revision item_revision created_revision version value|nil info|nil
 *   item           97 key value|nil modified created version ttl_ms owner
 *                  98 ... lease | 99 ... lease previous | 9a ... lease previous|nil user
 *                  92 key reason | 93 ... previous | 94 ... previous|nil user     a deleted key
 *                  91 key                             a common prefix
 *   sent result    95 code item_revision created_revision version value|nil
 *   stored result  96 status item_revision created_revision version has_value value
 *
 * Either result may end with a map of the fields that the info of a response has for its key. A
 * sent one has it only if it is not empty; so has a stored one, which then has 7 elements.
 *
 * A code is the status as a word. Stored results are part of snapshots and of the state's digest.
 */
#include "protocol/wire/client_response.h"

#include "base/offset.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

enum {
    RESPONSE_FIELDS = 8,
    ITEM_FIELDS = 7,
    DELETED_ITEM_FIELDS = 2,
    SENT_RESULT_FIELDS = 5,
    STORED_RESULT_FIELDS = 6,
    INFO_PAIRS_MAX = 64,
    WORD_BYTES_MAX = 64,
};

static const char *const REASONS[CHANGE_REASONS] = {
    [REASON_DELETED] = "deleted",
    [REASON_EXPIRED] = "expired",
    [REASON_OWNER_DELETED] = "owner",
};

static const char *const EVENTS[WATCH_EVENT_OTHER] = {
    [WATCH_EVENT_CHANGES] = "changes",
    [WATCH_EVENT_SKIPPED] = "skipped",
    [WATCH_EVENT_RESET] = "reset",
    [WATCH_EVENT_SYNC] = "sync",
};

const char *change_reason_word(enum change_reason reason)
{
    return REASONS[reason];
}

static void put_value(struct cs_buffer *out, bool has_value, struct cs_view value)
{
    if (has_value) {
        writer_put_bytes(out, value);
    } else {
        writer_put_nil(out);
    }
}

/* False: the value is nil. */
static bool take_value(struct reader *reader, struct cs_view *out_value)
{
    bool has_value = !reader_take_nil(reader);
    if (has_value) {
        *out_value = reader_take_bytes(reader, SIZE_MAX);
    }
    return has_value;
}

/* Removes the bytes that were read from `rest`, unless reading failed. */
static bool advance(struct cs_view *rest, const struct reader *reader)
{
    if (!reader->has_failed) {
        *rest = view_of(rest->data + reader->at, rest->bytes - reader->at);
    }
    return !reader->has_failed;
}

/* ---- results --------------------------------------------------------------------------- */

static void put_revisions(struct cs_buffer *out, const struct key_result *result)
{
    writer_put_u64(out, result->item_revision);
    writer_put_u64(out, result->created_revision);
    writer_put_u64(out, result->version);
}

static void take_revisions(struct reader *reader, struct key_result *out)
{
    out->item_revision = reader_take_u64(reader, UINT64_MAX);
    out->created_revision = reader_take_u64(reader, UINT64_MAX);
    out->version = reader_take_u64(reader, UINT64_MAX);
}

/* CS_STATUS_COUNT: the word is unknown. */
static enum cs_status find_status(struct cs_view word)
{
#define X(name, text, ...)                                                               \
    if (word.bytes == sizeof(text) - 1 &&                                                \
        memcmp(word.data, text, sizeof(text) - 1) == 0) {                                \
        return name;                                                                     \
    }
    CS_STATUS_LIST(X)
#undef X
    return CS_STATUS_COUNT;
}

/* The packed elements of an array, without its header. */
static struct cs_view take_elements(struct reader *reader, uint32_t *out_count)
{
    *out_count = reader_take_array(reader, 0, UINT32_MAX);
    size_t from = reader->at;
    for (uint32_t i = 0; i < *out_count && !reader->has_failed; i++) {
        reader_skip(reader);
    }
    return reader_since(reader, from);
}

static inline bool has_details(const struct key_result *result)
{
    return result->ttl_ms != 0 || result->ttl_left_ms != 0 || result->owner.bytes > 0 ||
           result->lease != 0 || result->item_count > 0 || result->has_more_items ||
           result->has_count || result->user.bytes > 0;
}

static inline void
put_unless_zero(struct writer_map *map, const char *key, uint64_t number)
{
    if (number != 0) {
        writer_put_number(map, key, number);
    }
}

static void put_details(struct writer_map *map, const struct key_result *result)
{
    put_unless_zero(map, "ttl_ms", result->ttl_ms);
    put_unless_zero(map, "ttl_left_ms", result->ttl_left_ms);
    put_unless_zero(map, "lease", result->lease);
    if (result->owner.bytes > 0) {
        writer_put_key(map, "owner");
        writer_put_bytes(map->out, result->owner);
    }
    if (result->user.bytes > 0) {
        writer_put_key(map, "user");
        writer_put_bytes(map->out, result->user);
    }
    if (result->item_count > 0) {
        writer_put_key(map, "items");
        writer_put_array(map->out, result->item_count);
        buffer_append(map->out, result->items.data, result->items.bytes);
    }
    if (result->has_more_items) {
        writer_put_true(map, "more_items");
    }
    if (result->has_count) {
        writer_put_number(map, "count", result->count);
    }
}

static void maybe_put_details(struct cs_buffer *out, const struct key_result *result)
{
    if (has_details(result)) {
        struct writer_map map = writer_start_map(out);
        put_details(&map, result);
        writer_end_map(&map);
    }
}

/* Skips the value of an unknown key. */
static void take_detail(struct reader *reader, struct cs_view key, struct key_result *out)
{
    if (view_is_text(key, "ttl_ms")) {
        out->ttl_ms = reader_take_u64(reader, UINT64_MAX);
    } else if (view_is_text(key, "ttl_left_ms")) {
        out->ttl_left_ms = reader_take_u64(reader, UINT64_MAX);
    } else if (view_is_text(key, "lease")) {
        out->lease = reader_take_u64(reader, UINT64_MAX);
    } else if (view_is_text(key, "owner")) {
        out->owner = reader_take_bytes(reader, SIZE_MAX);
    } else if (view_is_text(key, "user")) {
        out->user = reader_take_bytes(reader, SIZE_MAX);
    } else if (view_is_text(key, "items")) {
        out->items = take_elements(reader, &out->item_count);
    } else if (view_is_text(key, "more_items")) {
        out->has_more_items = reader_take_bool(reader);
    } else if (view_is_text(key, "count")) {
        out->has_count = true;
        out->count = reader_take_u64(reader, UINT64_MAX);
    } else {
        reader_skip(reader);
    }
}

void key_result_pack(struct cs_buffer *out, const struct key_result *result)
{
    writer_put_array(out, STORED_RESULT_FIELDS + (has_details(result) ? 1 : 0));
    writer_put_u64(out, result->status);
    put_revisions(out, result);
    writer_put_u64(out, result->has_value ? 1 : 0);
    writer_put_bytes(out, result->value);
    maybe_put_details(out, result);
}

bool key_result_take(struct cs_view *rest, struct key_result *out_result)
{
    struct reader reader = reader_over(*rest, false);
    *out_result = (struct key_result){};
    uint32_t fields =
        reader_take_array(&reader, SENT_RESULT_FIELDS, STORED_RESULT_FIELDS + 1);
    struct reader code = reader;
    (void)reader_take_u64(&code, UINT64_MAX);
    bool is_stored = !code.has_failed;
    uint32_t fixed = is_stored ? STORED_RESULT_FIELDS : SENT_RESULT_FIELDS;
    reader.has_failed = reader.has_failed || fields < fixed || fields > fixed + 1;
    if (is_stored) {
        out_result->status =
            (enum cs_status)reader_take_u64(&reader, CS_STATUS_COUNT - 1);
        take_revisions(&reader, out_result);
        out_result->has_value = reader_take_u64(&reader, 1) != 0;
        out_result->value = reader_take_bytes(&reader, SIZE_MAX);
    } else {
        out_result->status = find_status(reader_take_bytes(&reader, WORD_BYTES_MAX));
        take_revisions(&reader, out_result);
        out_result->has_value = take_value(&reader, &out_result->value);
    }
    uint32_t pairs = fields > fixed ? reader_take_map(&reader, INFO_PAIRS_MAX) : 0;
    for (uint32_t i = 0; i < pairs && !reader.has_failed; i++) {
        take_detail(&reader, reader_take_bytes(&reader, SIZE_MAX), out_result);
    }
    return advance(rest, &reader);
}

void key_result_drop_reads(struct key_result *result)
{
    // The only other step that yields CS_OK with a value is a touch.
    enum { TOUCH_BYTES_MAX = 20 };
    if (result->status == CS_OK &&
        result->value.bytes + result->owner.bytes > TOUCH_BYTES_MAX) {
        result->has_value = false;
        result->value = result->owner = view_of(nullptr, 0);
        result->has_more_items = true;
    }
    result->has_more_items = result->has_more_items || result->item_count > 0;
    result->items = view_of(nullptr, 0);
    result->item_count = 0;
}

/* ---- items ----------------------------------------------------------------------------- */

/* Appends the last fields of an item, if it has them. */
static void put_origin(struct cs_buffer *out, const struct response_item *item)
{
    buffer_append(out, item->previous.data, item->previous.bytes);
    if (item->user.bytes > 0) {
        if (item->previous.bytes == 0) {
            writer_put_nil(out);
        }
        writer_put_bytes(out, item->user);
    }
}

void response_item_pack(struct cs_buffer *out, const struct response_item *item)
{
    uint32_t origin_count = item->user.bytes > 0 ? 2 : item->previous.bytes > 0 ? 1 : 0;
    uint32_t extra_count = origin_count + (origin_count > 0 || item->lease != 0 ? 1 : 0);
    if (item->reason != REASON_WRITTEN) {
        writer_put_array(out, DELETED_ITEM_FIELDS + origin_count);
        writer_put_bytes(out, item->key);
        writer_put_word(out, REASONS[item->reason]);
        put_origin(out, item);
        return;
    }
    writer_put_array(out, item->is_prefix ? 1 : ITEM_FIELDS + extra_count);
    writer_put_bytes(out, item->key);
    if (item->is_prefix) {
        return;
    }
    if (item->omitted_bytes > 0) {
        writer_put_u64(out, item->omitted_bytes);
    } else {
        put_value(out, item->has_value, item->value);
    }
    writer_put_u64(out, item->modified_revision);
    writer_put_u64(out, item->created_revision);
    writer_put_u64(out, item->version);
    writer_put_u64(out, item->ttl_ms);
    writer_put_bytes(out, item->owner);
    if (extra_count > 0) {
        writer_put_u64(out, item->lease);
        put_origin(out, item);
    }
}

/* An unknown reason, from a later release, counts as a deletion. */
static enum change_reason take_reason(struct reader *reader)
{
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    unsigned reason = CHANGE_REASONS - 1;
    while (reason > REASON_DELETED && !view_is_text(word, REASONS[reason])) {
        reason--;
    }
    return (enum change_reason)reason;
}

bool response_item_take(struct cs_view *rest, struct response_item *out_item)
{
    struct reader reader = reader_over(*rest, false);
    uint32_t fields = reader_take_array(&reader, 1, ITEM_FIELDS + 3);
    bool is_deleted = fields >= DELETED_ITEM_FIELDS && fields <= DELETED_ITEM_FIELDS + 2;
    uint32_t before_origin = is_deleted ? DELETED_ITEM_FIELDS : ITEM_FIELDS + 1;
    *out_item = (struct response_item){.key = reader_take_bytes(&reader, SIZE_MAX),
                                       .is_prefix = fields == 1};
    if (is_deleted) {
        out_item->reason = take_reason(&reader);
    } else if (fields > 1) {
        if (reader_is_at_unsigned(&reader)) {
            out_item->omitted_bytes = reader_take_u64(&reader, UINT32_MAX);
        } else {
            out_item->has_value = take_value(&reader, &out_item->value);
        }
        out_item->modified_revision = reader_take_u64(&reader, UINT64_MAX);
        out_item->created_revision = reader_take_u64(&reader, UINT64_MAX);
        out_item->version = reader_take_u64(&reader, UINT64_MAX);
        out_item->ttl_ms = reader_take_u64(&reader, UINT64_MAX);
        out_item->owner = reader_take_bytes(&reader, SIZE_MAX);
        out_item->lease = fields > ITEM_FIELDS ? reader_take_u64(&reader, UINT64_MAX) : 0;
    }
    if (fields > before_origin && !reader_take_nil(&reader)) {
        size_t from = reader.at;
        reader_skip(&reader);
        out_item->previous = reader_since(&reader, from);
    }
    if (fields > before_origin + 1) {
        out_item->user = reader_take_bytes(&reader, SIZE_MAX);
    }
    return advance(rest, &reader);
}

/* ---- packing a response ---------------------------------------------------------------- */

/* Omits an empty text. */
static inline void put_text(struct writer_map *map, const char *key, struct cs_view text)
{
    if (text.bytes > 0) {
        writer_put_key(map, key);
        writer_put_text(map->out, text.data, text.bytes);
    }
}

static void put_error(struct writer_map *map, const struct response *response)
{
    enum cs_status status = response->result.status;
    put_text(map, "detail",
             response->detail.bytes > 0 ? response->detail
                                        : view_of_text(status_text(status)));
    put_text(map, "applied", view_of_text(status_applied_word(status)));
    writer_put_key(map, "retryable");
    writer_put_bool(map->out, status_is_retryable(status) ||
                                  response_asks_for_credential(response));
    if (response->limit > 0) {
        writer_put_number(map, "limit", response->limit);
        writer_put_number(map, "actual", response->actual);
    }
    put_unless_zero(map, "oldest", response->oldest_revision);
}

static void put_results(struct writer_map *map, struct cs_view results)
{
    struct key_result result;
    uint32_t count = 0;
    for (struct cs_view rest = results; key_result_take(&rest, &result);) {
        count++;
    }
    writer_put_key(map, "results");
    writer_put_array(map->out, count);
    for (struct cs_view rest = results; key_result_take(&rest, &result);) {
        writer_put_array(map->out, SENT_RESULT_FIELDS + (has_details(&result) ? 1 : 0));
        writer_put_word(map->out, status_word(result.status));
        put_revisions(map->out, &result);
        put_value(map->out, result.has_value, result.value);
        maybe_put_details(map->out, &result);
    }
}

static void put_info(struct cs_buffer *out, const struct response *response)
{
    struct writer_map map = writer_start_map(out);
    if (response_is_error(response->result.status)) {
        put_error(&map, response);
    }
    put_text(&map, "leader", response->leader);
    put_text(&map, "event", view_of_text(EVENTS[response->event]));
    if (response->session != 0) {
        writer_put_number(&map, "session", response->session);
    }
    if (response->has_spare) {
        writer_put_true(&map, "spare");
    }
    if (response->is_replay) {
        writer_put_true(&map, "replay");
    }
    if (response->is_gone) {
        writer_put_true(&map, "gone");
    }
    if (response->has_more) {
        writer_put_true(&map, "more");
    }
    put_text(&map, "branch", response->branch);
    if (response->results.bytes > 0) {
        put_results(&map, response->results);
    }
    if (response->snapshot_bytes != 0) {
        writer_put_number(&map, "slot", response->snapshot_slot);
        writer_put_number(&map, "size", response->snapshot_bytes);
    }
    if (response->sends_lag) {
        writer_put_number(&map, "lag_ms", response->lag_ms);
    }
    put_text(&map, "durability", response->durability);
    if (has_details(&response->result)) {
        put_details(&map, &response->result);
    }
    put_unless_zero(&map, "current", response->current_revision);
    put_unless_zero(&map, "time", response->time_s);
    put_unless_zero(&map, "cluster", response->cluster_id);
    put_unless_zero(&map, "member", response->member_id);
    put_unless_zero(&map, "term", response->term);
    writer_end_map(&map);
}

void response_pack_batch(struct cs_buffer *out, uint32_t response_count)
{
    writer_put_array(out, response_count);
}

static_assert(RESPONSE_HEAD_BYTES >= 1 + 5 * WRITER_U64_BYTES_MAX +
                                         WRITER_WORD_BYTES_MAX + WRITER_HEAD_BYTES_MAX +
                                         1,
              "all before the value");

/* Stores the array's header and the fields that precede the value, and returns their end. */
__attribute__((always_inline)) static inline uint8_t *
store_head(uint8_t *to, const struct response *response)
{
    const struct key_result *result = &response->result;
    const struct status_row *code = status_row_of(result->status);
    to = writer_store_array(to, RESPONSE_FIELDS);
    to = writer_store_u64(to, response->id);
    to = writer_store_word(to, view_of(code->word, code->word_bytes));
    to = writer_store_u64(to, response->revision);
    to = writer_store_u64(to, result->item_revision);
    to = writer_store_u64(to, result->created_revision);
    return writer_store_u64(to, result->version);
}

/*
 * Builds a response around items that are packed already, which saves copying a large list. The
 * head varies in size, so it moves to the end of the room before the items. Returns its offset.
 */
size_t response_pack_around(struct cs_buffer *items, const struct response *response)
{
    uint8_t *to = store_head(items->data, response);
    to = response->is_list ? writer_store_array(to, response->list_count)
                           : writer_store_nil(to);
    size_t bytes = (size_t)(to - items->data);
    memmove(items->data + RESPONSE_HEAD_BYTES - bytes, items->data, bytes);
    put_info(items, response);
    return RESPONSE_HEAD_BYTES - bytes;
}

void response_pack(struct cs_buffer *out, const struct response *response)
{
    const struct key_result *result = &response->result;
    size_t value_bytes = result->has_value ? result->value.bytes : 0;
    uint8_t *to =
        store_head(buffer_reserve(out, RESPONSE_HEAD_BYTES + value_bytes), response);
    if (!result->has_value) {
        to = writer_store_nil(to);
    } else if (response->is_list) {
        to = store_view(writer_store_array(to, response->list_count), result->value);
    } else {
        to = writer_store_bytes(to, result->value);
    }
    writer_commit(out, to);
    put_info(out, response);
}

/* ---- unpacking a response -------------------------------------------------------------- */

static void take_code(struct reader *reader, struct response *out)
{
    out->word = reader_take_bytes(reader, WORD_BYTES_MAX);
    out->result.status = find_status(out->word);
    out->applied = CS_APPLIED_UNKNOWN;
    if (out->result.status != CS_STATUS_COUNT) {
        out->applied = status_applied(out->result.status);
        out->is_retryable = status_is_retryable(out->result.status);
    }
}

/* "no" counts only for an unknown code, "unknown" for any code but success. */
static void take_applied(struct reader *reader, struct response *out)
{
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    if (view_is_text(word, "unknown") && out->applied == CS_APPLIED_NO) {
        out->applied = CS_APPLIED_UNKNOWN;
    }
    if (view_is_text(word, "no") && out->result.status == CS_STATUS_COUNT) {
        out->applied = CS_APPLIED_NO;
    }
}

static enum watch_event take_event(struct reader *reader)
{
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    unsigned event = WATCH_EVENT_CHANGES;
    while (event < WATCH_EVENT_OTHER && !view_is_text(word, EVENTS[event])) {
        event++;
    }
    return (enum watch_event)event;
}

/* The field for this key of the info map; NULL: its value is no number. */
static uint64_t *find_number(struct cs_view key, struct response *out)
{
    static const struct {
        const char *key;
        size_t offset;
    } NUMBERS[] = {
        {"cluster", OFFSET_OF(struct response, cluster_id, uint64_t)},
        {"term", OFFSET_OF(struct response, term, uint64_t)},
        {"member", OFFSET_OF(struct response, member_id, uint64_t)},
        {"limit", OFFSET_OF(struct response, limit, uint64_t)},
        {"actual", OFFSET_OF(struct response, actual, uint64_t)},
        {"session", OFFSET_OF(struct response, session, uint64_t)},
        {"lag_ms", OFFSET_OF(struct response, lag_ms, uint64_t)},
        {"slot", OFFSET_OF(struct response, snapshot_slot, uint64_t)},
        {"size", OFFSET_OF(struct response, snapshot_bytes, uint64_t)},
        {"oldest", OFFSET_OF(struct response, oldest_revision, uint64_t)},
        {"current", OFFSET_OF(struct response, current_revision, uint64_t)},
        {"time", OFFSET_OF(struct response, time_s, uint64_t)},
    };
#pragma GCC unroll 16
    for (size_t i = 0; i < sizeof NUMBERS / sizeof NUMBERS[0]; i++) {
        if (view_is_text(key, NUMBERS[i].key)) {
            return (void *)((char *)out + NUMBERS[i].offset);
        }
    }
    return nullptr;
}

/* Takes one pair of the info map. */
static void take_info(struct reader *reader, struct response *out)
{
    struct cs_view key = reader_take_bytes(reader, SIZE_MAX);
    uint64_t *number = find_number(key, out);
    if (number != nullptr) {
        *number = reader_take_u64(reader, UINT64_MAX);
    } else if (view_is_text(key, "leader")) {
        out->leader = reader_take_bytes(reader, SIZE_MAX);
    } else if (view_is_text(key, "detail")) {
        out->detail = reader_take_bytes(reader, SIZE_MAX);
    } else if (view_is_text(key, "durability")) {
        out->durability = reader_take_bytes(reader, SIZE_MAX);
    } else if (view_is_text(key, "branch")) {
        out->branch = reader_take_bytes(reader, SIZE_MAX);
    } else if (view_is_text(key, "applied")) {
        take_applied(reader, out);
    } else if (view_is_text(key, "retryable")) {
        out->is_retryable = reader_take_bool(reader);
    } else if (view_is_text(key, "replay")) {
        out->is_replay = reader_take_bool(reader);
    } else if (view_is_text(key, "spare")) {
        out->has_spare = reader_take_bool(reader);
    } else if (view_is_text(key, "gone")) {
        out->is_gone = reader_take_bool(reader);
    } else if (view_is_text(key, "more")) {
        out->has_more = reader_take_bool(reader);
    } else if (view_is_text(key, "results")) {
        out->results = take_elements(reader, &out->result_count);
    } else if (view_is_text(key, "event")) {
        out->event = take_event(reader);
    } else {
        take_detail(reader, key, &out->result);
    }
}

bool response_take(struct cs_view *rest, struct response *out_response)
{
    struct key_result *result = &out_response->result;
    struct reader reader = reader_over(*rest, false);
    *out_response = (struct response){.lag_ms = RESPONSE_LAG_UNKNOWN};
    (void)reader_take_array(&reader, RESPONSE_FIELDS, RESPONSE_FIELDS);
    out_response->id = reader_take_u64(&reader, UINT64_MAX);
    take_code(&reader, out_response);
    out_response->revision = reader_take_u64(&reader, UINT64_MAX);
    take_revisions(&reader, result);
    out_response->is_list = reader_is_at_array(&reader);
    if (out_response->is_list) {
        result->has_value = true;
        result->value = take_elements(&reader, &out_response->list_count);
    } else {
        result->has_value = take_value(&reader, &result->value);
    }
    if (!reader_take_nil(&reader)) {
        uint32_t pairs = reader_take_map(&reader, INFO_PAIRS_MAX);
        for (uint32_t i = 0; i < pairs && !reader.has_failed; i++) {
            take_info(&reader, out_response);
        }
    }
    return advance(rest, &reader);
}

bool response_unpack(struct cs_view bytes, struct response *out_response)
{
    return response_take(&bytes, out_response) && bytes.bytes == 0;
}
