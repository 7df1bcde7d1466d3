/*
 * history_pack.h - the records of the history as bytes, so that a later run can load them (V4).
 *
 * A record has no new value: that is in the key's next record, or in the state. Its fields are
 * little endian:
 *
 *   8 bytes each  revision; log time (ms); the new item's TTL (ms); of the old item: created,
 *                 modified, version, TTL (ms), and the deadline (log time) or else the lease
 *   4 bytes each  the sizes of: the key, the new value, the old value, the old owner
 *   1 byte each   enum change_reason of the change, and of the tombstone; 1: the old value is lost,
 *                 2: it is erased
 *   then          the key, the old value, the old owner
 *   then, if 64 is added to the reason: the authors of the change and of the old item, each as the
 *                 size of its name (4), 1 for a child token (1), and the name, which may be empty
 *
 * A creation has version 0, and `modified` is the revision of the key's tombstone, or 0. A record
 * with a deadline has 128 added to its reason, which tells the deadline from a lease. A restored
 * key's has 32 added.
 *
 * Thread: the owner of the state.
 */
#ifndef CONSENS_ENGINE_KV_HISTORY_HISTORY_PACK_H
#define CONSENS_ENGINE_KV_HISTORY_HISTORY_PACK_H

#include "base/limits.h"
#include "engine/kv/history/history.h"

enum {
    HISTORY_PACKED_BYTES_MAX = 128 + 2 * (LIMIT_KEY_BYTES + LIMIT_ACCOUNT_NAME_BYTES) +
                               LIMIT_VALUE_BYTES, // of one record
    HISTORY_PACKED_PER_BYTE =
        2, // a packed record is at most so many times its size in memory
};

struct history_span { // the positions from `first` up to and excluding `end`
    uint64_t first;
    uint64_t end;
    uint64_t floor; // the revision of the record before `first`
    size_t bytes;   // when packed
};

/* The last of the records from `first` to before `end`, back to the one that reaches `bytes`. */
struct history_span history_span_between(const struct history *history,
                                         uint64_t first,
                                         uint64_t end,
                                         size_t bytes);
/* `to` has room for span->bytes. */
void history_pack(const struct history *history,
                  const struct history_span *span,
                  uint8_t *to);

/* Empties the history, so that it can take the changes from `floor` to the state's revision. */
void history_unpack_begin(struct kv *kv, uint64_t floor);
/*
 * Appends one span of untrusted records. Their revisions lie from `floor` to `last_revision`.
 * After false, begin again.
 */
bool history_unpack(struct kv *kv,
                    struct cs_view records,
                    uint64_t floor,
                    uint64_t last_revision);
/* True if the records lead to the state. Otherwise begin again. */
bool history_unpack_end(const struct kv *kv);

#endif
