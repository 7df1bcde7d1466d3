/*
 * key_cursor.h - a place between two keys, at which a page begins or a scan continues.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_KEY_CURSOR_H
#define CONSENS_ENGINE_KV_STORE_KEY_CURSOR_H

#include "engine/kv/store/items.h"
#include "engine/kv/store/list_page.h"

struct key_cursor {
    enum { BEFORE_KEY, AFTER_KEY, AFTER_PREFIX } side;
    struct cs_view key;
};

/* The key up to and including the first delimiter after the range's prefix; empty: none. */
struct cs_view common_prefix_of(const struct page_query *query, struct cs_view key);

struct key_cursor key_cursor_at_start(const struct page_query *query);
bool key_cursor_precedes(struct key_cursor cursor, struct cs_view key);
/* The first item after it, even a marked one. NULL: there is none. */
struct item *key_cursor_find_item(struct key_cursor cursor, const struct items *items);

#endif
