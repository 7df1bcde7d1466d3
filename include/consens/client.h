/*
 * consens/client.h - libconsens, the C client library for a consens cluster.
 *
 * Build a request, send it, and take the response (struct consens_answer) from the future that
 * consens_send() returns. Compile with `cc example.c $(pkg-config --cflags --libs consens)`:
 *
 *     #include <consens/client.h>
 *     #include <stdio.h>
 *
 *     int main(int argc, char **argv)
 *     {
 *         char error[256];
 *         consens_client_t *client =
 *             consens_client_new(argc > 1 ? argv[1] : NULL, error, sizeof error);
 *         if (client == NULL) {
 *             return fprintf(stderr, "%s\n", error), 2;
 *         }
 *         consens_request_t *put = consens_request_put("mykey", 5, "mydata", 6);
 *         consens_request_t *get = consens_request_get("mykey", 5);
 *
 *         consens_future_t *written = consens_send(client, put); // does not block
 *         const struct consens_answer *answer = consens_future_get(written);
 *         printf("%s: %s\n", answer->word, answer->detail);
 *
 *         consens_future_t *read = consens_send(client, get);
 *         answer = consens_future_get(read);
 *         if (answer->code == CONSENS_OK) {
 *             printf("%.*s, revision %llu\n", (int)answer->value_bytes,
 *                    (const char *)answer->value, (unsigned long long)answer->item_revision);
 *         }
 *         consens_future_destroy(&written);
 *         consens_future_destroy(&read);
 *         consens_request_destroy(&put);
 *         consens_request_destroy(&get);
 *         consens_client_destroy(&client);
 *     }
 *
 * How to do common tasks (clients.md leads to whole programs):
 *
 *     compare-and-swap   consens_request_set_condition(); on several keys, consens_request_txn()
 *     TTL                consens_request_set_ttl(); renew with consens_request_touch()
 *     lease              a key with a TTL; attach other keys with consens_request_set_owner()
 *     lock               a put with CONSENS_IF_ABSENT, a TTL and consens_request_set_wait()
 *     fencing token      the lock's created_revision; send it with consens_request_set_fence()
 *     idempotency key    consens_request_set_once()
 *     long poll          a get with consens_request_set_wait()
 *     range, watch       consens_request_list(), consens_request_set_end(), consens_watch()
 *     read of the past   consens_request_set_revision()
 *     access token       consens_client_new_secure(); consens_request_token_add() makes one
 *     user, password     consens_client_new_user()
 *
 * Requests and futures
 *
 * Building a request sends nothing. A request can be inspected and sent any number of times, by
 * any client. A future completes exactly once, by the request's deadline at the latest. After a
 * failure, `applied` is NO if the request was certainly not applied, and UNKNOWN if it may have
 * been. Concurrent requests are not ordered: to order two, wait for the first response.
 *
 * For throughput, keep many requests in flight. The client sends small puts, deletes and gets that
 * are queued together in one message, but never delays a request for that. It has up to 256
 * exactly-once puts and deletes at the nodes, and queues further ones.
 *
 * Retries and failover
 *
 * Until the deadline of a request, the client handles failures automatically:
 *   - It uses one endpoint at a time. It fails over to the next if the node is unreachable,
 *     returns a retryable error, or is silent for a quarter of the timeout (at most 1 s).
 *   - Reads are retried as often as necessary.
 *   - A write whose response was lost is retried on any node and applied only once. For this the
 *     client opens a session for puts and deletes. If the session expires and the write may have
 *     been applied in it, the result is SESSION_EXPIRED, applied UNKNOWN; the write is not
 *     repeated in a new session.
 *   - A blocking write, or one that returns a value, gets an automatic idempotency key instead.
 *     The nodes keep one such response per concurrent request, separately from users' idempotency
 *     keys. If a large result was dropped before the retry, the result is SESSION_STALE, applied
 *     UNKNOWN.
 *   - A write with CONSENS_AT_MOST_ONCE uses neither, which saves the round trip that opens the
 *     session. It is retried only if it was certainly not applied. If its response is lost, the
 *     result is OUTCOME_UNKNOWN.
 *   - A rejected write was certainly not applied. It is not retried with less than 50 ms left,
 *     because an unfinished attempt would turn NO into UNKNOWN.
 *   - A blocking request stays on its node while the node is healthy, and is cancelled there when
 *     its response is no longer needed.
 *   - A watch resumes on any node, after the last change that its callback received.
 *
 * Discovery of members
 *
 * The client asks its node for the members' client ports: every 100 ms while it sends requests, and
 * otherwise every second. So it outlives all given endpoints, unless the last member that it knows
 * leaves before it has asked again. It uses a learned address only when a given one fails, and only
 * if the node there reports the same cluster; unreachable ones delay a failover by up to 50 ms. It
 * returns to a given endpoint that has recovered. CONSENS_DISCOVERY=off in the environment, or
 * consens_client_set_discovery(), turns this off.
 *
 * Endpoints of several clusters
 *
 * Before its first request, and before it moves to another cluster, the client compares its
 * endpoints' clusters. While two respond, all requests but `status` end with TWO_CLUSTERS.
 *
 * A new cluster at the same address
 *
 * The client notices when a cluster without the old data responds, and opens new sessions. Writes
 * in flight end with OUTCOME_UNKNOWN, and unfinished requests that name a revision with
 * NEW_CLUSTER. Watches get a RESET, or end with CHANGES_LOST if they need every change. Revisions
 * and fencing tokens that you keep are not protected: discard them when `cluster` changes.
 *
 * Threads
 *
 * Thread: any, unless stated otherwise. Several threads may use a client, its futures and their
 * responses at once. Only one thread may use a request while it is being built. Destroy an object
 * only when no other thread uses it; every destroy function accepts NULL and a pointer to NULL.
 * Clients share no state. Each has one I/O thread (libzmq adds two), which blocks all signals and
 * runs the callbacks. Only creating a client and the functions documented as blocking block.
 *
 * Resources
 *
 * A failed memory allocation aborts the process. libzmq, the transport, also aborts it if it cannot
 * open a file or start a thread. consens_client_new() therefore returns NULL unless 10 file
 * descriptors and 3 threads are available. libzmq aborts only if something else takes them in the
 * microseconds after that check.
 *
 * fork() and daemon()
 *
 * A client works only in the process that created it. In a child every call returns at once
 * (CONSENS_CLOSED); create a new client there. Futures that completed before fork() remain
 * readable. For requests in flight, only the parent gets the response and runs the callback. The
 * child may destroy its copies without affecting the parent. It keeps the parent's connections
 * open until it exits or calls exec.
 */
