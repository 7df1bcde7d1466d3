/*
 * client_answer.c - answers as bytes.
 *
 *   answer  98 id code revision item_revision created_revision version value|nil info|nil
 */
#include "wire/client_answer.h"

#include "wire/txn.h"
#include "wire/writer.h"

#include <stddef.h>
#include <string.h>

enum {
    ANSWER_FIELDS = 8,
    ITEM_FIELDS = 7,
    GONE_FIELDS = 2, // of a key that went
    RESULT_FIELDS = 5,
    INFO_PAIRS_MAX = 64,
    WORD_BYTES_MAX = 64,
};

static const char *const REASONS[CLIENT_REASONS] = {
    [CLIENT_DELETED] = "deleted",
    [CLIENT_EXPIRED] = "expired",
    [CLIENT_WENT_WITH_OWNER] = "owner",
};

static const char *const EVENTS[CLIENT_EVENT_OTHER] = {
    [CLIENT_EVENT_CHANGES] = "changes",
    [CLIENT_EVENT_SKIPPED] = "skipped",
    [CLIENT_EVENT_RESET] = "reset",
    [CLIENT_EVENT_SYNC] = "sync",
};

const char *client_reason_word(enum client_reason reason)
{
    return REASONS[reason];
}

/* ---- packing ----------------------------------------------------------------------- */

/* Answers that need no explanation. */
static bool is_plain(enum cs_status status)
{
    return status_http(status) < 300 || status == CS_NOT_MODIFIED ||
           status == CS_NOT_FOUND;
}

bool client_is_result(enum cs_status status)
{
    int http_status = status_http(status);
    return is_plain(status) || status == CS_PRECONDITION || http_status == 409 ||
           http_status == 422 || status == CS_WRITTEN_TWICE;
}

static void put_text(struct writer_map *map, const char *key, struct cs_view text)
{
    writer_put_key(map, key);
    (void)msgpack_pack_str_with_body(&map->packer, text.data, text.bytes);
}

static void put_error(struct writer_map *map, const struct client_answer *answer)
{
    enum cs_status status = answer->reply->status;
    struct cs_view detail = answer->reply->value;
    if (detail.bytes == 0) {
        detail = view_of(status_text(status), strlen(status_text(status)));
    }
    put_text(map, "detail", detail);
    writer_put_key(map, "applied");
    writer_put_word(&map->packer,
                    status_applied(status) == CS_APPLIED_UNKNOWN ? "unknown" : "no");
    writer_put_key(map, "retryable");
    (void)(status_is_retryable(status) ? msgpack_pack_true(&map->packer)
                                       : msgpack_pack_false(&map->packer));
    if (answer->limit > 0) {
        writer_put_number(map, "limit", answer->limit);
        writer_put_number(map, "actual", answer->actual);
    }
}

/* One for each operation of a txn: [code, item_revision, created_revision, version, value] */
static void put_results(struct writer_map *map, struct cs_view results)
{
    struct operation_result result;
    uint32_t count = 0;
    for (struct cs_view rest = results; result_take(&rest, &result);) {
        count++;
    }
    writer_put_key(map, "results");
    writer_put_array(&map->packer, count);
    for (struct cs_view rest = results; result_take(&rest, &result);) {
        writer_put_array(&map->packer, RESULT_FIELDS);
        writer_put_word(&map->packer, status_word(result.status));
        writer_put_u64(&map->packer, result.item_revision);
        writer_put_u64(&map->packer, result.created_revision);
        writer_put_u64(&map->packer, result.version);
        if (result.has_value) {
            writer_put_bytes(&map->packer, result.value);
        } else {
            (void)msgpack_pack_nil(&map->packer);
        }
    }
}

