/*
 * request.h - the one description of a request, for the fronts, the log and libconsens.
 *
 *   operation  an action on one key; also a step of a transaction (txn.h)
 *   command    an operation with its guards; the log stores the command of a write
 *   request    a command with the options that concern only the node that receives it
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_REQUEST_H
#define CONSENS_PROTOCOL_API_REQUEST_H

#include "base/bytes.h"
#include "base/status.h"
#include "protocol/api/access.h"
#include "protocol/api/ops.h"
#include "protocol/api/prefix.h"

enum { ETCD_TIMEOUT_MS = 7000 }; // etcd's timeout of a request

enum {
    CLIENT_TIMEOUT_DEFAULT_MS = 5 * 1000,
    CLIENT_TIMEOUT_MAX_MS = 60 * 1000,
    CLIENT_HEARTBEAT_MIN_MS = 500,
    CLIENT_HEARTBEAT_MAX_MS = 15 * 1000,
    CLIENT_LIST_DEFAULT_KEYS = 1000,
    CLIENT_PART_ALIGN_BYTES = 4096, // parts of a snapshot begin at multiples of this
};

enum operation_flags {
    OPERATION_KEEPS = 1, // the key keeps its TTL and its owner
    OPERATION_PREV = 2,  // the result has the previous value
    // The result's items are those that it replaced or deleted; a watch's changes have them, too.
    OPERATION_PREV_ITEM = 4,
    OPERATION_KEEPS_VALUE = 8, // a key that exists keeps its value
    OPERATION_MUST_EXIST = 16, // otherwise the whole request is refused with CS_NO_KEY
    // A deletion is refused if the key owns one that the request does not write or delete itself.
    OPERATION_NO_CASCADE = 32,
    OPERATION_BREAKS_LOCK =
        64, // an administrator's deletion needs no fencing token (K20)
};

struct listing {          // the options of a list
    struct cs_view after; // only keys after this one; empty: all
    struct cs_view owner; // only the keys that this one owns; empty: all
    uint64_t limit;       // of keys
    uint8_t delimiter;    // keys with this byte after the prefix are grouped; 0: none
    bool keys_only;       // without values; also for a watch
    bool counts;          // the result counts the keys of this and all further pages
};

struct operation { // fields that its row in ops.h does not take are empty or 0
    enum op number;
    struct prefix_options scope; // never in the log
    uint16_t flags;              // enum operation_flags
    struct cs_view key;
    struct cs_view value;
    uint64_t ttl_ms;      // 0: none
    uint64_t ttl_left_ms; // until it first expires, at most the TTL; 0: the whole TTL
    struct cs_view owner; // empty: none
    int64_t amount;
    struct cs_view end; // with `key` a range (range.h)
    uint64_t lease;     // the id of a lease of etcd's API; 0: none
    // Of a put or a delete by an undo: the revision that its plan has seen (V13, V14). 0: none.
    uint64_t planned_at;
    struct listing listing;
};

enum command_condition : uint32_t {
    COMMAND_ALWAYS = 0,
    COMMAND_IF_ABSENT,
    COMMAND_IF_EXISTS,
    // The key's revision equals condition_revision. That never holds for 0, so
    // protocol/wire/client_request.c turns 0 into COMMAND_IF_ABSENT.
    COMMAND_IF_REVISION,
    COMMAND_CONDITIONS,
};

struct command {
    struct operation op;
    struct cs_view branches; // of OP_TXN, packed
    enum command_condition condition;
    // Set by the service with `user` (U9): that of an account's password, or GENERATION_ANY.
    // 0: a token's user, or a caller without a credential.
    uint32_t generation;
    uint64_t condition_revision;
    // The fencing token: this key must have this created revision (K6). Empty: none.
    struct cs_view fence;
    uint64_t fence_created;
    uint64_t session;  // 0: none (X1)
    uint64_t sequence; // the write's number in its session, from 1; a retry has the same
    uint64_t acknowledged; // below sequence: the client has all responses up to this one
    struct cs_view once;   // idempotency key; empty: none
    uint64_t user;   // the caller's id, set by the service; 0: root or no credential
    bool is_root;    // likewise, from LEVEL_AUTHORS on: the caller has root's token
    bool is_patient; // it blocks until its conditions hold: `once` stores no failure
};

// The amount of a `permit` by which etcd's API reports that it has sent a whole backup.
enum { PERMIT_BACKUP_SENT = 2 };

enum request_consistency : uint32_t { REQUEST_LINEARIZABLE = 0, REQUEST_LOCAL = 1 };

// How far the node has recorded an order (engine/service/admin/orders.h).
enum order_step : uint8_t { ORDER_NEW = 0, ORDER_UNLOGGED, ORDER_RECORDED };

struct past {           // the revision that a read shows; all 0: the current one
    uint64_t revision;  // exactly this one, or the read fails
    uint64_t preferred; // this one while the history has it, else the current one
    uint64_t at_s;      // the one of this Unix time, or the read fails
};

struct watching {   // the options of a watch
    bool has_since; // otherwise it starts at the current revision
    uint64_t since; // it reports the changes after this revision; 0: all keys first
    bool is_exact;  // it watches one key, not a prefix
    bool is_every;  // it ends rather than skip changes that the history lacks
    bool is_latest; // when it is behind, it skips also changes that the history has
    bool is_quiet;  // with `is_etcd`: it gets no sync after its first
    uint64_t heartbeat_ms; // it gets a sync this often, even without changes; 0: rarely
};

// The options of an undo. past.revision is the last revision that it reverts.
struct undoing {
    uint64_t back_to; // the revision to return to; without it, that before past.revision
    uint64_t as_of;   // keys that have changed after this revision are skipped
    // instead of revisions, a part of a backup (protocol/wire/undo.h)
    struct cs_view state;
    bool has_back_to;
    bool has_as_of;    // otherwise it is the current revision
    bool is_confirmed; // the client is going to write the page
    bool only_frees;
};

struct request {
    uint64_t ticket; // the caller's id for this request; the response repeats it
    struct command command;
    struct caller caller; // set by the front, never by a client
    enum request_consistency consistency;
    uint64_t min_revision;  // a read waits until this node has it; 0: any
    uint64_t snapshot_slot; // asks for a part of this snapshot; 0: of a new one
    uint64_t offset;        // of that part
    uint64_t connection;    // of reads and snapshots: identifies the sender
    uint64_t timeout_ms;    // from the arrival at the node
    uint64_t wait_ms;       // for a failed condition or a missing key; 0: do not block
    int descriptor;         // of the client's connection, set by the port; 0: unknown
    bool is_lock_txn;       // txn_takes_lock()
    bool takes_lock;        // a put that also creates the marker of a lock (K19)
    enum order_step order_step; // set by the service
    struct past past;
    struct watching watching;
    struct undoing undoing;
    // It comes from etcd's API: README.md lists the effects.
    bool is_etcd;
    bool must_be_undoable; // it is refused if the history cannot hold what it deletes
    bool wants_leases;     // the items of a list have their leases
    bool wants_users;      // those of a list or a watch have their authors' names
    // The client takes long keys in responses. Otherwise the port sets the second flag.
    bool wants_long_keys;
    bool needs_short_keys;
    // The port applies these options to the response.
    bool has_unless_revision;
    uint64_t unless_revision;
    bool wants_leader; // every response names the leader, not only an error
};

/* True if it stores a value with a TTL or an owner. With a condition, that takes a lock. */
bool operation_is_leased(const struct operation *operation);

