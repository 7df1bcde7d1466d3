/*
 * slot_key.h - the idempotency keys that libconsens generates for its own retries.
 *
 *   mark(8) client(16) call slot(2) number(8)          numbers are big endian
 *
 * A key is a slot key iff it has this length and this mark. A call slot is a place in a client's
 * table of calls, not in the log. It has one call at a time, with increasing numbers. So a key
 * implies that all earlier calls there have ended, and the nodes store one response for each call
 * slot (X6).
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_SLOT_KEY_H
#define CONSENS_PROTOCOL_WIRE_SLOT_KEY_H

#include "base/bytes.h"

#include <string.h>

#define SLOT_KEY_MARK "\0consens"

enum {
    SLOT_KEY_MARK_BYTES = sizeof SLOT_KEY_MARK - 1,
    SLOT_KEY_CLIENT_BYTES = 16,
    SLOT_KEY_NUMBER_AT = SLOT_KEY_MARK_BYTES + SLOT_KEY_CLIENT_BYTES + 2,
    SLOT_KEY_BYTES = SLOT_KEY_NUMBER_AT + 8,
};

struct slot_key {
    uint8_t bytes[SLOT_KEY_BYTES];
};

/* `client`: random, SLOT_KEY_CLIENT_BYTES. */
static inline struct slot_key
slot_key_of(const void *client, uint16_t slot, uint64_t number)
{
    struct slot_key key;
    memcpy(key.bytes, SLOT_KEY_MARK, SLOT_KEY_MARK_BYTES);
    memcpy(key.bytes + SLOT_KEY_MARK_BYTES, client, SLOT_KEY_CLIENT_BYTES);
    key.bytes[SLOT_KEY_NUMBER_AT - 2] = (uint8_t)(slot >> 8);
    key.bytes[SLOT_KEY_NUMBER_AT - 1] = (uint8_t)slot;
    for (size_t at = SLOT_KEY_BYTES; at > SLOT_KEY_NUMBER_AT; at--, number >>= 8) {
        key.bytes[at - 1] = (uint8_t)number;
    }
    return key;
}

static inline bool slot_key_is(struct cs_view key)
{
    return key.bytes == SLOT_KEY_BYTES &&
           memcmp(key.data, SLOT_KEY_MARK, SLOT_KEY_MARK_BYTES) == 0;
}

/* True if both are slot keys, of one call slot of one client. */
static inline bool slot_key_shares_slot(struct cs_view left, struct cs_view right)
{
    return slot_key_is(left) && slot_key_is(right) &&
           memcmp(left.data, right.data, SLOT_KEY_NUMBER_AT) == 0;
}

#endif
