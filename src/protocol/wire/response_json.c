#include "protocol/wire/response_json.h"

#include "base/text.h"

#include <stdio.h>

static void put_fields(struct json *json, const struct response_item *item)
{
    json_put_bytes(json, item->is_prefix ? "prefix" : "key", item->key);
    if (item->reason != REASON_WRITTEN) {
        json_put_text(json, "reason", change_reason_word(item->reason));
    } else if (!item->is_prefix) {
        if (item->has_value) {
            json_put_bytes(json, "value", item->value);
        }
        json_put_u64(json, "revision", item->modified_revision);
        json_put_u64(json, "created", item->created_revision);
        json_put_u64(json, "version", item->version);
    }
    if (item->ttl_ms > 0) {
        json_put_u64(json, "ttl_ms", item->ttl_ms);
    }
    if (item->owner.bytes > 0) {
        json_put_bytes(json, "owner", item->owner);
    }
    if (item->lease != 0) {
        json_put_i64(json, "lease", (int64_t)item->lease); // signed, as in etcd
    }
    if (item->user.bytes > 0) {
        json_put_bytes(json, "user", item->user);
    }
}

static void put_item(struct json *json, const struct response_item *item)
{
    struct cs_view packed = item->previous;
    struct response_item previous;
    json_open_object(json, nullptr);
    put_fields(json, item);
    if (packed.bytes > 0 && response_item_take(&packed, &previous)) {
        json_open_object(json, "previous");
        put_fields(json, &previous);
        json_close_object(json);
    }
    json_close_object(json);
}

void response_json_put_items(struct json *json, const char *name, struct cs_view items)
{
    struct response_item item;
    json_open_array(json, name);
    while (response_item_take(&items, &item)) {
        put_item(json, &item);
    }
    json_close_array(json);
}

void response_json_put_item(struct cs_buffer *out, const struct response_item *item)
{
    struct json json = json_over(out);
    put_item(&json, item);
}

/* For `consens export`. The lease is repeated as a string, because jq rounds 64-bit numbers. */
void response_json_put_exported(struct cs_buffer *out, const struct response_item *item)
{
    struct json json = json_over(out);
    json_open_object(&json, nullptr);
    put_fields(&json, item);
    if (item->lease != 0) {
        char digits[24];
        (void)snprintf(digits, sizeof digits, "%lld", (long long)item->lease);
        json_put_text(&json, "lease_id", digits);
    }
    json_close_object(&json);
}

void response_json_put_lines(struct cs_buffer *out, const struct key_result *result)
{
    struct cs_view rest = result->items;
    struct response_item item;
    while (response_item_take(&rest, &item)) {
        response_json_put_item(out, &item);
        text_append(out, "\n");
    }
    text_append(out, key_result_is_dropped(result) ? "{\"dropped\":true}\n" : "");
}

void response_json_put_state(struct json *json, const struct key_result *result)
{
    json_put_text(json, "status", status_word(result->status));
    if (result->item_revision > 0) {
        json_put_u64(json, "revision", result->item_revision);
        json_put_u64(json, "created", result->created_revision);
        json_put_u64(json, "version", result->version);
    }
}

void response_json_put_details(struct json *json, const struct key_result *result)
{
    if (result->ttl_ms > 0) {
        json_put_u64(json, "ttl_ms", result->ttl_ms);
    }
    if (result->ttl_left_ms > 0) {
        json_put_u64(json, "ttl_left_ms", result->ttl_left_ms);
    }
    if (result->owner.bytes > 0) {
        json_put_bytes(json, "owner", result->owner);
    }
    if (result->user.bytes > 0) {
        json_put_bytes(json, "user", result->user);
    }
    if (result->has_count) {
        json_put_u64(json, "count", result->count);
    }
    if (result->item_count > 0) {
        response_json_put_items(json, "items", result->items);
    }
    if (result->has_more_items) {
        json_put_bool(json, key_result_is_dropped(result) ? "dropped" : "more", true);
    }
}

static void put_changes(struct json *json, const struct response *response)
{
    json_put_u64(json, "revision", response->revision);
    response_json_put_items(json, "changes", response->result.value);
    if (response->has_more) {
        json_put_bool(json, "more", true);
    }
}

bool response_json_put_event(struct cs_buffer *out, const struct response *response)
{
    struct json json = json_over(out);
    if (response->event == WATCH_EVENT_NONE || response->event == WATCH_EVENT_OTHER) {
        return false;
    }
    json_open_object(&json, nullptr);
    if (response->event == WATCH_EVENT_CHANGES) {
        put_changes(&json, response);
    } else if (response->event == WATCH_EVENT_SYNC) {
        json_put_u64(&json, "sync", response->revision);
    } else {
        json_put_bool(&json, response->event == WATCH_EVENT_RESET ? "reset" : "skipped",
                      true);
    }
    json_close_object(&json);
    return true;
}
