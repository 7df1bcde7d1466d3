/*
 * undo.h - a page of the operation undo (config/docs/protocol.md): the changes that revert some
 * keys, and the transaction that makes them. The option `state` has the same form.
 *
 *   page    head change...                       consecutive msgpack values
 *   head    [as_of, more, after, level, time_ms, added_bytes, removed_bytes, replaced_bytes,
 *            room_bytes]
 *           A plan has planned_at in place of time_ms.
 *   change  [action, key, revision, current, value, ttl_ms, ttl_left_ms, owner, lease]
 *
 * Valid iff each field has its type and range, and no key is empty.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_WIRE_UNDO_H
#define CONSENS_PROTOCOL_WIRE_UNDO_H

#include "base/json.h"
#include "protocol/api/txn.h"

enum {
    UNDO_PAGE_KEYS = 1000, // leaves room for fencing tokens among a txn's conditions
    UNDO_PAGE_BYTES = 1000 * 1000, // a larger change has a page of its own
    UNDO_ATTEMPTS = 20,            // to write one page
};

enum undo_action { // clients see these numbers
    UNDO_CREATE,
    UNDO_UPDATE,
    UNDO_DELETE,
    UNDO_SKIP_CHANGED, // this and the following ones write nothing
    UNDO_SKIP_EXPIRED,
    UNDO_SKIP_NO_OWNER,
    UNDO_SKIP_NO_LEASE,
    UNDO_SKIP_OWNING,
    UNDO_SKIP_ERASED,
    UNDO_SKIP_OLD_RELEASE, // no plan has it any more
    UNDO_SKIP_LOCK,
    UNDO_SKIP_TEMPORARY,
    UNDO_ACTIONS,
};

struct undo_change {
    enum undo_action action;
    // That the key has now; 0: it is missing. In a state: that it had; 0: unknown.
    uint64_t revision;
    struct cs_view current; // its value, only in a preview
    // The key, and for a put its value, TTL, owner and lease. With a TTL but no time left, it has
    // expired.
    struct operation write;
};

struct undo_page {
    uint64_t as_of; // keys that have changed after this revision are skipped
    bool has_more;
    struct cs_view after; // where the next page begins
    uint32_t level;       // of the cluster; the commands of 0.11.0 read it
    union {
        uint64_t time_ms;    // of a state: the log time at which it was saved; 0: unknown
        uint64_t planned_at; // of a plan: the revision that it has seen; 0 below level 8
    };
    // The changes add and remove so much data, as the quota counts it.
    uint64_t added_bytes;
    uint64_t removed_bytes;
    uint64_t replaced_bytes; // which the history needs to take them back
    uint64_t room_bytes;     // which it has for that
    struct cs_view changes;  // packed
};

static inline bool undo_is_skip(enum undo_action action)
{
    return action >= UNDO_SKIP_CHANGED;
}

/* An upper bound of its size in a page, and in a transaction. */
size_t undo_change_bytes(const struct undo_change *change);
void undo_change_pack(struct cs_buffer *out, const struct undo_change *change);
void undo_page_pack(struct cs_buffer *out, const struct undo_page *page);

/* Views point into `bytes`. False: the head or a change is malformed. */
bool undo_page_unpack(struct cs_view bytes, struct undo_page *out_page);
/* Takes the first change off `rest`. False: none is left, or it is malformed. */
bool undo_change_take(struct cs_view *rest, struct undo_change *out_change);

/*
 * Appends the elements of the page's transaction (txn.h), and returns their number in each list.
 * Each key is written only if it still has the revision that the node saw, and if the owners and
 * leases are still those that it saw. After CS_PRECONDITION, CS_NO_OWNER, CS_NO_LEASE or CS_LOCKED
 * the page is outdated: ask for it again.
 */
uint32_t undo_page_to_txn(const struct undo_page *page,
                          struct cs_buffer *conditions,
                          struct cs_buffer *operations);

/* Appends the key of the marker that this key owns if it is a lock (protocol/api/lock.h). */
void undo_append_marker(struct cs_buffer *out, struct cs_view key);

/* "create", "update", "delete" or "skip". */
const char *undo_action_word(enum undo_action action);
/* Why a key is skipped, for people. */
const char *undo_skip_text(enum undo_action action);
/* Adds the members of a change to an open object. */
void undo_change_put_json(struct json *json, const struct undo_change *change);
/* The same without its values. */
void undo_change_put_json_key(struct json *json, const struct undo_change *change);

#endif