#ifndef CONSENS_CLIENT_H
#define CONSENS_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CONSENS_API __attribute__((visibility("default")))

#define CONSENS_DEFAULT_ENDPOINT "tcp://127.0.0.1:23000"

enum {
    CONSENS_ENDPOINTS_MAX = 16,            // twice the size of the largest cluster
    CONSENS_KEY_BYTES_MAX = 1024,          // a key has at least 1 byte
    CONSENS_LONG_KEY_BYTES_MAX = 8192,     // with consens_request_set_long_keys()
    CONSENS_VALUE_BYTES_MAX = 1536 * 1024, // a node allows 1 MiB by default
    CONSENS_TIMEOUT_MS = 5 * 1000,         // default timeout of a request
    CONSENS_TIMEOUT_MAX_MS = 60 * 1000,
    CONSENS_IN_FLIGHT_MAX = 1024, // unfinished requests and watches per client
    CONSENS_IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024, // of their keys and values
    CONSENS_SESSION_WRITES_MAX = 16,                // in flight per session
    CONSENS_SESSIONS = 16,           // that a client may always open, by default
    CONSENS_SESSIONS_MAX = 64,       // see consens_client_set_sessions()
    CONSENS_WAIT_MAX_MS = 60 * 1000, // of a blocking request
    CONSENS_ONCE_BYTES_MAX = 128,    // of an idempotency key
    CONSENS_LIST_MAX = 10 * 1000,    // keys per response; the default is 1000
    CONSENS_TXN_PARTS_MAX = 1024,    // conditions, and operations, of a txn
};

/* ---- responses --------------------------------------------------------------------- */

enum consens_code { // the values are stable; later releases may add more
    CONSENS_OK = 0,
    CONSENS_CREATED = 1,
    CONSENS_UPDATED = 2,
    CONSENS_DELETED = 3,
    CONSENS_NOT_MODIFIED = 4,
    CONSENS_NOT_FOUND = 5,
    CONSENS_PRECONDITION_FAILED = 6,
    CONSENS_MALFORMED = 7,
    CONSENS_TOO_LARGE = 8,
    CONSENS_KEY_TOO_LONG = 9,
    CONSENS_OVERLOADED = 10, // at the node, or at this client's CONSENS_IN_FLIGHT_...
    CONSENS_NO_QUORUM = 11,
    CONSENS_NO_LEADER = 12,
    CONSENS_STARTING = 13,
    CONSENS_STOPPING = 14,
    CONSENS_TIMED_OUT = 15,
    CONSENS_DISK_FULL = 16,
    CONSENS_SESSION_EXPIRED = 17,
    CONSENS_SESSION_STALE = 18,
    CONSENS_OUTCOME_UNKNOWN = 19,
    CONSENS_MEMORY_FULL = 20,
    CONSENS_NO_OWNER = 21,        // the owner does not exist, or has an owner itself
    CONSENS_NO_NUMBER = 22,       // incr: not a number, or the sum overflows
    CONSENS_TOO_MANY = 23,        // the request affects too many keys
    CONSENS_WRITTEN_TWICE = 24,   // a txn would write a key twice
    CONSENS_OTHER_REQUEST = 25,   // a different request used this idempotency key
    CONSENS_OLD_RELEASE = 26,     // some node does not support this request yet
    CONSENS_CHANGES_LOST = 27,    // the history no longer has that revision
    CONSENS_UNAUTHORIZED = 28,    // no valid token, or the node's key is not trusted
    CONSENS_FORBIDDEN = 29,       // the token lacks the right
    CONSENS_FUTURE_REVISION = 30, // the store has not reached that revision
    CONSENS_NO_KEY = 31,          // consens_request_set_must_exist(): the key is missing
    CONSENS_NO_LEASE = 32,        // a lease of etcd's API does not exist
    CONSENS_CHANGE_REFUSED = 33,  // a change of members could stop the cluster
    CONSENS_NOT_UNDOABLE = 34,    // the history cannot hold what would be deleted
    CONSENS_QUOTA_EXCEEDED = 35,  // the user's keys would exceed its quota
    CONSENS_LOCKED = 36,          // the write lacks the fencing token of a held lock
    CONSENS_RESULT_LOST = 37,     // applied, but this replay has lost what it read
    // Generated by the client:
    CONSENS_UNREACHABLE = 64,  // not sent in time, or no node responded to a read
    CONSENS_CANCELLED = 65,    // by consens_future_cancel()
    CONSENS_CLOSED = 66,       // by consens_client_destroy(), or after fork()
    CONSENS_NEW_CLUSTER = 67,  // the request names a revision of a replaced cluster
    CONSENS_TWO_CLUSTERS = 68, // the endpoints lead to more than one cluster
    CONSENS_OTHER = 127,       // a code unknown to this release: see `word`
};

