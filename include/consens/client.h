/*
 * consens/client.h - libconsens: a client of a consens cluster.
 *
 *     request = consens_request_put(...)      build: nothing is sent, nothing changes
 *     future  = consens_send(client, request) send: returns at once
 *     answer  = consens_future_get(future)    wait; or poll, or a callback, or cancel
 *
 * A request is a value: it may be inspected, sent many times, by several clients. A
 * future is done once, at the latest at the deadline of its request, with an answer that
 * says what happened and, if it went wrong, whether the request was applied: "no" means
 * certainly not, "unknown" that it may have been. Nothing here ever guesses.
 *
 * What a client does by itself, until a request's deadline:
 *   - it knows several endpoints of one cluster, speaks to one, and goes on with the next
 *     when that one is unreachable, refuses with `retryable`, or is silent for a quarter of
 *     the time-out (at most 1 s);
 *   - reads are asked again, as often as it takes;
 *   - a write whose answer was lost is sent again, through any node, and is applied once.
 *     Puts and deletes are put into a session that the client opens. If the session is gone
 *     and the write may have been applied in it, that is the answer (SESSION_EXPIRED, applied
 *     UNKNOWN): it is not done again under another session. Writes that wait or whose answer
 *     has a value get an idempotency key instead (consens_request_set_once()). The nodes keep
 *     one such answer for each request that is under way at once, apart from users' keys. A
 *     retry whose large result was dropped meanwhile is SESSION_STALE, applied UNKNOWN. Until
 *     all nodes run release 0.2.0, they keep each answer for 5 minutes, and refuse further
 *     ones with OVERLOADED past some 1000 a second;
 *   - a write that asks for CONSENS_AT_MOST_ONCE has neither, which saves the round trip
 *     that opens a session. It is sent again only when it was certainly not applied, and is
 *     OUTCOME_UNKNOWN when its answer is lost;
 *   - a write that was refused, and so certainly not applied, is not sent again with less
 *     than 50 ms left: its "no" is worth more than a try that ends as "unknown";
 *   - a request that waits stays with its node while that is well, and is called back when
 *     nobody needs its answer any more;
 *   - a watch goes on through any node, behind the last change that its callback was given.
 *
 * Each destroy function does nothing for NULL or a pointer to NULL.
 *
 * Requests under way together are not ordered: where one must come after another, wait
 * for the first one's answer.
 *
 * libzmq, which carries the messages, aborts the process if it can open no file or start no
 * thread. consens_client_new() sees first that 10 files and 3 threads are free, and is NULL
 * if not. Only if something else takes them in the microseconds between does libzmq abort.
 *
 * No shared state: clients know nothing of each other. No call but consens_client_new()
 * and those that say so blocks. Memory that cannot be had ends the process (abort).
 *
 * Thread: any, where nothing else is said; all of a client, its futures and their answers
 * may be used by several threads at once. Destroy an object only when no other thread uses
 * it any more. Each client has one I/O thread of its own (libzmq adds two) with
 * all signals blocked; callbacks run on it. A request belongs to one thread while it is
 * being built.
 *
 * fork(), daemon(): a client works only in the process that made it. A child gets an answer
 * at once from every call (CONSENS_CLOSED), and may make clients of its own. What was done
 * before fork() can still be read. For what was under way, only the parent gets the answer
 * and runs the callback. The child may destroy its copies; the parent does not notice. Until
 * it ends or calls exec, the child also holds the parent's connections open.
 *
 * Example; `cc example.c $(pkg-config --cflags --libs consens)` builds it:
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
 *         consens_future_t *written = consens_send(client, put); // several may be under way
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
    CONSENS_ENDPOINTS_MAX = 16,   // twice the largest cluster: each member and its spare
    CONSENS_KEY_BYTES_MAX = 1024, // of the protocol; 1 at least
    CONSENS_VALUE_BYTES_MAX = 1024 * 1024, // of the protocol; a node may allow less
    CONSENS_TIMEOUT_MS = 5 * 1000,         // of a request that does not say
    CONSENS_TIMEOUT_MAX_MS = 60 * 1000,    // of the protocol
    CONSENS_IN_FLIGHT_MAX = 1024, // requests of one client that are not done: an eighth
                                  // of what a node takes from one client
    CONSENS_IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024, // their keys and values: a quarter of
                                                    // what a node holds of all clients
    CONSENS_SESSION_WRITES_MAX = 16, // of the protocol: writes of one session under way;
                                     // further ones wait for their turn inside the client
    CONSENS_WAIT_MAX_MS = 60 * 1000, // of the protocol
    CONSENS_ONCE_BYTES_MAX = 128,    // of an idempotency key
    CONSENS_LIST_MAX = 10 * 1000, // keys in one answer; 1000 if the request does not say
    CONSENS_TXN_PARTS_MAX = 1024, // conditions, and operations, of a txn
};

/* ---- answers ----------------------------------------------------------------------- */

