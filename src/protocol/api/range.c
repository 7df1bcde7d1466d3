#include "protocol/api/range.h"

struct cs_view range_common_prefix(struct key_range range)
{
    const struct cs_view key = range.key;
    const struct cs_view end = range_is_endless(range) ? view_of(nullptr, 0) : range.end;
    if (range.end.bytes == 0 || (end.bytes > 0 && view_compare(end, key) <= 0)) {
        return key;
    }
    size_t bytes = 0;
    while (bytes < key.bytes && bytes < end.bytes && key.data[bytes] == end.data[bytes]) {
        bytes++;
    }
    // The range from "a/" to "a0" ends exactly where the prefix "a/" does.
    bool ends_with_prefix = bytes < key.bytes && end.bytes == bytes + 1 &&
                            end.data[bytes] == key.data[bytes] + 1;
    if (!ends_with_prefix && end.bytes > 0) {
        return view_of(key.data, bytes);
    }
    bytes += ends_with_prefix ? 1 : 0;
    while (bytes < key.bytes && key.data[bytes] == UINT8_MAX) {
        bytes++; // no byte follows 0xff, so a longer prefix ends there, too
    }
    return view_of(key.data, bytes);
}
