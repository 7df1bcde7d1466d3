/*
 * members.h - the members of a node that was started as etcd, and the secret of its peers.
 *
 * settings_load() yields only the own node, because the directory decides which list counts
 * (node/takeover/takeover.h). That code calls these functions, in this order.
 *
 * Thread: main, before the node runs.
 */
#ifndef CONSENS_CONFIG_ETCD_MEMBERS_H
#define CONSENS_CONFIG_ETCD_MEMBERS_H

#include "base/error.h"
#include "config/settings.h"

/*
 * Fills `nodes` from NAME=URL,NAME=URL, which must have the own name. A member with several URLs is
 * dialed at the first. If any URL has https://, the node must encrypt, too.
 */
bool as_etcd_set_members(struct settings *settings,
                         const char *text,
                         struct error *out_error);

/* The same with initial-cluster, which must also have a URL that this node advertises. */
bool as_etcd_set_initial_members(struct settings *settings, struct error *out_error);

/*
 * Checks that the peers' secret exists, if they need one. Without it, a member that is alone gets
 * is_peer_closed and a warning, and any other an error. Both have the command that makes the file.
 */
bool as_etcd_check_secret(struct settings *settings,
                          bool is_alone,
                          struct error *out_error);

/* For a peer URL with https://: sets peer_secret or is_peer_anonymous, unless one is set. */
void as_etcd_require_secret(struct settings *settings);

#endif
