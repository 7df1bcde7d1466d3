/*
 * routing_id.h - finds the routing id that a client without CURVE chooses in its handshake: the
 * property Identity of READY.
 *
 * Thread: any.
 */
#ifndef CONSENS_NET_HANDSHAKE_ROUTING_ID_H
#define CONSENS_NET_HANDSHAKE_ROUTING_ID_H

#include "base/bytes.h"

struct routing_id {           // starts zeroed
    struct cs_buffer opening; // the bytes so far, until the first frame is complete
    bool is_known;
    uint64_t digest; // 0: the client has chosen none
};

/* True: these bytes complete a chosen id. The caller bounds the size of the first frame. */
bool routing_id_feed(struct routing_id *id, struct cs_view bytes);
void routing_id_fini(struct routing_id *id);

#endif
