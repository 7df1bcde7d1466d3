/*
 * kv_next.h - steps through the keys of a state, one call for each.
 */
#ifndef CONSENS_TESTS_SUPPORT_KV_NEXT_H
#define CONSENS_TESTS_SUPPORT_KV_NEXT_H

#include "engine/kv/kv.h"

struct kv_next_search {
    struct cs_view after;
    struct kv_item found;
};

static inline bool kv_next_keep(void *context, const struct kv_item *item)
{
    struct kv_next_search *search = context;
    if (view_compare(item->key, search->after) == 0) {
        return true;
    }
    search->found = *item;
    return false;
}

/* Finds the first item whose key is greater than `after`. */
static inline enum cs_status
kv_next(const struct kv *kv, struct cs_view after, struct kv_item *out_item)
{
    struct kv_next_search search = {.after = after};
    kv_walk_from(kv, after, kv_next_keep, &search);
    *out_item = search.found;
    return out_item->key.bytes > 0 ? CS_OK : CS_NOT_FOUND;
}

#endif
