/*
 * key_set.h - the keys of a prefix at one revision, in byte order.
 *
 * Thread: any.
 */
#ifndef CONSENS_CLI_DELIVER_KEY_SET_H
#define CONSENS_CLI_DELIVER_KEY_SET_H

#include "base/bytes.h"

struct key_set {
    struct cs_buffer pairs;
    size_t count;
    uint64_t revision;
};

struct key_set_pair {
    struct cs_view name; // the key without the prefix
    struct cs_view value;
    uint64_t created_revision;
};

/* Copies the pair, which must sort after the earlier ones. */
void key_set_append(struct key_set *set, const struct key_set_pair *pair);
/* Takes the next pair from `rest`, a view of `pairs`. False: there is none. */
bool key_set_take(struct cs_view *rest, struct key_set_pair *out_pair);
/* Consul creates such keys, with empty values, for its folders. */
bool key_set_names_folder(struct cs_view name);
/* True if the set has nothing to deliver, except for folders. */
bool key_set_is_empty(const struct key_set *set);
/* Leaves an empty set. */
void key_set_fini(struct key_set *set);

#endif