enum consens_code { // numbers are for ever; new ones may come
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
    CONSENS_OVERLOADED = 10, // by the node, or by CONSENS_IN_FLIGHT_... of this client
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
    CONSENS_NO_OWNER = 21,      // the owner does not exist, or has an owner itself
    CONSENS_NO_NUMBER = 22,     // incr of a value that is no number, or a sum too large
    CONSENS_TOO_MANY = 23,      // keys at once
    CONSENS_WRITTEN_TWICE = 24, // a txn would write a key twice
    CONSENS_OTHER_REQUEST = 25, // another request had this idempotency key
    CONSENS_OLD_RELEASE = 26,   // a node of the cluster does not know such requests yet
    CONSENS_CHANGES_LOST = 27,  // of a watch that shall have every change
    // Of the client itself:
    CONSENS_UNREACHABLE = 64, // no node was reached, none answered a read, or none opened
                              // a session for a write
    CONSENS_CANCELLED = 65,   // by consens_future_cancel()
    CONSENS_CLOSED = 66,      // by consens_client_destroy(), or the client belongs to the
                              // parent process
    CONSENS_OTHER = 127,      // a code that this release does not know: see `word`
};

enum consens_applied {
    CONSENS_APPLIED_NO,      // certainly not, and never will be
    CONSENS_APPLIED_YES,     // and durable on a majority, if it was a write
    CONSENS_APPLIED_UNKNOWN, // it may have been, or may still be
};

enum consens_reason { // why a key went; numbers are for ever, new ones may come
    CONSENS_IS_THERE = 0,
    CONSENS_WAS_DELETED = 1,
    CONSENS_HAS_EXPIRED = 2,     // at the end of its life time
    CONSENS_WENT_WITH_OWNER = 3, // which was deleted or has expired
};

/* A zero byte follows each key, value and owner of an answer, though they may have others. */
struct consens_item {
    const void *key;
    size_t key_bytes;
    const void *value; // NULL: not asked for, or the key went
    size_t value_bytes;
    bool is_folder;             // stands for all keys that begin so, and has only a key
    enum consens_reason reason; // of a change: a key that went has only this
    uint64_t item_revision;     // that last changed the key
    uint64_t created_revision;
    uint64_t version;
    uint64_t ttl_ms;   // life time from the last write or touch on; 0: none
    const void *owner; // NULL: none
    size_t owner_bytes;
};

struct consens_result { // of one operation of a txn
    enum consens_code code;
    uint64_t item_revision;
    uint64_t created_revision;
    uint64_t version;
    const void *value; // as that of an answer
    size_t value_bytes;
};

/*
 * Made by the library only; read it in place, as later releases add fields at its end (and to
 * items and results, too). Valid until its future is destroyed.
 */
struct consens_answer {
    enum consens_code code;
    enum consens_applied applied;
    const char *word;       // of the code, as the protocol spells it: "not_found"
    const char *detail;     // a sentence: what happened, why, what to do; never NULL
    bool is_retryable;      // sending it again makes sense
    bool is_replay;         // the answer that an earlier try of this write had
    uint64_t revision;      // of the state that this answer speaks of; 0: none was asked
    uint64_t item_revision; // that last changed the key; 0: it does not exist
    uint64_t created_revision; // that created it
    uint64_t version;          // its writes, from 1
    const void *value;         // see the request; a zero byte follows; NULL: none
    size_t value_bytes;
    uint64_t limit;         // 0: none was passed
    uint64_t actual;        // what passed the limit
    uint64_t lag_ms;        // of a local read, how old its state may be: the node last
                            // had all decided writes so long ago; UINT64_MAX: never yet
    const char *leader;     // node, of a refusal that knows it; else NULL
    const char *durability; // NULL: sync. Else acknowledged writes can be lost
    const char *endpoint;   // that was asked last; NULL: none was
    uint32_t try_count;     // how often it was sent
    const struct consens_item *const *items; // of list: items[0] to items[item_count - 1]
    uint32_t item_count;
    bool has_more;                               // the list goes on behind the last item
    const struct consens_result *const *results; // of txn: one for each operation done
    uint32_t result_count;
    // Of a txn that was done: "then", "else", or "else.else" and so on for a txn in the else of
    // another. It may be NULL while a node runs a release before 0.2.0.
    const char *branch;
};

