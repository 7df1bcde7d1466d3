/*
 * keys.h - converts between etcd's keys and ranges and the native ones.
 *
 * Thread: any.
 */
#ifndef CONSENS_ETCD_API_KEYS_H
#define CONSENS_ETCD_API_KEYS_H

#include "etcd/proto/message.h"
#include "protocol/api/range.h"
#include "protocol/api/response.h"

/*
 * Returns the native range with exactly the keys that etcd's `key` and `range_end` cover. Without
 * an end, the result is a single key, NOT a prefix. Both parts fit LIMIT_KEY_BYTES, and point into
 * the arguments or the arena. If no key can match, the end equals the key. An empty key counts as
 * "\0".
 */
struct key_range keys_range_of(ProtobufCBinaryData key,
                               ProtobufCBinaryData range_end,
                               struct arena *arena);

/* The results borrow their bytes from the arguments. */
Pb__KeyValue keys_pair_of_item(const struct response_item *item);
/* Of a `get` that has found the key. */
Pb__KeyValue keys_pair_of_result(struct cs_view key, const struct key_result *result);

#endif