enum consens_applied {
    CONSENS_APPLIED_NO,      // certainly not applied, and never will be
    CONSENS_APPLIED_YES,     // applied; a write is durable on a majority
    CONSENS_APPLIED_UNKNOWN, // may have been applied, or may still be
};

enum consens_reason { // why a key was removed; stable values, more may be added
    CONSENS_IS_THERE = 0,
    CONSENS_WAS_DELETED = 1,
    CONSENS_HAS_EXPIRED = 2,     // its TTL ran out
    CONSENS_WENT_WITH_OWNER = 3, // its owner (lease) was deleted or expired
};

/* A key in a list or a watch event. Every key, value and owner in a response is followed by a zero
 * byte, but may also contain zero bytes. */
struct consens_item {
    const void *key;
    size_t key_bytes;
    const void *value; // NULL: not requested, or the key was removed
    size_t value_bytes;
    bool is_folder;             // a common key prefix; only `key` is set
    enum consens_reason reason; // in events; a removed key has no other data
    uint64_t item_revision;     // mod revision: the last change of the key
    uint64_t created_revision;
    uint64_t version;
    uint64_t ttl_ms;   // counted from the last write or renewal; 0: none
    const void *owner; // NULL: none
    size_t owner_bytes;
    // In events, with consens_request_set_prev_item(): the key before the change. NULL: it did not
    // exist, or the change is part of a resync.
    const struct consens_item *previous;
    uint64_t lease; // of etcd's API, in the results of a txn; 0: none, or not reported
    // With consens_request_set_users(): the author of the change. NULL: nobody, or unknown.
    const char *user;
};

struct consens_result { // of one operation of a txn
    enum consens_code code;
    uint64_t item_revision;
    uint64_t created_revision;
    uint64_t version;
    const void *value; // this and all further fields: as in struct consens_answer
    size_t value_bytes;
    uint64_t ttl_ms;
    uint64_t ttl_left_ms;
    const void *owner;
    size_t owner_bytes;
    const struct consens_item *const *items;
    uint32_t item_count;
    bool has_more;
    bool is_dropped;
    bool has_count;
    uint64_t count;
};

/* The response to a request, valid until its future is destroyed. Only the library allocates it.
 * Read it in place: later releases append fields to it, and to items and results. */
struct consens_answer {
    enum consens_code code;
    enum consens_applied applied;
    const char *word;          // the code's name in the protocol: "not_found"
    const char *detail;        // message: what happened, why, what to do; never NULL
    bool is_retryable;         // a retry may succeed
    bool is_replay;            // the stored response to an earlier attempt
    uint64_t revision;         // store revision that the response describes; 0: none
    uint64_t item_revision;    // mod revision of the key; 0: it does not exist
    uint64_t created_revision; // revision that created the key
    uint64_t version;          // number of writes to the key, from 1
    const void *value;         // depends on the request; zero-terminated; NULL: none
    size_t value_bytes;
    uint64_t limit;         // the limit that was exceeded; 0: none
    uint64_t actual;        // the amount that exceeded it
    uint64_t lag_ms;        // staleness of a local read: the time since the node last had
                            // all decided writes; UINT64_MAX: it never had
    const char *leader;     // the leader's name, if an error reports it; else NULL
    const char *durability; // NULL: sync; otherwise acknowledged writes can be lost
    const char *endpoint;   // the last endpoint tried; NULL: none
    uint32_t try_count;     // number of attempts
    const struct consens_item *const *items; // of a list, or a write's previous items
    uint32_t item_count;
    bool has_more;                               // more keys follow the last item
    const struct consens_result *const *results; // txn: per operation or condition
    uint32_t result_count;
    // The branch that a txn executed: "then", "else", or "else.else" and so on for a txn nested in
    // an else branch.
    const char *branch;
    uint64_t ttl_ms;      // get, head: the key's TTL; 0: none
    uint64_t ttl_left_ms; // get, head: until the key or its owner expires; 0: never
    const void *owner;    // get, head; NULL: none
    size_t owner_bytes;
    // The request was applied, but the node has dropped its items, its previous value, or the value
    // of a get in a txn: they were too large to store or to queue, or had an unwanted long key.
    // In a replay they may also have been erased, and the code is CONSENS_RESULT_LOST.
    bool is_dropped;
    bool has_count; // with consens_request_set_count()
    uint64_t count;
    uint64_t current_revision; // of the node, after a read of the past; else 0
    uint64_t oldest_revision;  // CHANGES_LOST: the oldest one that can be read
    // get, head: the key's lease of etcd's API; list: that of any key on this page, or possibly
    // on a later one. 0: none.
    uint64_t lease;
    bool is_gone; // the replay of a lock that has ended; see consens_request_set_wait()
    uint64_t time_s;   // get, head of the past: Unix time of the change; 0: not recorded
    uint64_t cluster;  // identifies the cluster of a result; 0: not known
    uint64_t grace_ms; // always 0
    const char *user;  // get, head: the key's last writer; NULL: unknown
};

