/*
 * takeover_refusal.h - ends the message of a refused takeover with the way forward (C12).
 *
 * Thread: any, before the node has connected to its peers. It blocks for a second per peer.
 */
#ifndef CONSENS_NODE_TAKEOVER_TAKEOVER_REFUSAL_H
#define CONSENS_NODE_TAKEOVER_TAKEOVER_REFUSAL_H

#include "node/takeover/takeover.h"

/* `error` has the cause. Its remedy in etcd (START_ETCD_AGAIN) goes if a peer has finished. */
void takeover_refusal_advise(const struct settings *settings, struct error *error);

#endif
