/*
 * peer.h - the connections to one peer: a DEALER socket, and a second one for heartbeats.
 *
 * An empty frame asks the listening node for its name. Until the expected node has responded, the
 * host name is resolved again and a missing connection is reopened every 2 s. Frames are sent
 * meanwhile too.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_PEERS_PEER_H
#define CONSENS_PEERS_PEER_H

#include "base/bytes.h"
#include "config/address.h"
#include "peers/keys.h"

// Follows the name in the response of a node that accepts only CURVE.
#define PEER_SECURE_SUFFIX " secure"

// From this size on a frame changes its owner instead of being copied. libzmq gives a received
// frame its own memory only if it exceeds the read buffer of 8 KiB.
enum { PEER_LARGE_FRAME_BYTES = 16 * 1024 };

struct peer;

struct peer_settings {
    const char *name;     // of the node; must outlive the peer
    const char *endpoint; // tcp://host:port
    bool is_ipv6_only;    // the node accepts no IPv4, whatever its host name resolves to
    uint32_t frame_bytes_max;
    uint32_t queue_messages_max;
    const struct peer_keys *keys; // NULL: this node has no secret; must outlive the peer
    uint32_t seat;                // of the peer, in `keys`
    bool is_mixed; // this node has a secret, but may also connect without it
};

/* Sets the options that all sockets between nodes share. README.md has the reasons. */
void peer_set_socket_options(void *socket, void *zmq_context, bool has_secret);

/* Returns NULL and sets out_error on failure. */
struct peer *peer_open(void *zmq_context,
                       const struct peer_settings *settings,
                       struct error *out_error);
void peer_close(struct peer **peer);

/* A socket that becomes readable when a connection closes. */
void *peer_monitor(const struct peer *peer);

/* Drops the frame if there is no connection, or if its queue is full. */
void peer_send(struct peer *peer, struct cs_view frame);
/* Like peer_send(), but takes the memory of a large frame and leaves its buffer zeroed. */
void peer_send_buffer(struct peer *peer, struct cs_buffer *frame);
/* Sends on the second connection, which bypasses the first one's queue; falls back to the first. */
void peer_send_urgent(struct peer *peer, struct cs_view frame);

/* Drains the monitor. Returns true if a connection has closed. */
bool peer_receive_lost(struct peer *peer);

/* Tries to reach the peer unless it is connected. Call it often. */
void peer_reconnect(struct peer *peer, uint64_t now_ms);

/* Call it when the keys have changed. Closes the connections if their line is gone. */
void peer_follow_keys(struct peer *peer);

/* True if the peer's last response said that it accepts only CURVE. */
bool peer_is_secure(const struct peer *peer);
/* Appends why the peer refuses this node's handshakes, and what to do. False: it does not. */
bool peer_explain(const struct peer *peer, struct error *out);

/* NULL until the host name is resolved. */
const struct address *peer_address(const struct peer *peer);

#endif
