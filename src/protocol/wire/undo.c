#include "protocol/wire/undo.h"

#include "base/text.h"
#include "protocol/api/lock.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/txn.h"
#include "protocol/wire/writer.h"

enum {
    HEAD_FIELDS = 9,
    CHANGE_FIELDS = 9,
    CHANGE_OVERHEAD_BYTES = 112, // the numbers and words of a condition and an operation
};

static const struct {
    const char *word;
    const char *reason; // of a skip, for programs
    const char *text;   // and for people
} ACTIONS[UNDO_ACTIONS] = {
    [UNDO_CREATE] = {.word = "create"},
    [UNDO_UPDATE] = {.word = "update"},
    [UNDO_DELETE] = {.word = "delete"},
    [UNDO_SKIP_CHANGED] = {"skip", "changed", "it has changed since"},
    [UNDO_SKIP_EXPIRED] = {"skip", "expired", "it would have expired since"},
    [UNDO_SKIP_NO_OWNER] = {"skip", "no_owner", "its owner has ended, or is not yours"},
    [UNDO_SKIP_NO_LEASE] = {"skip", "no_lease", "its lease has ended, or is not yours"},
    [UNDO_SKIP_OWNING] = {"skip", "owning", "it owns other keys"},
    [UNDO_SKIP_ERASED] = {"skip", "erased", "its old value was erased"},
    [UNDO_SKIP_OLD_RELEASE] = {"skip", "old_release",
                               "a key with a TTL returns only at cluster level 7"},
    [UNDO_SKIP_LOCK] = {"skip", "lock", "it was a lock, and would block others"},
    [UNDO_SKIP_TEMPORARY] = {"skip", "temporary", "it has a TTL, an owner or a lease"},
};

size_t undo_change_bytes(const struct undo_change *change)
{
    const struct operation *write = &change->write;
    return CHANGE_OVERHEAD_BYTES + 2 * write->key.bytes + write->value.bytes +
           write->owner.bytes + change->current.bytes;
}

void undo_change_pack(struct cs_buffer *out, const struct undo_change *change)
{
    writer_put_array(out, CHANGE_FIELDS);
    writer_put_u64(out, change->action);
    writer_put_bytes(out, change->write.key);
    writer_put_u64(out, change->revision);
    writer_put_bytes(out, change->current);
    writer_put_bytes(out, change->write.value);
    writer_put_u64(out, change->write.ttl_ms);
    writer_put_u64(out, change->write.ttl_left_ms);
    writer_put_bytes(out, change->write.owner);
    writer_put_u64(out, change->write.lease);
}

void undo_page_pack(struct cs_buffer *out, const struct undo_page *page)
{
    writer_put_array(out, HEAD_FIELDS);
    writer_put_u64(out, page->as_of);
    writer_put_u64(out, page->has_more ? 1 : 0);
    writer_put_bytes(out, page->after);
    writer_put_u64(out, page->level);
    writer_put_u64(out, page->time_ms);
    writer_put_u64(out, page->added_bytes);
    writer_put_u64(out, page->removed_bytes);
    writer_put_u64(out, page->replaced_bytes);
    writer_put_u64(out, page->room_bytes);
    buffer_append(out, page->changes.data, page->changes.bytes);
}

static struct cs_view rest_of(const struct reader *reader)
{
    return view_of(reader->bytes.data + reader->at, reader_bytes_left(reader));
}

bool undo_change_take(struct cs_view *rest, struct undo_change *out_change)
{
    struct reader reader = reader_over(*rest, false);
    struct operation *write = &out_change->write;
    *out_change = (struct undo_change){};
    (void)reader_take_array(&reader, CHANGE_FIELDS, CHANGE_FIELDS);
    out_change->action = (enum undo_action)reader_take_u64(&reader, UNDO_ACTIONS - 1);
    write->key = reader_take_bytes(&reader, LIMIT_KEY_BYTES);
    out_change->revision = reader_take_u64(&reader, UINT64_MAX);
    out_change->current = reader_take_bytes(&reader, LIMIT_VALUE_BYTES);
    write->value = reader_take_bytes(&reader, LIMIT_VALUE_BYTES);
    write->ttl_ms = reader_take_u64(&reader, LIMIT_TTL_MS);
    write->ttl_left_ms = reader_take_u64(&reader, write->ttl_ms);
    write->owner = reader_take_bytes(&reader, LIMIT_KEY_BYTES);
    write->lease = reader_take_u64(&reader, UINT64_MAX);
    if (reader.has_failed || write->key.bytes == 0) {
        return false;
    }
    *rest = rest_of(&reader);
    return true;
}