/* Nil if there is nothing to say. */
static void put_info(struct cs_buffer *out, const struct client_answer *answer)
{
    const struct reply *reply = answer->reply;
    bool is_error = !is_plain(reply->status);
    struct writer_map map = writer_start_map(out);
    if (is_error) {
        put_error(&map, answer);
    }
    if ((is_error || answer->wants_leader) && answer->leader != NULL) {
        writer_put_key(&map, "leader");
        writer_put_word(&map.packer, answer->leader);
    }
    if (reply->event != CLIENT_EVENT_NONE) {
        writer_put_key(&map, "event");
        writer_put_word(&map.packer, EVENTS[reply->event]);
    }
    if (reply->session != 0) {
        writer_put_number(&map, "session", reply->session);
    }
    if (reply->is_replay) {
        writer_put_true(&map, "replay");
    }
    if (reply->has_more) {
        writer_put_true(&map, "more");
    }
    if (reply->branch != 0) {
        put_text(&map, "branch", txn_branch_name(reply->branch));
    }
    if (reply->results.bytes > 0) {
        put_results(&map, reply->results);
    }
    if (reply->snapshot_bytes != 0) {
        writer_put_number(&map, "slot", reply->snapshot_slot);
        writer_put_number(&map, "size", reply->snapshot_bytes);
    }
    if (answer->is_local) {
        writer_put_number(&map, "lag_ms", reply->lag_ms);
    }
    if (answer->durability != NULL) {
        writer_put_key(&map, "durability");
        writer_put_word(&map.packer, answer->durability);
    }
    writer_end_map(&map);
}

void client_item_pack(struct cs_buffer *out, const struct client_item *item)
{
    msgpack_packer packer = writer_over(out);
    if (item->reason != CLIENT_IS_THERE) {
        writer_put_array(&packer, GONE_FIELDS);
        writer_put_bytes(&packer, item->key);
        writer_put_word(&packer, REASONS[item->reason]);
        return;
    }
    writer_put_array(&packer, item->is_folder ? 1 : ITEM_FIELDS);
    writer_put_bytes(&packer, item->key);
    if (item->is_folder) {
        return;
    }
    if (item->has_value) {
        writer_put_bytes(&packer, item->value);
    } else {
        (void)msgpack_pack_nil(&packer);
    }
    writer_put_u64(&packer, item->modified_revision);
    writer_put_u64(&packer, item->created_revision);
    writer_put_u64(&packer, item->version);
    writer_put_u64(&packer, item->ttl_ms);
    writer_put_bytes(&packer, item->owner);
}

/* Of a later release's reason we know only that the key went. */
static enum client_reason take_reason(struct reader *reader)
{
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    unsigned reason = CLIENT_REASONS - 1;
    while (reason > CLIENT_DELETED && !view_is_text(word, REASONS[reason])) {
        reason--;
    }
    return (enum client_reason)reason;
}

bool client_item_take(struct cs_view *rest, struct client_item *out_item)
{
    struct reader reader = reader_over(*rest, false);
    uint32_t fields = reader_take_array(&reader, 1, ITEM_FIELDS);
    *out_item = (struct client_item){.key = reader_take_bytes(&reader, SIZE_MAX),
                                     .is_folder = fields == 1};
    if (fields == GONE_FIELDS) {
        out_item->reason = take_reason(&reader);
    } else if (fields > 1) {
        out_item->has_value = !reader_take_nil(&reader);
        if (out_item->has_value) {
            out_item->value = reader_take_bytes(&reader, SIZE_MAX);
        }
        out_item->modified_revision = reader_take_u64(&reader, UINT64_MAX);
        out_item->created_revision = reader_take_u64(&reader, UINT64_MAX);
        out_item->version = reader_take_u64(&reader, UINT64_MAX);
        out_item->ttl_ms = reader_take_u64(&reader, UINT64_MAX);
        out_item->owner = reader_take_bytes(&reader, SIZE_MAX);
    }
    if (!reader.has_failed) {
        *rest = view_of(rest->data + reader.at, rest->bytes - reader.at);
    }
    return !reader.has_failed;
}

void client_batch_pack(struct cs_buffer *out, uint32_t answer_count)
{
    msgpack_packer packer = writer_over(out);
    writer_put_array(&packer, answer_count);
}

