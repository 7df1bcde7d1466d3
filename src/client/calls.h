/*
 * calls.h - the state of a client's I/O thread. Decides when a call is sent, retried or completed.
 *
 * Thread: the client's I/O thread, once it has started.
 */
#ifndef CONSENS_CLIENT_CALLS_H
#define CONSENS_CLIENT_CALLS_H

#include "client/batches.h"
#include "client/discovery.h"
#include "client/links.h"
#include "client/survey.h"
#include "client/tries.h"

struct calls {
    struct consens_client *client;
    struct links links;
    struct discovery discovery;
    struct link_survey survey;
    struct tries tries;
    struct future_queue active;    // by call.links, the oldest first
    struct future_queue completed; // by call.links: not yet published
    // Positions in `active`; NULL: its end.
    struct consens_future *first_new;        // no scan has seen the calls from here on
    struct consens_future *first_unnumbered; // no earlier write waits for a number
    struct try_batch batches[BATCH_KINDS];   // empty between scans
    bool reads_large_values;
    bool has_result;             // a caller has got one from the store
    bool has_spare_sessions;     // the cluster had, when it opened the last one
    uint64_t growth_ms;          // no further session is opened before this time
    uint64_t opener_failover_ms; // the smallest failover time of the writes that wait for
                                 // a session; 0: the last scan found none
    struct consens_future *opener;  // the call that opens a session; NULL: none
    uint32_t further_count;         // of such calls beside it, on which no write depends
    struct outcome session_refusal; // why the last opener failed
    bool must_scan;                 // any call may be able to proceed
    uint64_t scan_at_ms;            // the next deadline or retry of any call
    zmq_msg_t message;              // scratch
    struct cs_buffer packed;        // scratch
};

static inline struct link *calls_link_of(const struct calls *calls,
                                         const struct client_call *call)
{
    return &calls->links.items[call->link];
}

/* Of the last try; NULL: there was none. */
static inline const char *calls_endpoint_of(const struct calls *calls,
                                            const struct client_call *call)
{
    return call->try_count > 0 ? calls_link_of(calls, call)->endpoint : nullptr;
}

/* True if a response with this id, or without one, belongs to the last try. */
static inline bool call_awaits(const struct client_call *call, uint32_t link, uint64_t id)
{
    return call->state == CALL_SENT && call->link == link &&
           (id == 0 || id == tries_id(call));
}

static inline bool call_opens_session(const struct consens_future *future)
{
    return request_op(future->request) == OP_SESSION;
}

static inline bool call_needs_number(const struct consens_future *future)
{
    return future->call.sequence == 0 && request_is_in_session(future->request);
}

/* Returns NULL if too many files are open. */
struct calls *calls_new(struct consens_client *client, const struct endpoints *endpoints);
void calls_destroy(struct calls **calls);

/* Adds a new call. */
void calls_take(struct calls *calls, struct consens_future *future);
/* Sends the calls that are due and completes those past their deadline, then publishes. */
void calls_scan(struct calls *calls, uint64_t now_ms);
/* When the next scan is due if no call and no response arrives. */
uint64_t calls_next_ms(const struct calls *calls);
/* Makes the futures of the completed calls done. */
void calls_publish(struct calls *calls);
/* Handles a response that arrived on a link. */
void calls_receive(struct calls *calls,
                   uint32_t link,
                   const struct response *response,
                   uint64_t now_ms);
/* All responses of a batch have been handled. */
void calls_end_batch(struct calls *calls, uint32_t link, uint64_t now_ms);
/* The link has failed: the calls sent over it will get no response. */
void calls_lose_link(struct calls *calls, uint32_t link, uint64_t now_ms);
/* The link's transport has lost this try, or has certainly not delivered it. */
void calls_lose_try(struct calls *calls, uint32_t link, uint64_t id, uint64_t now_ms);
void calls_take_back(struct calls *calls, uint32_t link, uint64_t id, uint64_t now_ms);
/* Completes all calls because the client is closing. */
void calls_complete_all(struct calls *calls);

#endif
