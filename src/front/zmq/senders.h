/*
 * senders.h - finds the client, the caller and the connection of a message, and cancels the
 * requests of connections that close.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_FRONT_ZMQ_SENDERS_H
#define CONSENS_FRONT_ZMQ_SENDERS_H

#include "front/zmq/internal.h"

/* For a key that is admitted. The monitor must have been read since its request arrived. */
void senders_set_user_id(const struct router *router, struct zap_request *request);

/* The sender of router->message. NULL: the routing id is too long, or CURVE names no key. */
struct client *senders_find(struct router *router,
                            struct cs_view routing_id,
                            const struct router_handler *handler);
/* Its views point into the client. */
struct caller senders_caller_of(const struct client *client);
/* False: the connection of router->message has closed. */
bool senders_is_connected(struct router *router,
                          struct client *client,
                          const struct router_handler *handler);
/*
 * With CURVE. False: the client's connection has closed, and another user may have its routing id.
 * This may queue calls for senders_cancel_orphans(), but never calls the handler.
 */
bool senders_owns_routing_id(struct router *router, const struct client *client);

void senders_cancel_orphans(struct router *router, const struct router_handler *handler);
void senders_cancel(struct router *router,
                    struct call *call,
                    const struct router_handler *handler);
/* Cancels the blocking requests and watches of all clients, which still get the responses. */
void senders_dismiss_all(struct router *router, const struct router_handler *handler);
/* Treats all connections as closed. */
void senders_end_connections(struct router *router, const struct router_handler *handler);
/* The mux stream has been closed: cancels its blocking requests and watches. */
void senders_end_mux_stream(struct router *router,
                            struct client *client,
                            const struct router_handler *handler);

#endif
