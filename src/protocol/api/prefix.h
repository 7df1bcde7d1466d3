/*
 * prefix.h - the rule for a prefix or a range that deletes, reverts or grants keys, so that an
 * empty or mistyped argument reaches no keys that were not meant.
 *
 *   app/  app:             allowed: it ends in a separator
 *   app                    needs `partial`: it also matches apple/pie
 *   empty, /, //           needs `all`: this is what remains of "$UNSET" or "$UNSET/"
 *   a range (range.h)      needs `all` if either bound is like that; it never needs `partial`
 *
 * The client port applies the rule to each new request, except those of etcd's API. The log stores
 * neither option, so logged commands and stored grants are never checked.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_PREFIX_H
#define CONSENS_PROTOCOL_API_PREFIX_H

#include "protocol/api/range.h"

struct prefix_options {
    bool is_partial;
    bool is_all;
};

/* Returns NULL if the prefix or range is allowed. Otherwise a message that names the remedy. */
const char *prefix_find_refusal(struct key_range range, struct prefix_options options);
/* The same for a token's prefix, which also must not have a part that is only "*". */
const char *prefix_find_grant_refusal(struct cs_view prefix,
                                      struct prefix_options options);

#endif