void client_answer_pack(struct cs_buffer *out, const struct client_answer *answer)
{
    const struct reply *reply = answer->reply;
    msgpack_packer packer = writer_over(out);
    writer_put_array(&packer, ANSWER_FIELDS);
    writer_put_u64(&packer, answer->id);
    writer_put_word(&packer, status_word(reply->status));
    writer_put_u64(&packer, reply->revision);
    writer_put_u64(&packer, reply->item_revision);
    writer_put_u64(&packer, reply->created_revision);
    writer_put_u64(&packer, reply->version);
    if (answer->has_value && reply->is_list) {
        writer_put_array(&packer, reply->list_count);
        buffer_append(out, reply->value.data, reply->value.bytes);
    } else if (answer->has_value) {
        writer_put_bytes(&packer, reply->value);
    } else {
        (void)msgpack_pack_nil(&packer);
    }
    put_info(out, answer);
}

/* ---- unpacking --------------------------------------------------------------------- */

/* CS_STATUS_COUNT: none has that word. */
static enum cs_status find_status(struct cs_view word)
{
    unsigned status = 0;
    while (status < CS_STATUS_COUNT &&
           !view_is_text(word, status_word((enum cs_status)status))) {
        status++;
    }
    return (enum cs_status)status;
}

static void take_code(struct reader *reader, struct client_reply *out)
{
    out->word = reader_take_bytes(reader, WORD_BYTES_MAX);
    out->status = find_status(out->word);
    out->applied = CS_APPLIED_UNKNOWN; // of a code that we do not know
    if (out->status != CS_STATUS_COUNT) {
        out->applied = status_applied(out->status);
        out->is_retryable = status_is_retryable(out->status);
    }
}

bool client_result_take(struct cs_view *rest, struct operation_result *out_result)
{
    struct reader reader = reader_over(*rest, false);
    *out_result = (struct operation_result){0};
    (void)reader_take_array(&reader, RESULT_FIELDS, RESULT_FIELDS);
    out_result->status = find_status(reader_take_bytes(&reader, WORD_BYTES_MAX));
    out_result->item_revision = reader_take_u64(&reader, UINT64_MAX);
    out_result->created_revision = reader_take_u64(&reader, UINT64_MAX);
    out_result->version = reader_take_u64(&reader, UINT64_MAX);
    out_result->has_value = !reader_take_nil(&reader);
    if (out_result->has_value) {
        out_result->value = reader_take_bytes(&reader, SIZE_MAX);
    }
    if (!reader.has_failed) {
        *rest = view_of(rest->data + reader.at, rest->bytes - reader.at);
    }
    return !reader.has_failed;
}

/* "no" is believed of a code that we do not know; "unknown" of any but of success. */
static void take_applied(struct reader *reader, struct client_reply *out)
{
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    if (view_is_text(word, "unknown") && out->applied == CS_APPLIED_NO) {
        out->applied = CS_APPLIED_UNKNOWN;
    }
    if (view_is_text(word, "no") && out->status == CS_STATUS_COUNT) {
        out->applied = CS_APPLIED_NO;
    }
}

static void take_retryable(struct reader *reader, struct client_reply *out)
{
    out->is_retryable = reader_take_bool(reader);
}

/* The elements of an array, one after another. */
static struct cs_view take_elements(struct reader *reader, uint32_t *out_count)
{
    *out_count = reader_take_array(reader, 0, UINT32_MAX);
    size_t from = reader->at;
    for (uint32_t i = 0; i < *out_count && !reader->has_failed; i++) {
        reader_skip(reader);
    }
    return reader_since(reader, from);
}

static void take_more(struct reader *reader, struct client_reply *out)
{
    out->has_more = reader_take_bool(reader);
}

static void take_event(struct reader *reader, struct client_reply *out)
{
    struct cs_view word = reader_take_bytes(reader, WORD_BYTES_MAX);
    unsigned event = CLIENT_EVENT_CHANGES;
    while (event < CLIENT_EVENT_OTHER && !view_is_text(word, EVENTS[event])) {
        event++;
    }
    out->event = (enum client_event)event;
}

