/*
 * internal.h - the state of a router, and the functions that its files share.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_FRONT_ZMQ_INTERNAL_H
#define CONSENS_FRONT_ZMQ_INTERNAL_H

#include "base/work.h"
#include "front/zmq/calls.h"
#include "front/zmq/conn_monitor.h"
#include "front/zmq/router.h"
#include "wire/txn.h"

#include <zmq.h>

// A request's `client` is the router's number, followed by the call's handle.
enum { HANDLE_BITS = 63 };
#define HANDLE_MASK (((uint64_t)1 << HANDLE_BITS) - 1)
_Static_assert(ROUTERS_MAX <= 2, "a number has one bit");

// The least work of a request or message, so that one turn can take a full batch.
enum { REQUEST_WORK = WORK_OF_TURN / CLIENT_BATCH_REQUESTS_MAX };

struct remainder { // of a batch that exceeded the work of one turn
    STAILQ_ENTRY(remainder) links;
    struct call *call;
    struct client_message message; // reads from `bytes`
    uint8_t bytes[];
};

STAILQ_HEAD(remainder_queue, remainder);

struct router {
    struct router_settings settings;
    void *socket;
    struct conn_monitor monitor;
    zmq_msg_t message;    // being received
    struct caller caller; // of that message, or of the remainder being served
    uint64_t arrival_us;
    uint32_t work;             // of the message or the remainders being served
    struct cs_buffer envelope; // of that message
    struct clients clients;
    struct calls calls;
    struct remainder_queue remainders; // the oldest first
    struct cs_buffer scratch;          // scratch: a batch's responses, or a watch event
    struct cs_buffer branches;         // scratch: a txn as the log has it
    struct branches_storage *storage;  // for txn_unpack(); NULL until one comes
    char error[256];
};

struct refusal {
    enum cs_status status; // CS_OK: none
    const char *reason;    // the error message; "": status_text()
    uint64_t limit;        // the limit that was exceeded; 0: none
    uint64_t actual;
};

extern const char RESPONSES_UNREAD[]; // the error message for too many unread responses

/* Refuses the whole message that is being received. */
void responses_refuse_message(struct router *router,
                              struct client *client,
                              uint64_t id,
                              const struct refusal *refusal);
/* Refuses one request. The call ends if that was its last open one. */
void responses_refuse(struct router *router,
                      struct call *call,
                      uint32_t index,
                      const struct refusal *refusal);
/* Removes the request from its client's share of pending requests. */
void responses_release_share(struct router *router, struct call *call, struct part *part);

void intake_fini(struct router *router);

#endif