bool undo_page_unpack(struct cs_view bytes, struct undo_page *out_page)
{
    struct reader reader = reader_over(bytes, false);
    struct undo_change change;
    (void)reader_take_array(&reader, HEAD_FIELDS, HEAD_FIELDS);
    out_page->as_of = reader_take_u64(&reader, UINT64_MAX);
    out_page->has_more = reader_take_u64(&reader, 1) == 1;
    out_page->after = reader_take_bytes(&reader, LIMIT_KEY_BYTES);
    out_page->level = (uint32_t)reader_take_u64(&reader, UINT32_MAX);
    out_page->time_ms = reader_take_u64(&reader, UINT64_MAX);
    out_page->added_bytes = reader_take_u64(&reader, UINT64_MAX);
    out_page->removed_bytes = reader_take_u64(&reader, UINT64_MAX);
    out_page->replaced_bytes = reader_take_u64(&reader, UINT64_MAX);
    out_page->room_bytes = reader_take_u64(&reader, UINT64_MAX);
    if (reader.has_failed) {
        return false;
    }
    struct cs_view rest = out_page->changes = rest_of(&reader);
    // A state also has the owners of its keys.
    for (uint32_t i = 0; i < 2 * UNDO_PAGE_KEYS && undo_change_take(&rest, &change);) {
        i++;
    }
    return rest.bytes == 0;
}

uint32_t undo_page_to_txn(const struct undo_page *page,
                          struct cs_buffer *conditions,
                          struct cs_buffer *operations)
{
    struct undo_change change;
    uint32_t count = 0;
    for (struct cs_view rest = page->changes; undo_change_take(&rest, &change);) {
        if (undo_is_skip(change.action)) {
            continue;
        }
        change.write.number = OP_PUT;
        if (change.action == UNDO_DELETE) {
            // A key keeps its revision when it becomes an owner.
            change.write = (struct operation){.number = OP_DELETE,
                                              .key = change.write.key,
                                              .flags = OPERATION_NO_CASCADE};
        }
        change.write.planned_at = page->planned_at;
        txn_condition_pack(conditions, &(struct condition){.what = CONDITION_REVISION,
                                                           .relation = RELATION_EQUAL,
                                                           .key = change.write.key,
                                                           .number = change.revision});
        txn_operation_pack(operations, &change.write);
        count++;
    }
    return count;
}

void undo_append_marker(struct cs_buffer *out, struct cs_view key)
{
    struct cs_view name = {};
    struct cs_view id = {};
    const bool is_seat = lock_split_seat(key, &name, &id);
    name = is_seat ? name : key;
    buffer_append(out, name.data, name.bytes);
    text_append(out, is_seat ? "/" LOCK_MARKER "/" : "/" LOCK_MARKER);
    buffer_append(out, id.data, is_seat ? id.bytes : 0);
}

const char *undo_action_word(enum undo_action action)
{
    return ACTIONS[action].word;
}

const char *undo_skip_text(enum undo_action action)
{
    return ACTIONS[action].text;
}

void undo_change_put_json_key(struct json *json, const struct undo_change *change)
{
    const struct operation *write = &change->write;
    json_put_text(json, "action", ACTIONS[change->action].word);
    json_put_bytes(json, "key", write->key);
    json_put_text(json, "reason", ACTIONS[change->action].reason);
    if (undo_is_skip(change->action)) {
        json_put_text(json, "detail", ACTIONS[change->action].text);
    }
    if (write->ttl_ms > 0) {
        json_put_u64(json, "ttl_ms", write->ttl_ms);
        json_put_u64(json, "ttl_left_ms", write->ttl_left_ms);
    }
    if (write->owner.bytes > 0) {
        json_put_bytes(json, "owner", write->owner);
    }
}

void undo_change_put_json(struct json *json, const struct undo_change *change)
{
    undo_change_put_json_key(json, change);
    if (change->action == UNDO_UPDATE || change->action == UNDO_DELETE) {
        json_put_bytes(json, "current", change->current);
    }
    if (change->action == UNDO_CREATE || change->action == UNDO_UPDATE) {
        json_put_bytes(json, "wanted", change->write.value);
    }
}