/* Returns the code's name in the protocol, or "unknown_code". */
CONSENS_API const char *consens_code_word(enum consens_code code);

/* ---- requests ---------------------------------------------------------------------- */

typedef struct consens_request consens_request_t;

enum consens_condition {
    CONSENS_ALWAYS,
    CONSENS_IF_ABSENT,   // only if the key does not exist
    CONSENS_IF_EXISTS,   // only if the key exists
    CONSENS_IF_REVISION, // compare-and-swap: only if the key has the given revision,
                         // where 0 means that it does not exist
};

enum consens_consistency {
    CONSENS_LINEARIZABLE,
    CONSENS_LOCAL, // from the node's own state, without a quorum; may be stale
};

enum consens_delivery {
    CONSENS_EXACTLY_ONCE,
    CONSENS_AT_MOST_ONCE,
};

/* The constructors copy key and value, and always return a request. An invalid request (an empty
 * key, an oversized value, a condition on a read) reports its error from consens_request_check(),
 * and in the response if it is sent anyway. */
CONSENS_API consens_request_t *consens_request_put(const void *key,
                                                   size_t key_bytes,
                                                   const void *value,
                                                   size_t value_bytes);
CONSENS_API consens_request_t *consens_request_get(const void *key, size_t key_bytes);
/* Like get, but without the value. */
CONSENS_API consens_request_t *consens_request_head(const void *key, size_t key_bytes);
CONSENS_API consens_request_t *consens_request_delete(const void *key, size_t key_bytes);
/* Returns the status of the node in use, as JSON in `value`. */
CONSENS_API consens_request_t *consens_request_status(void);

/* Renews the key's TTL (a lease keep-alive), or replaces it with the TTL set on this request.
 * Creates no revision and no watch event. `value` is the TTL in ms, in decimal. */
CONSENS_API consens_request_t *consens_request_touch(const void *key, size_t key_bytes);
/* Atomically adds to a decimal counter; a missing key counts as 0. `value` is the new number. A TTL
 * counts from the first increment. */
CONSENS_API consens_request_t *
consens_request_incr(const void *key, size_t key_bytes, int64_t amount);
/* Creates a sequential key: the prefix `folder` ("jobs/") plus 20 digits, unique and increasing.
 * `value` is the new key. Further adds under the same prefix in one txn get that key plus "-0001",
 * "-0002" and so on. */
CONSENS_API consens_request_t *consens_request_add(const void *folder,
                                                   size_t folder_bytes,
                                                   const void *value,
                                                   size_t value_bytes);
/* Deletes all keys with the prefix in one revision: at most 100000, including the keys that they
 * own. `value` is their number. The prefix must have a name and end in '/' or ':', or the request
 * is CONSENS_MALFORMED; see consens_request_set_partial() and consens_request_set_all(). */
CONSENS_API consens_request_t *consens_request_clear(const void *prefix,
                                                     size_t prefix_bytes);
/* Lists the keys with the prefix in byte order, in `items`. An empty prefix lists all keys. */
CONSENS_API consens_request_t *consens_request_list(const void *prefix,
                                                    size_t prefix_bytes);
/*
 * Changes a list so that it asks for the page after `page`, or returns false if that was the last.
 * All pages show the revision of the first. If the history has lost it, the request ends with
 * CONSENS_CHANGES_LOST: start again with a new list. In a new cluster it ends with NEW_CLUSTER.
 */
CONSENS_API bool consens_request_next_page(consens_request_t *list,
                                           const struct consens_answer *page);

/* ---- transactions ---- */

/*
 * A transaction checks its conditions, then applies its operations atomically, in one revision. It
 * may write each key at most once. If a condition fails and there is no else branch, the result is
 * CONSENS_PRECONDITION_FAILED. A get or a list sees the operations before it. A transaction without
 * any write is a read: it is not logged, and is retried as often as necessary.
 *
 *     txn = consens_request_txn();
 *     consens_txn_if(txn, CONSENS_KEY_VERSION, "a", 1, CONSENS_EQUAL, 0); // a does not exist
 *     consens_txn_then(txn, put_a);
 *     consens_txn_then(txn, delete_b);
 */
CONSENS_API consens_request_t *consens_request_txn(void);

enum consens_property {      // a missing key has 0 for each number, and no value or owner
    CONSENS_KEY_VERSION = 1, // 0: the key does not exist
    CONSENS_KEY_REVISION = 2, // mod revision
    CONSENS_KEY_CREATED = 3,  // create revision
    CONSENS_KEY_COUNT = 4,    // number of keys with this prefix
    CONSENS_KEY_VALUE = 5,
    CONSENS_KEY_OWNER = 6,
    CONSENS_KEY_NUMBER = 7, // the value as a counter; a value that is no number fails
};

enum consens_relation {
    CONSENS_EQUAL = 1,
    CONSENS_UNEQUAL = 2,
    CONSENS_LESS = 3, // the key's property is less than the operand
    CONSENS_GREATER = 4,
};

/* Adds a condition on a numeric property. All conditions must hold. For CONSENS_KEY_NUMBER,
 * `number` is an int64_t. */
CONSENS_API void consens_txn_if(consens_request_t *txn,
                                enum consens_property property,
                                const void *key,
                                size_t key_bytes,
                                enum consens_relation relation,
                                uint64_t number);
