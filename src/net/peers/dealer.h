/*
 * dealer.h - one DEALER socket to a peer: its options, its source address and its monitor's events.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NET_PEERS_DEALER_H
#define CONSENS_NET_PEERS_DEALER_H

#include "net/peers/peer.h"

enum { DEALER_ENDPOINT_BYTES = 2 * ADDRESS_TEXT_BYTES }; // with a source address

/* A connection closes if its handshake takes longer. */
int dealer_handshake_ms(bool has_secret);
/* Sets the options that all sockets between nodes share. README.md has the reasons. */
void dealer_set_shared_options(void *socket, void *zmq_context, bool has_secret);

/* Returns NULL if out of sockets. */
void *dealer_open(void *zmq_context, const struct peer_settings *settings);
/* The argument of zmq_connect() for a numeric address. `listener` is this node's; port 0: none. */
void dealer_format_endpoint(const struct address *address,
                            const struct address *listener,
                            char out[DEALER_ENDPOINT_BYTES]);
/* Returns false if no event is pending. */
bool dealer_receive_event(void *monitor, uint16_t *out_event, uint32_t *out_value);

/* Never blocks. The bytes are retained, and count against the memory budget, until they leave. */
bool dealer_send_shared(void *dealer, struct shared *bytes);

#endif
