/*
 * lookup.h - resolves a peer's host name in background tasks, because a name server may take many
 * seconds to respond. Each address family has a task, because some servers drop queries for one.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NET_PEERS_LOOKUP_H
#define CONSENS_NET_PEERS_LOOKUP_H

#include "net/peers/address_choice.h"

struct lookup;

/* `peer` is the node's name for the log, and must outlive the lookup. */
struct lookup *lookup_new(const struct address *named, const char *peer);
/* Does not wait for the tasks. */
void lookup_destroy(struct lookup **lookup);

/* Begins the queries that are not running. At first it asks only for the preferred family. */
void lookup_start(struct lookup *lookup);
/*
 * Gives the search the results that have arrived, and returns true if there were any. A failure
 * is logged once, and leaves the last addresses in use.
 */
bool lookup_take(struct lookup *lookup, struct address_choice *choice);

#endif