/* Adds a condition on CONSENS_KEY_VALUE or CONSENS_KEY_OWNER. */
CONSENS_API void consens_txn_if_bytes(consens_request_t *txn,
                                      enum consens_property property,
                                      const void *key,
                                      size_t key_bytes,
                                      enum consens_relation relation,
                                      const void *bytes,
                                      size_t bytes_count);

struct consens_range { // as described at consens_request_set_end()
    const void *key;
    size_t key_bytes;
    const void *end;
    size_t end_bytes;
};

/* The same two for a range. CONSENS_KEY_COUNT counts its keys. Any other condition must hold for
 * each of them, or for a missing key if there is none. */
CONSENS_API void consens_txn_if_range(consens_request_t *txn,
                                      enum consens_property property,
                                      const struct consens_range *range,
                                      enum consens_relation relation,
                                      uint64_t number);
CONSENS_API void consens_txn_if_range_bytes(consens_request_t *txn,
                                            enum consens_property property,
                                            const struct consens_range *range,
                                            enum consens_relation relation,
                                            const void *bytes,
                                            size_t bytes_count);
/* Adds a copy of a put, delete, touch, incr, add, clear, get or list to the then branch. Set the
 * timeout, wait, fence and idempotency key on the txn. */
CONSENS_API void consens_txn_then(consens_request_t *txn,
                                  const consens_request_t *operation);
/* The same for the else branch, which runs if a condition fails. Instead of operations, the branch
 * may hold one nested txn with its own conditions. */
CONSENS_API void consens_txn_else(consens_request_t *txn,
                                  const consens_request_t *operation);

/* ---- options ---- */

/* For put, delete, touch and incr: makes the write conditional. The last call wins. `revision` is
 * used only with CONSENS_IF_REVISION. */
CONSENS_API void consens_request_set_condition(consens_request_t *request,
                                               enum consens_condition condition,
                                               uint64_t revision);
/* For all writes. The default is CONSENS_EXACTLY_ONCE. */
CONSENS_API void consens_request_set_delivery(consens_request_t *request,
                                              enum consens_delivery delivery);
/* For get, head, list and a txn that only reads. The default is CONSENS_LINEARIZABLE. */
CONSENS_API void consens_request_set_consistency(consens_request_t *request,
                                                 enum consens_consistency consistency);
/* For get, head and list: the node waits until it has this revision. This lets you read your own
 * writes on any node. */
CONSENS_API void consens_request_set_min_revision(consens_request_t *request,
                                                  uint64_t revision);
/* For get and head: returns CONSENS_NOT_MODIFIED if the key still has this revision. */
CONSENS_API void consens_request_set_unless_revision(consens_request_t *request,
                                                     uint64_t revision);
/*
 * Sets the timeout for all attempts together, counted from consens_send(): 1 to
 * CONSENS_TIMEOUT_MAX_MS. The time set by consens_request_set_wait() is added to it. During that
 * wait, and for a watch, the timeout is how long the node may be silent or without a quorum before
 * the client fails over. A write with CONSENS_AT_MOST_ONCE stays on its node.
 */
CONSENS_API void consens_request_set_timeout(consens_request_t *request,
                                             uint32_t timeout_ms);
/* Makes the request block for up to wait_ms (a long poll): 0 to CONSENS_WAIT_MAX_MS. A put, delete,
 * touch, incr or txn waits until its conditions hold. A get or head waits until the key exists or,
 * with consens_request_set_unless_revision(), until the key has another revision. A list waits
 * until it has a key.
 *
 * Cancelling or destroying the future ends the wait, but the node may just have granted the lock.
 * So give each attempt a unique value, and withdraw it with a txn that deletes the key if it has
 * that value; otherwise the lock stays until its TTL ends. To wait longer, send the same write
 * again at once: it keeps its place in the queue. A lock that ends while the library retries its
 * lost response is CONSENS_SESSION_STALE with `is_gone`. */
CONSENS_API void consens_request_set_wait(consens_request_t *request, uint32_t wait_ms);
/* For put, add, touch and incr: the key expires unless it is written or renewed within its TTL, 1
 * ms to one year. */
CONSENS_API void consens_request_set_ttl(consens_request_t *request, uint64_t ttl_ms);
/* For put and add: attaches the key to a lease. The key is deleted when its owner is deleted or
 * expires. The owner is another key, which must not have an owner itself. */
CONSENS_API void
consens_request_set_owner(consens_request_t *request, const void *key, size_t key_bytes);
/* For put: keeps the key's TTL and owner. */
CONSENS_API void consens_request_set_keep(consens_request_t *request);
/* For put and delete: returns the previous value in `value`. Above 1 KiB it is NULL after a retry
 * (CONSENS_RESULT_LOST), or with 16 MiB of unread responses. `is_dropped` is then set. */
CONSENS_API void consens_request_set_prev(consens_request_t *request);
/* For put, delete and clear: returns the replaced or deleted keys in `items`. For watch: sets each
 * item's `previous`. */
CONSENS_API void consens_request_set_prev_item(consens_request_t *request);
/* For put: a key that exists keeps its value, and gets the request's TTL and owner. */
CONSENS_API void consens_request_set_keep_value(consens_request_t *request);
/* For put: if the key is missing, the request or the whole txn fails with CONSENS_NO_KEY. */
CONSENS_API void consens_request_set_must_exist(consens_request_t *request);
/* For clear: allows a prefix that does not end in '/' or ':'. "app" also matches "apple/pie". */
CONSENS_API void consens_request_set_partial(consens_request_t *request);
/* For clear: allows a prefix, or a bound of a range, that is empty or has only '/' and ':'. */
CONSENS_API void consens_request_set_all(consens_request_t *request);
/* For all writes: attaches a fencing token. The write is applied only while `key` has this created
 * revision, so a client that has lost its lock can change nothing. 0 never matches. */
