/*
 * future.h - the state that the callers' threads share with the I/O thread: the client and its
 * futures.
 *
 * Thread: as stated for each field. The lock is never held during a blocking call or a callback.
 */
#ifndef CONSENS_CLIENT_FUTURE_H
#define CONSENS_CLIENT_FUTURE_H

#include "base/curve.h"
#include "client/endpoints.h"
#include "client/outcome.h"
#include "client/request.h"

#include <bsd/sys/queue.h>
#include <pthread.h>
#include <stdatomic.h>

struct calls;

STAILQ_HEAD(future_list, consens_future);
TAILQ_HEAD(future_queue, consens_future);

// In a closing or inherited client every request fails at once. A chain of callbacks that each send
// the next one ends after so many: a follow-up can still clean up, but a retry cannot run forever.
enum { CHAIN_LENGTH_MAX = 8 };

struct consens_client {
    uint32_t generation; // of the creating process, see client_is_inherited()
    pthread_t thread;
    struct calls *calls;              // belongs to the I/O thread, and outlives it
    int wake_descriptor;              // eventfd that wakes the I/O thread
    _Atomic uint64_t reference_count; // one for the caller's handle, one for each future
    atomic_bool discovers;            // consens_client_set_discovery()
    atomic_bool is_bound;             // client_bind()
    _Atomic uint32_t sessions_max;    // consens_client_set_sessions(); 0: not called
    pthread_mutex_t lock;
    // Guarded by lock:
    struct future_list submitted;
    struct future_queue callbacks; // done futures whose callback has not been called yet
    uint32_t in_flight_count;
    size_t in_flight_bytes;
    uint8_t server_key[CURVE_KEY_BYTES];        // of the last secure connection
    char transport_address[HOST_ADDRESS_BYTES]; // of the last connection; "": it had none
    bool is_woken;      // the I/O thread has work that it has not seen
    bool is_polling;    // it may be asleep, and nobody has signalled wake_descriptor
    bool has_cancelled; // a future, since the I/O thread last looked
    bool is_closing;
    bool is_closed; // the I/O thread has exited
};

enum call_state {
    CALL_WAITING, // is sent at due_ms, or as soon as possible after it
    CALL_SENT,    // the try is lost unless a response arrives by due_ms
};

struct client_call { // the I/O thread's state of one request
    TAILQ_ENTRY(consens_future) links;
    enum call_state state;
    uint64_t due_ms;
    uint64_t sent_ms;     // when the last try was sent
    uint64_t number;      // unique among the last 2^37 calls
    uint64_t once_number; // in its idempotency key; unlike `number` it never wraps
    uint32_t slot;
    uint32_t try_count;
    uint32_t link;              // of the last try
    uint64_t failures_before;   // the links' failure_count when it began to wait
    uint64_t session;           // 0: it has no sequence number yet
    uint64_t sequence;          // in its session
    uint32_t event_tries;       // watch: tries up to its last event
    uint32_t lost_count;        // watch: `changes_lost` responses since then
    struct watching position;   // watch: where it resumes
    uint64_t hold_until_ms;     // a node may hold a try until then; 0: never
    bool is_held;               // the node may hold the last try: cancel it if unneeded
    bool is_in_doubt;           // an earlier try may have been applied, or may still be
    bool omits_unless_revision; // it is a revision of another cluster
    bool needs_long_keys;       // see tries_amend()
    bool is_merged;             // the last try is in a batch
    struct outcome outcome;     // of the last refused try; once completed, of the call
};

enum { FUTURE_RESULT_BYTES = 256 }; // a larger result needs an allocation of its own

struct consens_future { // one allocation, with the request and a small result
    struct consens_client *client;
    struct consens_request *request; // &copy; constant, like deadline_ms
    uint64_t deadline_ms;
    consens_watch_callback_t *on_event; // constant; NULL unless this is a watch
    void *event_context;
    pthread_cond_t changed; // done, or its callback has returned
    atomic_bool is_done;    // set under lock
    // Guarded by lock:
    bool is_owned;     // by the caller
    bool is_in_flight; // known to the I/O thread
    bool is_counted;   // in in_flight_...
    bool is_sent;      // a write that may have been sent
    bool is_queued;    // in callbacks
    bool is_calling;
    uint8_t chain_length; // callbacks that have led to it; see CHAIN_LENGTH_MAX
    bool is_awaited;      // a thread has waited for `changed`
    struct outcome
        *outcome; // once done: call.outcome, or allocated if no call has ended it
    consens_callback_t *callback;
    void *context;
    STAILQ_ENTRY(consens_future) in_submitted;
    TAILQ_ENTRY(consens_future) in_callbacks;
    struct client_call call;
    struct consens_request copy;
    // Only these two are not initialized:
    alignas(max_align_t) uint8_t result_storage[FUTURE_RESULT_BYTES];
    uint8_t arguments[]; // the request's key and value
};

/* Copies the request. The caller then sets is_owned or is_in_flight. */
struct consens_future *future_new(struct consens_client *client,
                                  const struct consens_request *request,
                                  uint64_t deadline_ms);
/* The future of a request sent in a child process: already done, and not applied. */
struct consens_future *future_new_in_child(struct consens_client *client);
/* Ends a future that cannot be sent. Takes ownership of the outcome. */
void future_finish(struct consens_future *future, struct outcome *outcome);
/* Returns false if the future was cancelled and must not be sent. */
bool future_mark_sent(struct consens_future *future);
/* Delivers an event to a watch unless it is done. Call on the I/O thread. */
void future_notify(struct consens_future *future, const struct consens_event *event);
/*
 * Finishes the futures of completed calls with call.outcome, and empties the queue. The I/O thread
 * no longer uses them. One lock for all lets a waiting caller find them all done when it wakes.
 */
void futures_publish(struct consens_client *client, struct future_queue *completed);
/* Runs the callbacks that are queued now, on the I/O thread. Those that they queue wait for the
 * next call. Returns false if there were none. After a fork() in one, the child's thread exits. */
bool client_run_callbacks(struct consens_client *client);

/*
 * True in a child process after fork(): the client belongs to the parent. The child has no I/O
 * thread, and the lock may be held forever by a thread that exists only in the parent. The child
 * must therefore not take the lock, change the data that it guards, or call libzmq for this client.
 */
bool client_is_inherited(const struct consens_client *client);

/* Creates the shared state only. wake_descriptor is -1 if too many files are open. */
struct consens_client *client_alloc(void);
void client_lock(struct consens_client *client);
void client_unlock(struct consens_client *client);
/* Wakes the I/O thread. Requires the lock. */
void client_wake(struct consens_client *client);
/* client_wake() in two steps. The first requires the lock; true: the second must follow. */
bool client_note_work(struct consens_client *client);
void client_signal(const struct consens_client *client);
/* Drops a reference. The last one frees the client. */
void client_release(struct consens_client *client);

#endif
