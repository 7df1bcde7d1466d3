#include "protocol/api/lock.h"

#include "base/text.h"

enum { LEASE_DIGITS_MAX = 16 };

bool lock_split_seat(struct cs_view key, struct cs_view *out_name, struct cs_view *out_id)
{
    const size_t seats_bytes = strlen(LOCK_SEATS);
    size_t id_at = key.bytes;
    while (id_at > 0 && key.data[id_at - 1] != '/') {
        id_at--;
    }
    if (id_at <= seats_bytes ||
        memcmp(key.data + id_at - seats_bytes, LOCK_SEATS, seats_bytes) != 0) {
        return false;
    }
    *out_name = view_of(key.data, id_at - seats_bytes);
    *out_id = view_of(key.data + id_at, key.bytes - id_at);
    return true;
}

/* The rest of the key after `name`; empty if it begins otherwise. */
static struct cs_view rest_after(struct cs_view key, struct cs_view name)
{
    return view_begins_with(key, name)
               ? view_of(key.data + name.bytes, key.bytes - name.bytes)
               : (struct cs_view){};
}

bool lock_is_marker(struct cs_view key, struct cs_view owner)
{
    struct cs_view name = {};
    struct cs_view id = {};
    if (owner.bytes == 0) {
        return false;
    }
    struct cs_view rest = rest_after(key, owner);
    if (text_take_prefix(&rest, "/" LOCK_MARKER)) {
        return rest.bytes == 0 || rest.data[0] == '/';
    }
    if (!lock_split_seat(owner, &name, &id)) {
        return false;
    }
    rest = rest_after(key, name);
    return text_take_prefix(&rest, "/" LOCK_MARKER "/") && view_compare(rest, id) == 0;
}

/* The id is hexadecimal, and a negative one has a sign. */
bool lock_is_claim_name(struct cs_view rest)
{
    (void)text_take_prefix(&rest, "-");
    bool is_id = rest.bytes > 0 && rest.bytes <= LEASE_DIGITS_MAX;
    for (size_t i = 0; is_id && i < rest.bytes; i++) {
        const uint8_t digit = rest.data[i];
        is_id = (digit >= '0' && digit <= '9') || (digit >= 'a' && digit <= 'f');
    }
    return is_id;
}
