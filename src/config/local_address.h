/*
 * local_address.h - the address at which a client has reached this node, and the members' addresses
 * that such a client can use.
 *
 * The client states that address itself, so it must affect only the response to that client.
 *
 * Thread: any.
 */
#ifndef CONSENS_CONFIG_LOCAL_ADDRESS_H
#define CONSENS_CONFIG_LOCAL_ADDRESS_H

#include "config/advertised.h"
#include "config/settings.h"

struct local_address {
    struct advertised used; // with a port; the host is "" if it is not known
    bool is_remote;         // loopback addresses are of no use to this client
};

/*
 * `authority` is Host or :authority, and may be any bytes. If it is of no use, the local address of
 * the socket replaces it. If it has no port, `default_port` does, or for 0 that of the socket.
 */
struct local_address
local_address_find(struct cs_view authority, uint32_t default_port, int descriptor);
/* Its last step. `local` is NULL if it is not known. */
struct local_address local_address_of(struct cs_view authority,
                                      uint32_t default_port,
                                      const struct address *local);

/*
 * Replaces a loopback or wildcard host in `url` by the one that the client used, and the port too
 * if `is_used_port`. Returns false if nothing was replaced.
 */
bool local_address_replace_host(const struct local_address *reached,
                                bool is_used_port,
                                char url[SETTINGS_TEXT_BYTES]);

#endif