CONSENS_API void consens_request_set_fence(consens_request_t *request,
                                           const void *key,
                                           size_t key_bytes,
                                           uint64_t created_revision);
/* For all writes: sets an idempotency key of 1 to CONSENS_ONCE_BYTES_MAX bytes. Within 5 minutes
 * the write is applied only once, no matter which client, program or node repeats it. Repeats get
 * the first response, with `is_replay` set. If that acquired a lock, check `is_gone`. */
CONSENS_API void
consens_request_set_once(consens_request_t *request, const void *name, size_t name_bytes);
/* For list: returns only keys that sort after this one. */
CONSENS_API void
consens_request_set_after(consens_request_t *request, const void *key, size_t key_bytes);
/* For list: sets the page size, 1 to CONSENS_LIST_MAX. A response that would be too large has fewer
 * items. */
CONSENS_API void consens_request_set_limit(consens_request_t *request, uint32_t limit);
/* For list: groups keys that contain this character after the prefix. Each group is one item
 * (`is_folder`): their common prefix up to the delimiter. */
CONSENS_API void consens_request_set_delimiter(consens_request_t *request,
                                               char delimiter);
/* For list and watch: sets each item's `user`. */
CONSENS_API void consens_request_set_users(consens_request_t *request);
/* For list and watch: omits the values. */
CONSENS_API void consens_request_set_keys_only(consens_request_t *request);
/* For list, clear and watch: makes the prefix the first key of a range, which ends before `end`. An
 * end of one zero byte includes all following keys. */
CONSENS_API void
consens_request_set_end(consens_request_t *request, const void *end, size_t end_bytes);
/* For list: `count` is the number of keys on this and all further pages. */
CONSENS_API void consens_request_set_count(consens_request_t *request);
/* For list: returns only the keys that this key owns. */
CONSENS_API void consens_request_set_owned_by(consens_request_t *request,
                                              const void *key,
                                              size_t key_bytes);
/* For get, head and list: reads the store as it was at this revision, from 1. Fails with
 * CONSENS_CHANGES_LOST if the history no longer has it, or with CONSENS_FUTURE_REVISION. */
CONSENS_API void consens_request_set_revision(consens_request_t *request,
                                              uint64_t revision);
/* For any request, or a whole txn: it may name and receive keys and owners of up to
 * CONSENS_LONG_KEY_BYTES_MAX bytes. Otherwise no response has one above CONSENS_KEY_BYTES_MAX: a
 * read or a watch that meets one ends with CONSENS_KEY_TOO_LONG, and a write sets `is_dropped`. */
CONSENS_API void consens_request_set_long_keys(consens_request_t *request);

/* Returns CONSENS_OK, or the reason why the request cannot be sent. */
CONSENS_API enum consens_code consens_request_check(const consens_request_t *request);
/* The request's key and value, valid until it is destroyed. NULL and 0 if it has none. */
CONSENS_API const void *consens_request_key(const consens_request_t *request,
                                            size_t *out_bytes);
CONSENS_API const void *consens_request_value(const consens_request_t *request,
                                              size_t *out_bytes);
/* Describes the request in one line: `put "a\x00b" 12 bytes if_revision=4 timeout_ms=5000`. Like
 * snprintf(), truncates to text_bytes - 1 characters and returns the full length. */
CONSENS_API size_t consens_request_format(const consens_request_t *request,
                                          char *out_text,
                                          size_t text_bytes);
/* Frees the request and sets the pointer to NULL. Its futures are not affected. */
CONSENS_API void consens_request_destroy(consens_request_t **request);

/* ---- client ------------------------------------------------------------------------ */

typedef struct consens_client consens_client_t;

/*
 * Creates a client. `endpoints` lists 1 to CONSENS_ENDPOINTS_MAX client ports of one cluster, the
 * preferred one first: "tcp://HOST:PORT,tcp://HOST:PORT". Spaces are allowed, and NULL means
 * CONSENS_DEFAULT_ENDPOINT. HOST is a name, an IPv4 address, or an IPv6 address in brackets:
 * "tcp://[::1]:23000". Each address of a name counts as an endpoint, IPv6 addresses last.
 * Unlike the commands, the library takes no URLs and does not read CONSENS_ENDPOINTS.
 *
 * The client connects in the background, so a cluster that is down is not an error here. Names are
 * also resolved in the background, and again after a failure. If all endpoints are names, this call
 * waits up to half a second for the first to resolve, and fails if none can be resolved.
 *
 * On failure, returns NULL and writes a message to out_error (256 bytes are enough).
 */
CONSENS_API consens_client_t *
consens_client_new(const char *endpoints, char *out_error, size_t error_bytes);

/*
 * The same for a secure cluster: every connection uses CURVE, and none falls back to plain. `token`
 * is from `consens token add`. `ca_file` is NULL or the path of ca.pem, whose server keys replace
 * the one in the token. It is read again whenever none fits, so the client survives a rotation of
 * the secret. Fails if the token is NULL or malformed, or the file is unreadable.
 *
 * If no node accepts the token or has a trusted key, requests and watches end with UNAUTHORIZED,
 * and `detail` says why. A write that may have been applied earlier ends with OUTCOME_UNKNOWN.
 */
