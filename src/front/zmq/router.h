/*
 * router.h - a ROUTER socket that serves the client protocol (config/docs/protocol.md).
 *
 * Each client has a share of the pending requests, of their bytes and of the unread responses
 * (clients.h). Messages have a maximum size (limits.h). A request that exceeds a limit is refused
 * at once with `overloaded` or `too_large`.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_FRONT_ZMQ_ROUTER_H
#define CONSENS_FRONT_ZMQ_ROUTER_H

#include "base/bytes.h"
#include "base/poll_set.h"
#include "net/handshake/zap.h"
#include "protocol/api/ops.h"
#include "protocol/api/request.h"
#include "protocol/api/response.h"
#include "protocol/wire/traffic.h"

#include <stddef.h>
#include <stdint.h>

struct router;

enum { ROUTERS_MAX = 3 }; // of one engine

struct router_handler {
    void *context;
    // Takes a request, and may change it. router_respond() takes `client`, and the ticket as the
    // response's id.
    void (*take)(void *context, uint64_t client, struct request *request);
    // For CURVE: judges a key, with the `mark` of its handshake (zap.h). Without a mark it asks
    // whether an admitted key is still valid.
    enum zap_verdict (*identify)(void *context,
                                 const struct caller *caller,
                                 uint64_t *mark);
};

struct router_curve {
    struct zap *zap; // must outlive the router; NULL: the router is plain
    enum curve_port port;
    uint8_t secret_key[CURVE_KEY_BYTES];
    struct router_handler handler; // for handshakes and ticks
};

struct router_settings {
    uint32_t number;        // below ROUTERS_MAX; see router_number_of()
    bool is_inner;          // for the HTTP workers: no shares and no queue limits
    const char *endpoint;   // to bind; must outlive the router
    uint64_t key_bytes_max; // of a long key that a write stores
    uint64_t value_bytes_max;
    const char *durability;  // named in every response; NULL: sync, which is not named
    struct traffic *traffic; // may be shared by several routers; NULL: none
    struct router_curve curve;
};

/* NULL: out_error says why. */
struct router *router_open(void *zmq_context,
                           const struct router_settings *settings,
                           char *out_error,
                           size_t error_bytes);
void router_close(struct router **router);
/* Poll this for input, then call router_receive() until it returns 0. */
struct polled_socket *router_socket(struct router *router);
/* Poll this too, unless is_inner, then call router_read_monitor(). */
struct polled_socket *router_monitor_socket(struct router *router);
/*
 * Closes new connections if open files or memory are used up. For each closed connection, passes
 * the handler an OP_CANCEL for every blocking request and watch. With CURVE, call it between a poll
 * and the next response: another user may by then have the routing id of a closed connection.
 */
void router_read_monitor(struct router *router, const struct router_handler *handler);
/*
 * Closes the connections of dead clients and revoked keys, completes a change of the key, and sends
 * bundled responses (protocol/wire/bundle.h).
 * Call it every turn, and by router_next_tick_ms().
 */
void router_tick(struct router *router, uint64_t now_ms);
uint64_t router_next_tick_ms(const struct router *router);

/* These two do nothing on a plain router. */

/* An admitted key may have become invalid. Its connections close a second later. */
void router_note_revocation(struct router *router);
/*
 * If the key differs, watches end and requests are refused with `stopping`. A moment later all
 * connections close, and the port opens again with this key.
 */
void router_change_key(struct router *router,
                       const uint8_t secret_key[CURVE_KEY_BYTES],
                       uint64_t now_ms);

/*
 * Receives one message and passes its requests to the handler, which may respond at once. Returns
 * the work done (base/work.h), or 0 if there is no message. The remainder of a batch that exceeds
 * WORK_OF_TURN is left to router_resume().
 */
uint32_t router_receive(struct router *router, const struct router_handler *handler);
/* Continues such remainders, and the cancelling of many watches. Call it every turn. */
void router_resume(struct router *router, const struct router_handler *handler);
bool router_has_remainders(const struct router *router);

/* The arrival time of the message whose requests are being handled. */
uint64_t router_arrival_us(const struct router *router);
/* The number of the router that this client belongs to. */
uint32_t router_number_of(uint64_t client);
/*
 * Call this once for each request. It never blocks, and drops the response to a closed connection.
 * It completes the response in place, which the caller must not use again.
 */
void router_respond(struct router *router, uint64_t client, struct response *response);
/*
 * Sends a watch event, which does not end the request. False: the client has too many unread bytes,
 * and nothing was sent.
 */
bool router_send_event(struct router *router,
                       uint64_t client,
                       const struct response *response);
/* After such a refusal: true if the client has read enough to make another attempt worthwhile. */
bool router_has_drained(const struct router *router, uint64_t client);
/* True if the request came on a link that calls of etcd's API share, with over a page unread. */
bool router_is_congested(const struct router *router, uint64_t client);
/* True if the request came from a ZeroMQ client that has disconnected. */
bool router_has_lost(const struct router *router, uint64_t client);

#endif
