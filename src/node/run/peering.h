/*
 * peering.h - opens the peer port as the settings say.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NODE_RUN_PEERING_H
#define CONSENS_NODE_RUN_PEERING_H

#include "node/start/boot.h"

/* Sets engine->peers. Needs the replica, and with a keyring the ZAP handler. */
enum engine_exit
peering_open(struct engine *engine, void *zmq_context, struct error *out_error);

#endif