/* As the protocol spells it; "unknown_code" for a number that has none. */
CONSENS_API const char *consens_code_word(enum consens_code code);

/* ---- requests ---------------------------------------------------------------------- */

typedef struct consens_request consens_request_t;

enum consens_condition {
    CONSENS_ALWAYS,
    CONSENS_IF_ABSENT,   // only if the key does not exist
    CONSENS_IF_EXISTS,   // only if it does
    CONSENS_IF_REVISION, // only if its revision is the one given: compare and set. 0:
                         // only if the key does not exist
};

enum consens_consistency {
    CONSENS_LINEARIZABLE,
    CONSENS_LOCAL, // from the state of the node that is asked, without a quorum
};

enum consens_delivery {
    CONSENS_EXACTLY_ONCE,
    CONSENS_AT_MOST_ONCE,
};

/*
 * Key and value are copied. Whatever is given, a request comes out: one that cannot be
 * sent (an empty key, a value that is too large, a condition of a read) says so in
 * consens_request_check(), and in the answer if it is sent all the same.
 */
CONSENS_API consens_request_t *consens_request_put(const void *key,
                                                   size_t key_bytes,
                                                   const void *value,
                                                   size_t value_bytes);
CONSENS_API consens_request_t *consens_request_get(const void *key, size_t key_bytes);
/* As get, without the value. */
CONSENS_API consens_request_t *consens_request_head(const void *key, size_t key_bytes);
CONSENS_API consens_request_t *consens_request_delete(const void *key, size_t key_bytes);
/* Of the node that is spoken to; the value is JSON. */
CONSENS_API consens_request_t *consens_request_status(void);

/*
 * Starts the life time of a key again, or gives it the one that is set. No new revision, no
 * change for watchers. The answer's value is the life time in ms, as decimal digits.
 */
CONSENS_API consens_request_t *consens_request_touch(const void *key, size_t key_bytes);
/* Adds to a decimal number; a missing key is 0. The answer's value is the new number. A life
 * time counts from the first one on. */
CONSENS_API consens_request_t *
consens_request_incr(const void *key, size_t key_bytes, int64_t amount);
/* Creates a key: the folder ("jobs/") and 20 digits, unique and in order. The answer's value
 * is that key. Further adds of a txn to one folder get that name and "-0001", "-0002" etc. */
CONSENS_API consens_request_t *consens_request_add(const void *folder,
                                                   size_t folder_bytes,
                                                   const void *value,
                                                   size_t value_bytes);
/* Deletes all keys that begin so, in one revision; 100000 at most, with the keys that they own.
 * The answer's value is their number. An empty prefix: all keys of the store. */
CONSENS_API consens_request_t *consens_request_clear(const void *prefix,
                                                     size_t prefix_bytes);
/* The keys that begin so, in the order of their bytes: `items` of the answer. An empty prefix:
 * all. While `has_more`, ask again with consens_request_set_after() the last key. */
CONSENS_API consens_request_t *consens_request_list(const void *prefix,
                                                    size_t prefix_bytes);

/* ---- requests of several operations ---- */

/*
 * Conditions on the state before it, then operations, all or none, in one revision. A key is
 * written once at most. Without an `else` the answer to a condition that does not hold is
 * CONSENS_PRECONDITION_FAILED.
 *
 *     txn = consens_request_txn();
 *     consens_txn_if(txn, CONSENS_KEY_VERSION, "a", 1, CONSENS_EQUAL, 0); // a does not exist
 *     consens_txn_then(txn, put_a);
 *     consens_txn_then(txn, delete_b);
 */
