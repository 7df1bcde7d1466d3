/*
 * peer.h - the connections to one peer: a DEALER socket, and a second one for heartbeats.
 *
 * An empty frame asks the listening node for its name. Until the expected node has responded, a
 * missing connection is reopened every 2 s. Frames are sent meanwhile too, except to a hint. While
 * the peer is not heard, its host name is resolved as often, and address_choice.h chooses the
 * address.
 *
 * The listening node may also reply to a frame, on either connection. PEER_REPLY_MARK precedes such
 * a reply, which distinguishes it from a name, and from the frames of a socket that is connected to
 * itself.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NET_PEERS_PEER_H
#define CONSENS_NET_PEERS_PEER_H

#include "base/shared.h"
#include "config/address.h"
#include "net/peers/keys.h"

// Follows the name in the response of a node that accepts only CURVE.
#define PEER_SECURE_SUFFIX " secure"

// Every port has this property in its handshake. A peer without it is too old: 0.7.0 or earlier.
#define PEER_ATTACHMENTS_PROPERTY "X-Attachments"

// From this size on libzmq gets a reference to a frame or a payload, instead of a copy. A port
// drops smaller attachments, so the size is part of the protocol.
enum { PEER_LARGE_FRAME_BYTES = 4 * 1024 };

enum { PEER_REPLY_MARK = 1 };
enum { PEER_RESPONSES_MAX = 16 }; // names and replies in the queue of one connection
enum { PEER_SOCKETS = 3 };

struct peer;

struct peer_settings {
    const char *name;     // of the node
    const char *endpoint; // tcp://host:port
    bool is_ipv6_only;    // the node accepts no IPv4, whatever its host name resolves to
    struct address listener; // of this node; port 0: none
    uint32_t frame_bytes_max;
    uint32_t queue_messages_max;
    const struct peer_keys *keys; // NULL: this node has no secret; must outlive the peer
    uint32_t member_index;        // of the peer, in `keys`
    bool is_mixed; // this node has a secret, but may also connect without it
};

/* Returns NULL and sets out_error on failure. */
struct peer *peer_open(void *zmq_context,
                       const struct peer_settings *settings,
                       struct error *out_error);
void peer_close(struct peer **peer);

/* The ZMQ_FD of each socket. Call peer_receive_lost() when one is readable. */
void peer_descriptors(const struct peer *peer, int out_descriptors[PEER_SOCKETS]);

/*
 * False: it has dropped the frame, because there is no connection or its queue is full. Takes the
 * memory of a large frame, and leaves its buffer zeroed.
 */
bool peer_send_buffer(struct peer *peer, struct cs_buffer *frame);
/* Sends both as one message, and retains the attachment until it has left. False: as above. */
bool peer_send_attached(struct peer *peer,
                        struct cs_view frame,
                        struct shared *attachment);
/* Sends on the second connection, which bypasses the first one's queue; falls back to the first. */
bool peer_send_urgent(struct peer *peer, struct cs_view frame);

/* Drains all sockets. Returns true if a connection has closed. */
bool peer_receive_lost(struct peer *peer);
/* True if a connection has opened, or its node has responded, since the last call. */
bool peer_take_arrival(struct peer *peer);
/* Dials at once if libzmq is waiting between two attempts. A running attempt goes on. */
void peer_end_backoff(struct peer *peer);
/*
 * Replaces the content of `out_frame` by the last reply that peer_receive_lost() or
 * peer_reconnect() has read. Earlier replies are lost. False: there is none.
 */
bool peer_take_reply(struct peer *peer, struct cs_buffer *out_frame);

/* Tries to reach the peer unless it is connected. Call it often. */
void peer_reconnect(struct peer *peer, uint64_t now_ms);

/* See the functions of peers.h for the search. */
bool peer_is_roaming(const struct peer *peer);
void peer_note_missed(struct peer *peer, bool is_missed);
void peer_note_responder(struct peer *peer, const char *stranger);
void peer_hint(struct peer *peer, struct in6_addr ip);

/* Call it when the keys have changed. Closes the connections if their line is gone. */
void peer_follow_keys(struct peer *peer);

/* True while the peer's release is too old, and a little longer. It is sent no frames meanwhile. */
bool peer_is_too_old(const struct peer *peer);
/* True if the peer's last response said that it accepts only CURVE. */
bool peer_is_secure(const struct peer *peer);
/* Appends why the peer refuses this node's handshakes, and what to do. False: it does not. */
bool peer_explain(const struct peer *peer, struct error *out);

/* NULL until the host name is resolved. */
const struct address *peer_address(const struct peer *peer);

#endif