/* The length of the longest key that it names: as its own, an owner or a bound. */
size_t operation_longest_key(const struct operation *operation);

/* A key with a lease of etcd's API has neither a TTL nor an owner. */
bool operation_fits_lease(const struct operation *operation);
#define OPERATION_LEASE_CONFLICT "lease excludes ttl_ms and owner: give only one of them"

/* A session stores no values and replaces the idempotency key: no `prev`, `prev_item` or `once`. */
bool command_fits_session(const struct command *command);
/* Whether it has the arguments of its operation, within their limits, and no others. */
bool command_is_valid(const struct command *command);

/* True if the request blocks or takes a lock: it is cancelled when its client disconnects (K4). */
bool request_needs_client(const struct request *request);
/*
 * True if its front must also pass on a cancel or a disconnect, which drops the request while it
 * waits where later writes can pass it (Q5).
 */
bool request_may_be_dropped(const struct request *request);

#define REQUEST_CLIENT_GONE                                                              \
    "the write was not applied: its client has cancelled it or closed the connection. "  \
    "Keep the connection open in both directions until the answer has come"

/* Such a request accepts a node's state, however old. */
static inline bool request_is_local(const struct request *request)
{
    enum op_kind kind = op_row_of(request->command.op.number)->kind;
    return kind == OP_IS_LOCAL ||
           (kind == OP_IS_READ && request->consistency == REQUEST_LOCAL);
}

#endif
