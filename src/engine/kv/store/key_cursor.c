#include "engine/kv/store/key_cursor.h"

struct cs_view common_prefix_of(const struct page_query *query, struct cs_view key)
{
    const uint8_t *end = nullptr;
    if (query->listing.delimiter != 0) {
        size_t from = range_common_prefix(query->range).bytes;
        end = key.bytes <= from
                  ? nullptr
                  : memchr(key.data + from, query->listing.delimiter, key.bytes - from);
    }
    return view_of(key.data, end == nullptr ? 0 : (size_t)(end - key.data) + 1);
}

struct key_cursor key_cursor_at_start(const struct page_query *query)
{
    const struct cs_view after = query->listing.after;
    bool is_prefix = after.bytes > 0 &&
                     view_begins_with(after, range_common_prefix(query->range)) &&
                     common_prefix_of(query, after).bytes == after.bytes;
    if (is_prefix && view_begins_with(query->range.key, after)) {
        return (struct key_cursor){AFTER_PREFIX,
                                   after}; // the range begins within this prefix
    }
    if (after.bytes == 0 || view_compare(after, query->range.key) < 0) {
        return (struct key_cursor){BEFORE_KEY, query->range.key};
    }
    return (struct key_cursor){is_prefix ? AFTER_PREFIX : AFTER_KEY, after};
}

bool key_cursor_precedes(struct key_cursor cursor, struct cs_view key)
{
    int order = view_compare(key, cursor.key);
    return cursor.side == BEFORE_KEY  ? order >= 0
           : cursor.side == AFTER_KEY ? order > 0
                                      : order > 0 && !view_begins_with(key, cursor.key);
}

struct item *key_cursor_find_item(struct key_cursor cursor, const struct items *items)
{
    switch (cursor.side) {
    case BEFORE_KEY:
        return items_find_from(items, cursor.key);
    case AFTER_KEY:
        return items_find_after(items, cursor.key);
    case AFTER_PREFIX:
        break;
    }
    return items_find_after_prefix(items, cursor.key);
}
