/*
 * older_node.h - a backup from a client URL of the last release, which serves /-/snapshot but not
 * /-/call. The timer runs the new program as soon as its package is installed, and the node may not
 * have been restarted yet.
 *
 * Thread: main only.
 */
#ifndef CONSENS_CLI_ADMIN_OLDER_NODE_H
#define CONSENS_CLI_ADMIN_OLDER_NODE_H

#include "cli/remote/gateway.h"

/*
 * True if, of the URLs in the mask, the first to respond is such a node. Then it sets the outputs.
 */
bool older_node_find(const struct endpoints *endpoints,
                     uint32_t mask,
                     uint32_t *out_index,
                     char out_address[HOST_ADDRESS_BYTES]);
/* Such a node takes no password with the request, so this replaces it by a login token. */
void older_node_log_in(struct gateway *gateway);
/* Its errors have the form of etcd's API. False: this is none. */
bool older_node_explain(struct fetch_response *response, struct error *out_reason);

#endif
