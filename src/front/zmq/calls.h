/*
 * calls.h - the table of pending messages. A message is a call, and each of its requests is a part.
 * A call ends when every part has its response.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_FRONT_ZMQ_CALLS_H
#define CONSENS_FRONT_ZMQ_CALLS_H

#include "base/limits.h"
#include "front/zmq/clients.h"
#include "protocol/wire/client_request.h"

// Calls other than watches. The service holds requests in its table, and a few thousand before it.
enum { CALLS_MAX = LIMIT_REQUESTS_WAITING + LIMIT_REQUESTS_WAITING / 2 };

struct part { // one request
    uint64_t id;
    uint64_t unless_revision;
    bool has_unless_revision;
    bool is_local;
    bool wants_leader;
    bool wants_value;
    bool has_fence;
    bool is_retried; // SCAN_RETRIES
    bool needs_short_keys;
    bool is_read_txn;   // it is not logged, so its response can still become an error
    bool has_share;     // it counts against the client's share of pending requests
    uint16_t key_bytes; // of a single key outside etcd's API; else 0
    enum op operation : 8;
    enum cs_status status : 8; // of its response
    uint64_t held_bytes;       // of its key and value
    size_t at;                 // offset of its packed response in call->bytes
    size_t bytes;
};

// The watches of one client. When it disconnects, they are cancelled over several turns.
struct watch_calls {
    struct waiting_calls tree;
    struct client *client;
    bool is_orphan; // as in a call
    STAILQ_ENTRY(watch_calls) links;
};

struct call {
    uint32_t index;      // in the table; from CALLS_MAX on, in the slots
    uint32_t generation; // earlier uses of this table entry; 30 bits, wraps
    struct client *client;
    struct watch_calls *watches; // that contain it; or NULL
    bool is_waiting;             // the client can cancel it
    bool is_orphan;              // its client has disconnected, so no response is sent
    bool is_batch;
    bool is_long_poll; // a request has `wait`, so the call's duration is not a latency
    bool is_in_order;  // the responses have come in the order of the requests
    uint32_t part_count;
    uint32_t open_count; // parts without a response
    uint64_t began_us;
    struct call *free_next;
    struct part *parts; // &one, or an allocation for a batch
    struct part one;
    struct cs_buffer envelope; // sent back before the response (envelope.h)
    struct cs_buffer bytes;    // of a batch: its header, then the responses as they come
    RB_ENTRY(call) waiting;
};

struct router_calls {
    struct call *table; // CALLS_MAX
    uint32_t used;      // table[used..] has never been used
    struct call *free_first;
    // The call of a watch is allocated singly, and has a slot.
    struct call_slot *slots;
    uint32_t slot_count;
    size_t slot_capacity;
    uint32_t free_slot; // its index + 1; 0: none
    STAILQ_HEAD(watch_calls_queue, watch_calls) abandoned;
};

void calls_init(struct router_calls *calls);
void calls_fini(struct router_calls *calls);
/* NULL: the table is full. */
struct call *
calls_begin(struct router_calls *calls, struct client *client, uint32_t part_count);
/* Begins the call of one watch. The service limits their number. */
struct call *calls_begin_watch(struct router_calls *calls, struct client *client);
void calls_end(struct router_calls *calls, struct call *call);
/* Registers a call with one blocking request or watch, so that it can be cancelled. */
void calls_note_waiting(struct call *call);
/*
 * Unregisters the client's call with this request id and envelope. NULL: there is none, or it was
 * cancelled already.
 */
struct call *
calls_take_waiting(struct client *client, uint64_t id, const struct cs_buffer *envelope);
/* Unregisters any blocking request of the client. */
struct call *calls_take_any(struct client *client);
/* Queues all watches of the client for calls_take_abandoned(), in constant time. */
void calls_abandon_watches(struct router_calls *calls,
                           struct client *client,
                           bool is_orphan);
/* Unregisters one of them. NULL: none is left. It also frees the records of ended mux streams. */
struct call *calls_take_abandoned(struct router_calls *calls, struct clients *clients);

/* True if its client has disconnected, so that nothing is sent. */
static inline bool call_is_orphan(const struct call *call)
{
    return call->is_orphan || (call->watches != nullptr && call->watches->is_orphan);
}

/* A handle of 62 bits. It recurs only after 2^30 uses of the same table entry. */
uint64_t calls_handle(const struct call *call);
/* NULL: the call has ended. */
struct call *calls_find(const struct router_calls *calls, uint64_t handle);

#endif