CONSENS_API consens_client_t *consens_client_new_secure(const char *endpoints,
                                                        const char *token,
                                                        const char *ca_file,
                                                        char *out_error,
                                                        size_t error_bytes);

/*
 * The same for a cluster without a secret after `etcdctl auth enable`: every message carries the
 * name and the password of one of etcd's users, unencrypted. If they are wrong, requests and
 * watches end with UNAUTHORIZED.
 */
CONSENS_API consens_client_t *consens_client_new_user(const char *endpoints,
                                                      const char *name,
                                                      const char *password,
                                                      char *out_error,
                                                      size_t error_bytes);

/* Overrides CONSENS_DISCOVERY. Without discovery, new attempts go only to the given endpoints. */
CONSENS_API void consens_client_set_discovery(consens_client_t *client, bool is_on);

/* Lets the client open up to `count` sessions, 1 to CONSENS_SESSIONS_MAX; another number counts as
 * the nearest of these. Open sessions stay. More sessions speed up a client that has over 256 puts
 * and deletes in flight, but a cluster keeps only 16,384 and then evicts old ones. Without this
 * call, a client goes beyond CONSENS_SESSIONS only while the cluster has at most half as many. */
CONSENS_API void consens_client_set_sessions(consens_client_t *client, uint32_t count);

/* Destroys the client and sets the pointer to NULL. Completes unfinished requests with
 * CONSENS_CLOSED, then blocks until the callbacks have run and the I/O thread has exited. Must not
 * be called from a callback. Futures and their responses stay valid until they are destroyed.
 * A request or watch that a callback begins meanwhile ends with CONSENS_CLOSED too. Do not repeat
 * it: after 8 such callbacks in a row, the next future gets none, and you must destroy it. */
CONSENS_API void consens_client_destroy(consens_client_t **client);

/* ---- futures ----------------------------------------------------------------------- */

typedef struct consens_future consens_future_t;

/* Sends a copy of the request and returns at once. The caller must destroy the future. Never
 * returns NULL: if the request cannot be sent, the future is already done. Keep the future until it
 * is done even if you need no response: destroying it cancels the request, and may lose a put. */
CONSENS_API consens_future_t *consens_send(consens_client_t *client,
                                           const consens_request_t *request);

/* Polls the future without blocking. */
CONSENS_API bool consens_future_is_done(const consens_future_t *future);

/* Blocks until the future is done (true) or the timeout expires (false). Inside a callback it does
 * not block. */
CONSENS_API bool consens_future_wait(consens_future_t *future, uint64_t timeout_ms);

/* Blocks until the future is done, by the request's deadline at the latest, and returns the
 * response. Inside a callback it does not block, and returns NULL if the future is not done. */
CONSENS_API const struct consens_answer *consens_future_get(consens_future_t *future);

/* Sets the callback, which runs once on the client's I/O thread as soon as the future is done. A
 * future has one callback: a new one replaces it, and NULL removes it. A callback must not block,
 * because that delays all responses of the client. It may send requests and cancel or destroy
 * futures, including its own. If the client has been destroyed, consens_future_then() runs the
 * callback itself. So it does after fork(), for at most 8 callbacks in a row. */
typedef void consens_callback_t(consens_future_t *future, void *context);
CONSENS_API void consens_future_then(consens_future_t *future,
                                     consens_callback_t *callback,
                                     void *context);

/* Completes the future with CONSENS_CANCELLED, or returns false if it was already done. A write
 * that was already sent may still be applied, so `applied` is UNKNOWN; otherwise it is NO. The
 * request counts against CONSENS_IN_FLIGHT_... until the I/O thread notices, a moment later. */
CONSENS_API bool consens_future_cancel(consens_future_t *future);

/* Cancels the future if it is not done, frees it and sets the pointer to NULL. On return its
 * callback is not running (unless this call comes from that callback) and will not be called. */
CONSENS_API void consens_future_destroy(consens_future_t **future);

/* ---- watches ----------------------------------------------------------------------- */

/* Builds a request for consens_watch() only: the changes of all keys with the prefix. An empty
 * prefix watches every key. */
CONSENS_API consens_request_t *consens_request_watch(const void *prefix,
                                                     size_t prefix_bytes);
/*
 * Starts the watch after this revision, taken from a response or an event. With 0 the watch first
 * delivers the whole state. By default it starts at the current revision, which the first event
 * reports. A revision that the store has not reached causes a RESET, or CONSENS_CHANGES_LOST with
 * consens_request_set_every().
 */
CONSENS_API void consens_request_set_since(consens_request_t *request, uint64_t revision);
/* Watches one key instead of a prefix. */
CONSENS_API void consens_request_set_exact(consens_request_t *request);
/* A watch delivers every change that the node retains. If it needs older ones, it gets a SKIPPED.
 * With this option it ends with CONSENS_CHANGES_LOST instead. */
CONSENS_API void consens_request_set_every(consens_request_t *request);
/* A watch that resumes or falls behind gets a SKIPPED even if the node retains the changes. This
 * suits a cache. It has no effect with the option above. */
CONSENS_API void consens_request_set_latest(consens_request_t *request);

