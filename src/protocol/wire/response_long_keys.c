/* response_long_keys.c - long keys in the responses for clients that expect none. */
#include "base/limits.h"
#include "protocol/wire/client_response.h"

size_t response_items_find_long_key(struct cs_view items)
{
    struct response_item item;
    while (items.bytes > LIMIT_SHORT_KEY_BYTES && response_item_take(&items, &item)) {
        size_t bytes =
            item.key.bytes > item.owner.bytes ? item.key.bytes : item.owner.bytes;
        struct cs_view previous = item.previous;
        if (previous.bytes > LIMIT_SHORT_KEY_BYTES &&
            response_item_take(&previous, &item) && item.owner.bytes > bytes) {
            bytes = item.owner.bytes;
        }
        if (bytes > LIMIT_SHORT_KEY_BYTES) {
            return bytes;
        }
    }
    return 0;
}

void response_refuse_long_key(struct response *response, size_t key_bytes)
{
    response->result.status = CS_KEY_TOO_LONG;
    response->limit = LIMIT_SHORT_KEY_BYTES;
    response->actual = key_bytes;
    response->detail = view_of_text(
        "the result has a key of more than 1024 bytes, which this request has not asked "
        "for: use the option long_keys, or consens_request_set_long_keys() of "
        "libconsens");
}
