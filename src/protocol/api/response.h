/*
 * response.h - the response to a request, from the state machine to the client.
 *
 * The state machine fills in the result of a write, the service adds what the node knows, and the
 * front end adds what depends on the connection. protocol/wire/client_response.h packs and unpacks
 * it. Fields that do not apply are empty or 0. Views are borrowed from the producer.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_RESPONSE_H
#define CONSENS_PROTOCOL_API_RESPONSE_H

#include "base/bytes.h"
#include "base/status.h"

// Begins the message of a CS_CHANGES_LOST after which the history is whole: nothing precedes it.
#define RESPONSE_BEFORE_CLUSTER                                                          \
    "this revision precedes the cluster, which began empty at "

/* The outcome of one operation on a key, or of one condition. */
struct key_result {
    enum cs_status status;
    bool has_value;
    uint64_t item_revision; // the key's modified revision and ETag; 0: the key is absent
    uint64_t created_revision;
    uint64_t version;
    // The value read, the previous value, the sum of an incr or the name of an added key.
    struct cs_view value;

    // Of a key that was read, or of a lease
    uint64_t ttl_ms; // 0: none
    uint64_t
        ttl_left_ms; // until it, its owner or its lease expires, at least 1; 0: never
    struct cs_view owner;
    uint64_t lease;
    struct cs_view user; // its last writer; empty: unknown, or in a transaction

    // Of a list in a transaction, and of a write with OPERATION_PREV_ITEM: packed items
    struct cs_view items;
    uint32_t item_count;
    bool has_more_items; // a further page follows, or a stored response has dropped them

    bool has_count; // of a list that counts
    uint64_t count;
};

enum kv_reason : uint8_t; // engine/kv/txn/refusal_reason.h

/* The path that a transaction took. All 0: unknown. */
struct txn_trace {
    uint8_t branch;       // the branch whose conditions held, from 1
    enum kv_reason cause; // why its operations were refused
    uint16_t operation;   // the refused operation, from 1; 0: all of them together
};

/* The changes that a write has made to the state. */
struct write_effect {
    uint64_t prior_revision;
    uint64_t deleted_count;             // keys, with those of owners and leases
    const struct operation *operations; // those that ran; `results` has theirs, if any
    uint32_t operation_count;
    uint64_t owned_count;      // the deleted keys that ended with their owner or lease
    struct cs_view owned_keys; // the first of them, each after its length as a uint32_t
};

enum watch_event {
    WATCH_EVENT_NONE = 0, // the final response to a request
    WATCH_EVENT_CHANGES,  // of one revision; of several during a resync
    WATCH_EVENT_SKIPPED,  // a resync: each changed key follows with its current value
    WATCH_EVENT_RESET,    // a resync; keys that it does not send do not exist
    WATCH_EVENT_SYNC,     // all changes up to the response's revision have been sent
    WATCH_EVENT_OTHER,    // of a later release
};

#define RESPONSE_LAG_UNKNOWN UINT64_MAX // the node has not caught up since it started

enum { RESPONSE_HEAD_BYTES = 96 }; // of a packed response, before its value

struct response {
    uint64_t id;              // the request's ticket; 0: the message could not be parsed
    struct key_result result; // of a transaction, only the status is sent
    uint64_t revision;        // of the state that was read or written
    uint64_t
        current_revision; // of the node, if the request named a past revision; else 0
    uint64_t time_s;      // of a key at a named revision: `time` in protocol.md
    uint64_t work;        // that it took (base/work.h); not sent
    uint64_t session;     // the session that was opened
    bool has_spare;       // likewise: the cluster has room for many more sessions (X3)
    bool is_replay;       // a retried write: this is its first response
    bool is_gone;         // likewise, and the lock that it acquired no longer exists (K5)
    const struct write_effect *effect; // not sent; NULL: nothing ran on this node

    // Lists and watches: result.value holds list_count packed items.
    bool is_list;
    bool has_more; // more items follow the last one
    uint32_t list_count;
    enum watch_event event;
    // Holds RESPONSE_HEAD_BYTES of room and the items. The front may take it. Or NULL.
    struct cs_buffer *page;

    // Transactions
    struct txn_trace trace; // not sent
    bool is_read_only;      // not sent: it was served as a read
    struct cs_view branch;  // the name of the applied branch, or decisions (txn.h)
    struct cs_view results; // packed: one for each operation, or for each condition

    // Backups: result.value is a part of a snapshot.
    uint64_t snapshot_slot;
    uint64_t snapshot_bytes; // the size of the whole snapshot

    // Errors
    struct cs_view detail; // the error message; empty: status_text()
    uint64_t limit;        // the limit that was exceeded
    uint64_t actual;
    uint64_t oldest_revision; // CS_CHANGES_LOST: the first one that can still be read

    // The responding node
    struct cs_view leader;
    struct cs_view durability; // empty: sync
    uint64_t lag_ms; // the state has every write that was acknowledged longer ago (R4)
    bool knows_long_keys; // it has stored one; not sent
    bool sends_lag;       // true for local reads
    uint64_t cluster_id;  // this and the next two: only for requests of etcd's API
    uint64_t member_id;   // of this node; 0: it follows from the name
    uint64_t term;        // rises with the leader's ballot

    // Only response_unpack() sets these, as a later release may send an unknown status.
    bool is_retryable; // but see response_asks_for_credential()
    enum cs_applied applied;
    struct cs_view word; // the status as it was sent; if unknown, CS_STATUS_COUNT above
    uint32_t result_count;
};

enum change_reason : uint8_t { // snapshots store these numbers
    REASON_WRITTEN = 0,
    REASON_DELETED,
    REASON_EXPIRED,
    REASON_OWNER_DELETED,
    CHANGE_REASONS,
};

/* An item of a list, or a change in a watch event. */
struct response_item {
    struct cs_view key;
    enum change_reason reason; // a deleted key has only `user` and `previous`
    bool is_prefix;            // a common prefix, which has no further fields
    bool has_value;
    struct cs_view value;
    uint64_t modified_revision;
    uint64_t created_revision;
    uint64_t version;
    uint64_t ttl_ms;      // 0: none
    struct cs_view owner; // empty: none
    // These are set only on request: protocol.md promises items without them.
    uint64_t lease;
    uint64_t omitted_bytes;  // the size of a value that is left out (SCAN_OMITS_VALUES)
    struct cs_view user;     // the author of the change; empty: unknown
    struct cs_view previous; // of a change: the packed item before it; empty: none
};

/* True if a response with this status carries an error message. */
static inline bool response_is_error(enum cs_status status)
{
    return status_http(status) >= 300 && status != CS_NOT_MODIFIED &&
           status != CS_NOT_FOUND;
}

/* True if the node executed the request or evaluated it against the state, so a retry is futile. */
static inline bool response_is_result(enum cs_status status)
{
    int http_status = status_http(status);
    return !response_is_error(status) || status == CS_PRECONDITION ||
           http_status == 409 || http_status == 422 || status == CS_WRITTEN_TWICE ||
           status == CS_RESULT_LOST;
}

/* The service gives these statuses only to a caller whom it knows. */
static inline bool response_proves_credential(enum cs_status status)
{
    return response_is_result(status) || status == CS_FORBIDDEN ||
           status_applied(status) == CS_APPLIED_UNKNOWN;
}

/*
 * True if the request was admitted, and has ended because users or keys have changed since. Its
 * caller's credential may still be good, as at `auth enable`. A new request finds that out (U3).
 */
static inline bool response_asks_for_credential(const struct response *response)
{
    return response->result.status == CS_UNAUTHORIZED && response->is_retryable;
}

#endif
