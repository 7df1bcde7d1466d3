/*
 * routers.h - connects the engine's routers (front/zmq) to the service, the poll set and the
 * keyring. The engine has one for the HTTP workers, and one for each address of the client port.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RUN_ROUTERS_H
#define CONSENS_NODE_RUN_ROUTERS_H

#include "node/start/boot.h"

enum engine_exit
routers_open(struct engine *engine, void *zmq_context, struct error *out_error);
/*
 * After the last turn, and before any wait for the disk. A client fails over at once from a closed
 * port, but waits for a silent one.
 */
void routers_leave(struct engine *engine);
void routers_close(struct engine *engine);
void routers_add_to_poll_set(struct engine *engine);

/* In the order of a turn. */

/* The time by which the next turn must begin; 0: at once. */
uint64_t routers_next_turn_ms(const struct engine *engine);
/* Call this before anything sends a response (router_read_monitor()). */
void routers_read_monitors(struct engine *engine);
void routers_receive(struct engine *engine);
void routers_tick(struct engine *engine, uint64_t now_ms);

bool routers_have_remainders(const struct engine *engine);

/* See service_callbacks.revoked. */
void routers_note_revocation(struct engine *engine);
/* Gives the CURVE routers the key of the first secret. Call it when the secrets have changed. */
void routers_follow_secret(struct engine *engine, uint64_t now_ms);

#endif
