/*
 * takeover.h - prepares the directory of a node that was started as etcd, and chooses its members.
 *
 * Thread: main, before the node runs.
 */
#ifndef CONSENS_NODE_TAKEOVER_H
#define CONSENS_NODE_TAKEOVER_H

#include "base/error.h"
#include "config/settings.h"

/* The settings have only the own node. Returns 0, or an exit code with a message. */
int takeover_prepare(struct settings *settings, struct error *out_error);

#endif