CONSENS_API consens_request_t *consens_request_txn(void);

enum consens_property {       // of a key; a missing one has 0, and no value or owner
    CONSENS_KEY_VERSION = 1,  // 0: it does not exist
    CONSENS_KEY_REVISION = 2, // that last changed it
    CONSENS_KEY_CREATED = 3,  // revision that created it
    CONSENS_KEY_COUNT = 4,    // of the keys that begin so
    CONSENS_KEY_VALUE = 5,
    CONSENS_KEY_OWNER = 6,
};

enum consens_relation {
    CONSENS_EQUAL = 1,
    CONSENS_UNEQUAL = 2,
    CONSENS_LESS = 3, // the key's property is less than the operand
    CONSENS_GREATER = 4,
};

/* All conditions must hold. The first four properties are numbers. */
CONSENS_API void consens_txn_if(consens_request_t *txn,
                                enum consens_property property,
                                const void *key,
                                size_t key_bytes,
                                enum consens_relation relation,
                                uint64_t number);
/* With CONSENS_KEY_VALUE and CONSENS_KEY_OWNER. */
CONSENS_API void consens_txn_if_bytes(consens_request_t *txn,
                                      enum consens_property property,
                                      const void *key,
                                      size_t key_bytes,
                                      enum consens_relation relation,
                                      const void *bytes,
                                      size_t bytes_count);
/*
 * Copies a put, delete, touch, incr, add or clear with its ttl, owner, keep and prev. Other
 * options belong to the txn.
 */
CONSENS_API void consens_txn_then(consens_request_t *txn,
                                  const consens_request_t *operation);
/* Likewise, if a condition does not hold. Or one other txn, with conditions of its own. */
CONSENS_API void consens_txn_else(consens_request_t *txn,
                                  const consens_request_t *operation);

/* ---- options ---- */

/* Of put, delete, touch and incr. The last one counts; `revision` is for CONSENS_IF_REVISION
 * only. */
CONSENS_API void consens_request_set_condition(consens_request_t *request,
                                               enum consens_condition condition,
                                               uint64_t revision);
/* Of all writes: CONSENS_EXACTLY_ONCE if not set. */
CONSENS_API void consens_request_set_delivery(consens_request_t *request,
                                              enum consens_delivery delivery);
/* Of get, head and list: CONSENS_LINEARIZABLE if not set. */
CONSENS_API void consens_request_set_consistency(consens_request_t *request,
                                                 enum consens_consistency consistency);
/* Of get, head and list: the node waits until it has this revision. Read your writes
 * anywhere. */
CONSENS_API void consens_request_set_min_revision(consens_request_t *request,
                                                  uint64_t revision);
/* Of get and head: CONSENS_NOT_MODIFIED if the key's revision is still this one. */
CONSENS_API void consens_request_set_unless_revision(consens_request_t *request,
                                                     uint64_t revision);
/*
 * 1 to CONSENS_TIMEOUT_MAX_MS, from consens_send() on; all tries together. The time that a
 * request waits (consens_request_set_wait()) comes on top. Meanwhile, and for a watch, it says
 * how long the node may be silent or without a quorum: then another one is asked. A write with
 * CONSENS_AT_MOST_ONCE stays with its node.
 */
CONSENS_API void consens_request_set_timeout(consens_request_t *request,
                                             uint32_t timeout_ms);
/*
 * Of put, delete, touch, incr and txn: while its conditions do not hold, the answer is held
 * back, for so long at most. Of get and head: while the key does not exist; with
 * consens_request_set_unless_revision(), while it has that revision. 0 to CONSENS_WAIT_MAX_MS.
 * A future that is cancelled or destroyed ends the wait: no lock is taken for it. To wait longer,
 * send the same write again at once: it keeps its place in the queue.
 */
CONSENS_API void consens_request_set_wait(consens_request_t *request, uint32_t wait_ms);
/* Of put, add, touch and incr: the key goes when it was neither written nor touched for so long:
 * 1 ms to a year. */
