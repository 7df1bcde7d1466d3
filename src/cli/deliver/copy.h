/*
 * copy.h - the keys of a prefix at one revision, in byte order.
 *
 * Thread: any.
 */
#ifndef CONSENS_CLI_DELIVER_COPY_H
#define CONSENS_CLI_DELIVER_COPY_H

#include "base/bytes.h"

struct copy {
    struct cs_buffer pairs;
    size_t count;
    uint64_t revision;
};

struct copy_pair {
    struct cs_view name; // the key without the prefix
    struct cs_view value;
    uint64_t created_revision;
};

/* Copies the pair, which must sort after the earlier ones. */
void copy_append(struct copy *copy, const struct copy_pair *pair);
/* Takes the next pair from `rest`, a view of `pairs`. False: there is none. */
bool copy_take(struct cs_view *rest, struct copy_pair *out_pair);
/* Leaves an empty copy. */
void copy_fini(struct copy *copy);

#endif
