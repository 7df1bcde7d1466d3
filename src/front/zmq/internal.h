/*
 * internal.h - the state of a router, and the functions that its files share.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_FRONT_ZMQ_INTERNAL_H
#define CONSENS_FRONT_ZMQ_INTERNAL_H

#include "base/stream_mux.h"
#include "base/work.h"
#include "front/zmq/calls.h"
#include "front/zmq/conn_monitor.h"
#include "front/zmq/fanout.h"
#include "front/zmq/router.h"
#include "net/handshake/inbox.h"
#include "net/handshake/preauth_limit.h"
#include "protocol/api/login.h"
#include "protocol/wire/txn.h"

#include <zmq.h>

// A request's `client` is the router's number, followed by the call's handle.
enum { HANDLE_BITS = 62 };
#define HANDLE_MASK (((uint64_t)1 << HANDLE_BITS) - 1)
static_assert(ROUTERS_MAX <= 4, "a number has two bits");

// The least work of a request or message, so that one turn can take a full batch.
enum { REQUEST_WORK = WORK_OF_TURN / CLIENT_BATCH_REQUESTS_MAX };

struct remainder { // of a batch that exceeded the work of one turn
    STAILQ_ENTRY(remainder) links;
    struct call *call;
    struct client_message message; // reads from `bytes`
    size_t password_bytes;         // 0: the message had none
    uint8_t password[PASSWORD_CREDENTIAL_BYTES_MAX];
    uint8_t bytes[];
};

STAILQ_HEAD(remainder_queue, remainder);

struct router {
    struct router_settings settings;
    struct polled_socket socket;
    struct conn_monitor monitor;
    struct inbox *inbox;  // NULL for the HTTP workers
    zmq_msg_t message;    // being received
    struct caller caller; // of that message, or of the remainder being served
    uint64_t arrival_us;
    uint32_t work;             // of the message or the remainders being served
    struct cs_buffer envelope; // of that message
    struct clients clients;
    uint64_t counted_bytes; // in the memory budget: the inbox, and incomplete batches
    struct router_calls calls;
    struct remainder_queue remainders; // the oldest first
    struct cs_buffer bundle;           // small responses that are not sent yet
    struct client *bundle_client;      // theirs; NULL: there are none
    struct fanout fanout;              // events that are not sent yet
    struct cs_buffer scratch;          // scratch: the message that is being sent
    struct cs_buffer branches;         // scratch: a txn as the log has it
    struct cs_buffer results;          // scratch: of a txn, without its reads
    struct branches_storage *storage;  // for txn_unpack(); NULL until one comes
    struct cs_buffer orphans; // handles of calls to cancel, whose connections have closed
    uint32_t abandoned_count; // of the watches cancelled in this turn
    char error[256];
    // The rest is for CURVE. A time of UINT64_MAX means that nothing is due.
    struct preauth_limit *preauth;
    bool is_monitor_behind;      // the socket was read after the monitor
    const struct client *sender; // of the last message; only for comparison
    bool has_revocation;         // the keys of all connections must be checked
    uint64_t close_at_ms;        // of the next connection with a revoked key
    uint64_t rebind_at_ms;       // of the next attempt to bind with a new key
    uint32_t rebind_count;
    struct client_storage decoded; // the requests of `message`
};

/* The `client` argument of the handler. */
static inline uint64_t handle_of(const struct router *router, const struct call *call)
{
    return (uint64_t)router->settings.number << HANDLE_BITS | calls_handle(call);
}

static inline bool router_is_curve(const struct router *router)
{
    return router->settings.curve.zap != nullptr;
}

struct router_refusal {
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
                              const struct router_refusal *refusal);
/* Refuses one request. The call ends if that was its last open one. */
void responses_refuse(struct router *router,
                      struct call *call,
                      uint32_t index,
                      const struct router_refusal *refusal);
/* Sends the responses that wait in router->bundle, and the events in router->fanout. */
void responses_flush(struct router *router);
/* Removes the request from its client's share of pending requests. */
void responses_release_share(struct router *router, struct call *call, struct part *part);

void intake_fini(struct router *router);

// With CURVE, a client's name is its routing id followed by the User-Id of its connection.
enum { USER_ID_TEXT_BYTES = 80 };

static inline struct cs_view routing_id_of(const struct router *router,
                                           const struct client *client)
{
    size_t user_id_bytes = router_is_curve(router) ? USER_ID_TEXT_BYTES : 0;
    size_t tag_bytes = client->is_mux_stream ? MUX_STREAM_TAG_BYTES : 0;
    return view_of(client->name, client->name_bytes - user_id_bytes - tag_bytes);
}

static inline bool router_is_rebinding(const struct router *router)
{
    return router->rebind_at_ms != UINT64_MAX;
}

#define ROUTER_KEY_CHANGES                                                               \
    "the node changes its server key and closes all connections. Reconnect with the "    \
    "server keys of the current ca.pem"

/* Call this before the socket is bound. */
void secure_open(struct router *router);
void secure_close(struct router *router);
/* Like router_tick(). */
void secure_tick(struct router *router, uint64_t now_ms);

#endif