CONSENS_API void consens_request_set_ttl(consens_request_t *request, uint64_t ttl_ms);
/* Of put and add: the key goes when the owner goes, another key, which has no owner itself. */
CONSENS_API void
consens_request_set_owner(consens_request_t *request, const void *key, size_t key_bytes);
/* Of put: life time and owner stay as they are. */
CONSENS_API void consens_request_set_keep(consens_request_t *request);
/* Of put and delete: the answer's value is the one before. */
CONSENS_API void consens_request_set_prev(consens_request_t *request);
/* Of all writes: only while that key has this created revision. Who holds a lock so changes
 * nothing once it is lost. 0 never holds. */
CONSENS_API void consens_request_set_fence(consens_request_t *request,
                                           const void *key,
                                           size_t key_bytes,
                                           uint64_t created_revision);
/*
 * Of all writes: an idempotency key, 1 to CONSENS_ONCE_BYTES_MAX bytes. Within 5 minutes the
 * write is applied once, whatever clients, programs and nodes send it again. The later ones
 * get the first answer (`is_replay`).
 */
CONSENS_API void
consens_request_set_once(consens_request_t *request, const void *name, size_t name_bytes);
/* Of list: only keys behind this one. */
CONSENS_API void
consens_request_set_after(consens_request_t *request, const void *key, size_t key_bytes);
/* Of list: 1 to CONSENS_LIST_MAX items. An answer that would be too large has fewer. */
CONSENS_API void consens_request_set_limit(consens_request_t *request, uint32_t limit);
/* Of list: keys that have this character behind the prefix come as one folder up to it. */
CONSENS_API void consens_request_set_delimiter(consens_request_t *request,
                                               char delimiter);
/* Of list and watch: without values. */
CONSENS_API void consens_request_set_keys_only(consens_request_t *request);

/* CONSENS_OK, or why it cannot be sent. */
CONSENS_API enum consens_code consens_request_check(const consens_request_t *request);
/* Bytes of the request; valid until it is destroyed. NULL and 0 where there are none. */
CONSENS_API const void *consens_request_key(const consens_request_t *request,
                                            size_t *out_bytes);
CONSENS_API const void *consens_request_value(const consens_request_t *request,
                                              size_t *out_bytes);
/*
 * One line for a person: `put "a\x00b" 12 bytes if_revision=4 timeout_ms=5000`. Cut to
 * text_bytes - 1 characters; returns how many there are, as snprintf() does.
 */
CONSENS_API size_t consens_request_format(const consens_request_t *request,
                                          char *out_text,
                                          size_t text_bytes);
/* Takes it, sets it NULL. Futures of it live on. */
CONSENS_API void consens_request_destroy(consens_request_t **request);

/* ---- client ------------------------------------------------------------------------ */

typedef struct consens_client consens_client_t;

/*
 * endpoints: "tcp://HOST:PORT,tcp://HOST:PORT", client ports of one cluster, the preferred
 * one first; 1 to CONSENS_ENDPOINTS_MAX, spaces allowed; NULL: CONSENS_DEFAULT_ENDPOINT.
 * HOST is an IPv4 address or a name. Each address of a name counts as an endpoint, IPv6 last.
 * Connects in the background: a cluster that is down is no error here. Names are looked up in
 * the background too, and again after a failure. If there are only names, this call waits for
 * the first one that is found, half a second at most. It is an error if none can be.
 * NULL: out_error has one sentence (256 bytes are enough).
 */
CONSENS_API consens_client_t *
consens_client_new(const char *endpoints, char *out_error, size_t error_bytes);

/*
 * Takes it, sets it NULL. Ends what is under way (CONSENS_CLOSED), lets
 * the callbacks run and joins the I/O thread: blocks for that long, and may not be called
 * from a callback. Futures and their answers stay valid until they are destroyed.
 */
CONSENS_API void consens_client_destroy(consens_client_t **client);

/* ---- futures ----------------------------------------------------------------------- */

typedef struct consens_future consens_future_t;

/* The caller destroys it. The request is not kept. Never NULL: what cannot be sent is done
 * at once. */
CONSENS_API consens_future_t *consens_send(consens_client_t *client,
                                           const consens_request_t *request);

/* Poll. */
CONSENS_API bool consens_future_is_done(const consens_future_t *future);

/* Blocks until it is done or the time is over; true: it is done. Inside a callback it does
 * not block. */
CONSENS_API bool consens_future_wait(consens_future_t *future, uint64_t timeout_ms);