static void take_results(struct reader *reader, struct client_reply *out)
{
    out->results = take_elements(reader, &out->result_count);
}

static void take_replay(struct reader *reader, struct client_reply *out)
{
    out->is_replay = reader_take_bool(reader);
}

struct info {
    const char *word;
    size_t text_at;   // offset of a view in struct client_reply; 0: none
    size_t number_at; // of a number
    void (*take)(struct reader *reader, struct client_reply *out);
};

static const struct info infos[] = {
    {"detail", offsetof(struct client_reply, detail), 0, NULL},
    {"leader", offsetof(struct client_reply, leader), 0, NULL},
    {"durability", offsetof(struct client_reply, durability), 0, NULL},
    {"branch", offsetof(struct client_reply, branch), 0, NULL},
    {"limit", 0, offsetof(struct client_reply, limit), NULL},
    {"actual", 0, offsetof(struct client_reply, actual), NULL},
    {"session", 0, offsetof(struct client_reply, session), NULL},
    {"lag_ms", 0, offsetof(struct client_reply, lag_ms), NULL},
    {"slot", 0, offsetof(struct client_reply, snapshot_slot), NULL},
    {"size", 0, offsetof(struct client_reply, snapshot_bytes), NULL},
    {"applied", 0, 0, take_applied},
    {"retryable", 0, 0, take_retryable},
    {"replay", 0, 0, take_replay},
    {"more", 0, 0, take_more},
    {"results", 0, 0, take_results},
    {"event", 0, 0, take_event},
};

enum { INFO_COUNT = sizeof infos / sizeof *infos };

static void
take_info(struct reader *reader, const struct info *info, struct client_reply *out)
{
    uint8_t *fields = (uint8_t *)out;
    if (info->take != NULL) {
        info->take(reader, out);
    } else if (info->text_at != 0) {
        struct cs_view text = reader_take_bytes(reader, SIZE_MAX);
        memcpy(fields + info->text_at, &text, sizeof text);
    } else {
        uint64_t number = reader_take_u64(reader, UINT64_MAX);
        memcpy(fields + info->number_at, &number, sizeof number);
    }
}

/* One pair; a key that we do not know is passed over with its value. */
static void take_pair(struct reader *reader, struct client_reply *out)
{
    struct cs_view word = reader_take_bytes(reader, SIZE_MAX);
    for (size_t i = 0; i < INFO_COUNT && !reader->has_failed; i++) {
        if (view_is_text(word, infos[i].word)) {
            take_info(reader, &infos[i], out);
            return;
        }
    }
    reader_skip(reader);
}

bool client_reply_unpack(struct cs_view bytes, struct client_reply *out_reply)
{
    struct client_reply reply = {.lag_ms = REPLY_LAG_UNKNOWN};
    struct reader reader = reader_over(bytes, false);
    (void)reader_take_array(&reader, ANSWER_FIELDS, ANSWER_FIELDS);
    reply.id = reader_take_u64(&reader, UINT64_MAX);
    take_code(&reader, &reply);
    reply.revision = reader_take_u64(&reader, UINT64_MAX);
    reply.item_revision = reader_take_u64(&reader, UINT64_MAX);
    reply.created_revision = reader_take_u64(&reader, UINT64_MAX);
    reply.version = reader_take_u64(&reader, UINT64_MAX);
    reply.has_value = !reader_take_nil(&reader);
    if (reader_is_at_array(&reader)) {
        reply.value = take_elements(&reader, &reply.list_count);
    } else if (reply.has_value) {
        reply.value = reader_take_bytes(&reader, SIZE_MAX);
    }
    if (!reader_take_nil(&reader)) {
        uint32_t pairs = reader_take_map(&reader, INFO_PAIRS_MAX);
        for (uint32_t i = 0; i < pairs && !reader.has_failed; i++) {
            take_pair(&reader, &reply);
        }
    }
    *out_reply = reply;
    return reader_end(&reader);
}
