/*
 * named_node.h - connects a command to the member with a given name.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_NAMED_NODE_H
#define CONSENS_CLI_ADMIN_NAMED_NODE_H

#include "cli/remote/remote.h"

/*
 * Asks any node for the address of this member, and creates a client that uses no other.
 * Returns CLI_OK, or the exit code of a printed error.
 */
int named_node_connect(const struct remote *remote,
                       const char *name,
                       consens_client_t **out_client);

#endif