/* Blocks until it is done: at the deadline of the request at the latest. Inside a callback
 * it does not block; NULL there: it is not done. */
CONSENS_API const struct consens_answer *consens_future_get(consens_future_t *future);

/*
 * The callback is called once, on the client's I/O thread, as soon as the future is done. A
 * future has one callback: another one replaces it, NULL removes it. A callback must not
 * block, as all answers of the client wait for it. It may send, cancel, and destroy futures,
 * its own too. If the client has been destroyed, consens_future_then() itself calls it.
 */
typedef void consens_callback_t(consens_future_t *future, void *context);
CONSENS_API void consens_future_then(consens_future_t *future,
                                     consens_callback_t *callback,
                                     void *context);

/*
 * False: it was done before. Else it is done now, with CONSENS_CANCELLED. A write that had
 * been sent may still be applied: UNKNOWN; anything else: NO. The request counts for
 * CONSENS_IN_FLIGHT_... until the I/O thread has noticed, a moment later.
 */
CONSENS_API bool consens_future_cancel(consens_future_t *future);

/*
 * Takes it, sets it NULL. Cancels it if it is not done. When this
 * returns its callback is not running and will not be called (but for the one this is
 * called from).
 */
CONSENS_API void consens_future_destroy(consens_future_t **future);

/* ---- watches ----------------------------------------------------------------------- */

/* Changes of all keys that begin so; an empty prefix: of all. For consens_watch() only. */
CONSENS_API consens_request_t *consens_request_watch(const void *prefix,
                                                     size_t prefix_bytes);
/* The changes behind this revision, of an answer or an event. 0: first the whole state. Not
 * set: from now on, which is the first event. A revision that the store has not reached gives a
 * RESET, or CONSENS_CHANGES_LOST with every change. */
CONSENS_API void consens_request_set_since(consens_request_t *request, uint64_t revision);
/* Only of the key that the prefix is. */
CONSENS_API void consens_request_set_exact(consens_request_t *request);
/* Every change: when a node no longer has all of them, the watch ends with
 * CONSENS_CHANGES_LOST instead of skipping some. A revision of more than 4 MiB comes in several
 * events; all but the last have an earlier `revision`. */
CONSENS_API void consens_request_set_every(consens_request_t *request);

enum consens_event_kind { // numbers are for ever; ignore those that you do not know
    /* `items`: all of one revision, or see below. With consens_request_set_every() a revision of
     * more than 4 MiB takes several events; all but the last have an earlier `revision`. */
    CONSENS_EVENT_CHANGES = 1,
    /* The watch fell behind: until the next SYNC each changed key comes at its latest state, in
     * the order of keys. */
    CONSENS_EVENT_SKIPPED = 2,
    /* Likewise, and a key that does not come until then does not exist. */
    CONSENS_EVENT_RESET = 3,
    /* All changes up to `revision` have come. Sent once the watch has caught up, then after
     * changes of any key, else every 15 s. If none comes for longer, no node with a quorum can be
     * reached. */
    CONSENS_EVENT_SYNC = 4,
    CONSENS_EVENT_END = 5, // the last one: `answer` says why
};

struct consens_event { // as an answer: read in place; valid during the callback
    enum consens_event_kind kind;
    uint64_t revision; // up to it the watch knows all: another one may begin here
    const struct consens_item *const *items;
    uint32_t item_count;
    const struct consens_answer *answer; // of END; else NULL
};

/*
 * The callback gets each event, in order, on the client's I/O thread. The rules for callbacks
 * of futures hold for it.
 */
typedef void consens_watch_callback_t(const struct consens_event *event, void *context);

/*
 * Watches until the future is cancelled or destroyed, or the client is. Nodes that stop, fail or
 * lose their quorum are left for another one, and no change is lost. Behind a SKIPPED or RESET that
 * another node has not finished, changes may come again.
 *
 * It ends by itself only with CONSENS_CHANGES_LOST, or if the request is refused. The future is
 * then done, with that answer. consens_future_then() replaces the event END.
 */
CONSENS_API consens_future_t *consens_watch(consens_client_t *client,
                                            const consens_request_t *request,
                                            consens_watch_callback_t *callback,
                                            void *context);

#ifdef __cplusplus
}
#endif

#endif
