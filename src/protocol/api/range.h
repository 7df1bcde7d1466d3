/*
 * range.h - the keys that an operation or a condition covers, given by a key and an end.
 *
 *   no end          the keys that begin with the key
 *   one zero byte   the key and all that follow it, as no key precedes that end
 *   any other end   the key and those that follow it, up to and excluding the end
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_RANGE_H
#define CONSENS_PROTOCOL_API_RANGE_H

#include "base/bytes.h"

struct key_range {
    struct cs_view key;
    struct cs_view end;
};

static inline bool range_is_endless(struct key_range range)
{
    return range.end.bytes == 1 && range.end.data[0] == 0;
}

/* For a walk that began at the range's key: true until it has passed the last key. */
static inline bool range_reaches(struct key_range range, struct cs_view key)
{
    if (range.end.bytes == 0) {
        return view_begins_with(key, range.key);
    }
    return range_is_endless(range) || view_compare(key, range.end) < 0;
}

static inline bool range_has(struct key_range range, struct cs_view key)
{
    return view_compare(key, range.key) >= 0 && range_reaches(range, key);
}

/* The longest prefix of the range's key with which all keys of the range begin. */
struct cs_view range_common_prefix(struct key_range range);

#endif
