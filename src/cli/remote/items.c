/*
 * items.c - passes the results of libconsens to the server's encoders, so both print the same JSON.
 */
#include "cli/remote/items.h"

#include "base/escape.h"

const char *items_name_event(enum change_reason reason)
{
    return reason == REASON_WRITTEN ? "put" : change_reason_word(reason);
}

void items_put_user(struct cs_buffer *out, struct cs_view user)
{
    escape_append(out, user.bytes > 0 ? user : view_of_text("-"));
}

struct response_item items_convert(const struct consens_item *item)
{
    return (struct response_item){
        .key = view_of(item->key, item->key_bytes),
        .reason = (enum change_reason)item->reason,
        .is_prefix = item->is_folder,
        .has_value = item->value != nullptr,
        .value = view_of(item->value, item->value_bytes),
        .modified_revision = item->item_revision,
        .created_revision = item->created_revision,
        .version = item->version,
        .ttl_ms = item->ttl_ms,
        .owner = view_of(item->owner, item->owner_bytes),
        .user = view_of_text(item->user),
    };
}

static void
pack_item(struct cs_buffer *out, const struct consens_item *item, struct cs_view previous)
{
    struct response_item converted = items_convert(item);
    converted.previous = previous;
    response_item_pack(out, &converted);
}

void items_pack(struct cs_buffer *out,
                const struct consens_item *const *items,
                uint32_t count)
{
    struct cs_buffer previous = {};
    for (uint32_t i = 0; i < count; i++) {
        previous.bytes = 0;
        if (items[i]->previous != nullptr) {
            pack_item(&previous, items[i]->previous, view_of(nullptr, 0));
        }
        pack_item(out, items[i], view_of_buffer(&previous));
    }
    buffer_fini(&previous);
}

struct consens_result items_details_of(const struct consens_answer *answer)
{
    return (struct consens_result){.ttl_ms = answer->ttl_ms,
                                   .ttl_left_ms = answer->ttl_left_ms,
                                   .owner = answer->owner,
                                   .owner_bytes = answer->owner_bytes,
                                   .items = answer->items,
                                   .item_count = answer->item_count,
                                   .is_dropped = answer->is_dropped};
}

/* The result's items point into `packed`. */
static struct key_result convert(const struct consens_result *result,
                                 struct cs_buffer *packed)
{
    items_pack(packed, result->items, result->item_count);
    return (struct key_result){.ttl_ms = result->ttl_ms,
                               .ttl_left_ms = result->ttl_left_ms,
                               .owner = view_of(result->owner, result->owner_bytes),
                               .items = view_of_buffer(packed),
                               .item_count = result->item_count,
                               .has_more_items = result->has_more || result->is_dropped,
                               .has_count = result->has_count,
                               .count = result->count};
}

void items_put_lines(struct cs_buffer *out, const struct consens_result *result)
{
    struct cs_buffer packed = {};
    const struct key_result converted = convert(result, &packed);
    response_json_put_lines(out, &converted);
    buffer_fini(&packed);
}

void items_put_details(struct json *json, const struct consens_result *result)
{
    struct cs_buffer packed = {};
    const struct key_result converted = convert(result, &packed);
    response_json_put_details(json, &converted);
    buffer_fini(&packed);
}
