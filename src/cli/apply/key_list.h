/*
 * key_list.h - keys in byte order: those of a prefix at one revision, or those that `apply` wants.
 *
 * A key is temporary if it has a TTL, an owner or a lease, as locks do. `apply` leaves such keys
 * alone, so they may change at any time. All others are permanent.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_APPLY_KEY_LIST_H
#define CONSENS_CLI_APPLY_KEY_LIST_H

#include "cli/remote/cluster_query.h"
#include "engine/kv/kv.h"

struct key_list { // zero at first
    struct kv_item *items;
    size_t count;
    uint64_t revision; // of a listing
    // Private:
    size_t capacity;
    size_t bytes;
};

#define KEY_LIST_TOO_LARGE "more than 100000 keys or 256 MiB, which sync cannot deliver"

static inline bool key_list_is_temporary(const struct kv_item *item)
{
    return item->ttl_ms > 0 || item->owner.bytes > 0 || item->lease != 0;
}

/* Appends a copy of the item, with `prefix` before its key. False: KEY_LIST_TOO_LARGE. */
bool key_list_add(struct key_list *list, struct cs_view prefix, struct kv_item item);
void key_list_sort(struct key_list *list);
void key_list_fini(struct key_list *list);

/* The index of the first key that does not precede `key`, or the count. */
size_t key_list_seek(const struct key_list *list, struct cs_view key);
/* NULL: the list lacks the key. */
const struct kv_item *key_list_find(const struct key_list *list, struct cs_view key);
/* A permanent key that only one list has, or that was written between them. NULL: none. */
const struct kv_item *key_list_find_change(const struct key_list *old,
                                           const struct key_list *current);

struct key_list_query {
    const char *prefix;
    uint64_t revision; // 0: the current one
    bool wants_values;
};

/* Replaces the list by the keys of a prefix. Returns CLI_OK, or the code of a printed error. */
int key_list_read(struct key_list *list,
                  const struct remote *remote,
                  struct cluster_query *cluster,
                  struct key_list_query query);

#endif
