/*
 * tries.h - identifies the tries (attempts) of calls: request ids, idempotency keys and
 * session sequence numbers.
 *
 * An id encodes the call's number, try and call slot. So a response finds its call at once, and
 * identifies the try that it belongs to.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_TRIES_H
#define CONSENS_CLIENT_TRIES_H

#include "client/future.h"
#include "protocol/wire/slot_key.h"

/* Numbers the writes of a session, so that each is applied exactly once (X1). All writes below
 * `lowest` are complete, and lowest <= next <= lowest + CONSENS_SESSION_WRITES_MAX. */
struct session {
    uint64_t id;
    uint64_t lowest;                          // lowest number in flight, or `next`
    uint64_t next;                            // number of the next write
    bool is_open[CONSENS_SESSION_WRITES_MAX]; // indexed by number, as a ring
};

void session_start(struct session *session, uint64_t id);
/* Returns 0 if the window is full. */
uint64_t session_take_number(struct session *session);
/* The write is complete and will not be retried. A number from another session is ignored. */
void session_release(struct session *session, uint64_t id, uint64_t sequence);
/* All writes up to this number are complete. */
uint64_t session_acknowledged(const struct session *session);

enum {
    TRIES_OPENERS = 16, // calls that open sessions at once
    TRIES_SLOTS = CONSENS_IN_FLIGHT_MAX + TRIES_OPENERS,
};

struct tries {
    struct consens_future *slots[TRIES_SLOTS];
    uint32_t free_slots[TRIES_SLOTS];
    uint32_t free_count;
    uint64_t last_number;  // given to a call
    uint64_t client_id[2]; // random: identifies the client in its idempotency keys
    uint64_t call_count;
    // A write takes the first with a free number.
    struct session sessions[CONSENS_SESSIONS_MAX];
    uint32_t session_count;
};

void tries_init(struct tries *tries);
/* Gives a new call its call slot and numbers. */
void tries_add(struct tries *tries, struct consens_future *future);
/* Frees the call slot, and its number in the session. */
void tries_remove(struct tries *tries, const struct client_call *call);
/* The id of the last try. */
uint64_t tries_id(const struct client_call *call);
/* Returns NULL if the call is complete or the id is unknown. */
struct consens_future *tries_find(const struct tries *tries, uint64_t id);

/* There must be fewer than CONSENS_SESSIONS_MAX. */
void tries_add_session(struct tries *tries, uint64_t id);
/* The session has expired. The later ones are used less, so they are forgotten with it. */
void tries_forget_session(struct tries *tries, uint64_t id);
bool tries_has_number(const struct tries *tries);
/* Sets the call's session and sequence number. Returns false if all windows are full. */
bool tries_give_number(struct tries *tries, struct client_call *call);

struct try_times {
    uint64_t hold_ms;    // for which the node may hold the try
    uint64_t wait_ms;    // after that, until the client gives it up
    uint64_t timeout_ms; // after that, until the node gives it up
};

/* For a try that is sent now, before the call's deadline. */
struct try_times
tries_plan(const struct consens_future *future, uint64_t failover_ms, uint64_t now_ms);

struct try_message {
    struct request request;
    struct slot_key once; // backs a view of the request
};

/* The request of the last try. The node may hold it for hold_ms, and then has timeout_ms. */
void tries_describe(const struct tries *tries,
                    const struct consens_future *future,
                    uint64_t timeout_ms,
                    uint64_t hold_ms,
                    struct try_message *out_message);

/*
 * Adapts the options of a refused call. True: repeat it at once.
 *
 * A get or a head sends `long_keys` only after `key_too_long`, because a try with that option is
 * not merged.
 */
bool tries_amend(struct consens_future *future, enum cs_status status);

#endif