enum consens_event_kind { // the values are stable; ignore unknown kinds
    /* `items` holds all changes of one revision, except after SKIPPED or RESET. A revision of more
     * than 4 MiB is split into several events, and all but the last have an earlier `revision`. */
    CONSENS_EVENT_CHANGES = 1,
    /* Some changes are left out. By the next SYNC, each changed key is delivered in its latest
     * state, but not necessarily in the order of revisions. */
    CONSENS_EVENT_SKIPPED = 2,
    /* Like SKIPPED; in addition, any key that is not delivered by then does not exist. */
    CONSENS_EVENT_RESET = 3,
    /* Progress notification: all changes up to `revision` have been delivered. Sent when the watch
     * has caught up, then after changes of any key, otherwise every 15 s. A longer silence means
     * that no node with a quorum is reachable. */
    CONSENS_EVENT_SYNC = 4,
    CONSENS_EVENT_END = 5, // the last event; `answer` gives the reason
};

struct consens_event { // read it in place; valid only during the callback
    enum consens_event_kind kind;
    uint64_t revision; // complete up to here: a new watch can resume from it; END: 0
    const struct consens_item *const *items;
    uint32_t item_count;
    const struct consens_answer *answer; // set for END; otherwise NULL
};

/* Receives each event in order, on the client's I/O thread. The rules for the callbacks of futures
 * apply. */
typedef void consens_watch_callback_t(const struct consens_event *event, void *context);

/*
 * Watches until the future is cancelled or destroyed, or the client is destroyed. If a node stops,
 * fails or loses its quorum, the watch resumes on another node where it left off. If it moves
 * between a SKIPPED or RESET and the next SYNC, changes may be delivered again.
 *
 * Otherwise the watch ends only with CONSENS_CHANGES_LOST or if the request is rejected. The future
 * then completes with that response. A callback set with consens_future_then() replaces the END
 * event. A watch that reaches no node is silent: read once before it, to learn why from `detail`.
 */
CONSENS_API consens_future_t *consens_watch(consens_client_t *client,
                                            const consens_request_t *request,
                                            consens_watch_callback_t *callback,
                                            void *context);

/* ---- access tokens ------------------------------------------------------------------- */

/*
 * An administrator manages all tokens. A token that may delegate manages its children, which are
 * named ITSELF/NAME, have only rights that it has too, and end with it.
 */
enum { CONSENS_TOKEN_BYTES = 134 }; // of a token's text, with the zero byte

enum consens_token_flags {
    CONSENS_TOKEN_HTTPS_ONLY = 1, // libconsens and the commands cannot use it
    CONSENS_TOKEN_REPLACE = 2,    // a different token of this name is revoked
};

enum consens_right {
    CONSENS_RIGHT_READ = 0,  // the keys with a prefix
    CONSENS_RIGHT_WRITE = 1, // and read them
    CONSENS_RIGHT_MONITOR = 2,
    CONSENS_RIGHT_ADMIN = 3,
};

/* Writes a random token, which is valid once it is added. It has the server key with which the
 * secure client has connected; before its first response, or with NULL, its users need ca.pem. */
CONSENS_API void consens_token_new(consens_client_t *client,
                                   char out_token[CONSENS_TOKEN_BYTES]);
/* Registers a token of consens_token_new(); only its digests are stored. CONSENS_CREATED;
 * CONSENS_OK if it exists with the same terms; CONSENS_UPDATED if it has replaced another. */
CONSENS_API consens_request_t *consens_request_token_add(const void *name,
                                                         size_t name_bytes,
                                                         const char *token,
                                                         unsigned flags);
/* Changes the terms that are set on the request, and keeps the secret. Any grant replaces all
 * rights. CONSENS_UPDATED; CONSENS_OK if nothing differs; or CONSENS_NOT_FOUND. */
CONSENS_API consens_request_t *consens_request_token_set(const void *name,
                                                         size_t name_bytes);
/* For these two: grants a right. Monitor and admin ignore the prefix. Any other prefix must end in
 * '/' or ':', unless consens_request_set_partial() or consens_request_set_all() allows it. */
CONSENS_API void consens_request_grant(consens_request_t *request,
                                       enum consens_right right,
                                       const void *prefix,
                                       size_t prefix_bytes);
/* For these two: the token expires after this time, by the nodes' clocks. 0: never, or a child with
 * its parent. Without it a new child expires after 24 hours. */
CONSENS_API void consens_request_set_token_ttl(consens_request_t *request,
                                               uint64_t ttl_ms);
/* For these two: whether the token may manage children. */
CONSENS_API void consens_request_set_delegate(consens_request_t *request,
                                              bool may_delegate);
/* For these two: bounds the bytes that the token and its children store. 0: no bound. */
CONSENS_API void consens_request_set_quota(consens_request_t *request, uint64_t bytes);
/* Revokes a token and its children. CONSENS_DELETED or CONSENS_NOT_FOUND. */
CONSENS_API consens_request_t *consens_request_token_rm(const void *name,
                                                        size_t name_bytes);
/* Confirms the token of this name, which a restore has suspended; "*" confirms all.
 * CONSENS_UPDATED; CONSENS_OK if it was not suspended; or CONSENS_NOT_FOUND. */
CONSENS_API consens_request_t *consens_request_token_confirm(const void *name,
                                                             size_t name_bytes);
/* Return the tokens that the caller manages, and the caller's own, as JSON in `value`. */
CONSENS_API consens_request_t *consens_request_tokens(void);
CONSENS_API consens_request_t *consens_request_whoami(void);

#ifdef __cplusplus
}
#endif

#endif
