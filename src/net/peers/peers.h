/*
 * peers.h - transport between nodes: one ROUTER socket receives frames, and two DEALER sockets per
 * peer send them.
 *
 * Sending never blocks: a frame to an unreachable or slow peer is dropped, and the protocol
 * retransmits. README.md lists the socket options and their reasons.
 *
 * Thread: engine only, except that no engine thread runs during peers_open() and peers_close().
 */
#ifndef CONSENS_NET_PEERS_PEERS_H
#define CONSENS_NET_PEERS_PEERS_H

#include "base/error.h"
#include "base/fault_switch.h"
#include "base/poll_set.h"
#include "base/shared.h"
#include "net/peers/keys.h"

#include <netinet/in.h>

struct as_etcd;
struct peers;
struct zap;

struct peers_settings {        // the texts must outlive the peers
    const char *name;          // of this node
    const char *bind_endpoint; // tcp://127.0.0.1:13000, numeric; "": none
    const char *advertised_endpoint;
    const struct as_etcd *as_etcd; // NULL, unless the node was started as etcd
    bool is_port_optional;         // a single node serves without its peer port
    // The names of nodes that accept no IPv4, whatever their host names resolve to. NULL: unused.
    const char *ipv6_only_names[PEERS_MEMBERS_MAX];
    uint32_t frame_bytes_max;
    uint32_t queue_messages_max;
    const struct fault_switch *faults; // NULL: no fault injection
    struct keyring *keyring;           // NULL: all connections are plain
    struct zap *zap;                   // needed with a keyring; must outlive the peers
    bool is_mixed; // with a keyring: plain connections are allowed too
};

/* No member has a route at first. Returns NULL and sets out_error on failure. */
struct peers *peers_open(void *zmq_context,
                         const struct peers_settings *settings,
                         struct error *out_error);
void peers_close(struct peers **peers);

/*
 * Frames for the member go to the node `name` at `address`, tcp://host:port. NULL or "" closes the
 * route. Repeating a route changes nothing. An unusable address is logged.
 */
void peers_route(struct peers *peers,
                 uint32_t member,
                 const char *name,
                 const char *address);

/* Poll this socket for input, then call peers_receive(). */
struct polled_socket *peers_socket(const struct peers *peers);
/* Poll this descriptor for input, then call peers_receive_lost() until it returns false. */
int peers_descriptor(const struct peers *peers);

/*
 * A frame for a member without a route is dropped. Takes the memory of a large frame instead of
 * copying it, and leaves its buffer zeroed.
 */
void peers_send_buffer(struct peers *peers, uint32_t member, struct cs_buffer *frame);
/* Sends a small frame and an attachment of at least PEER_LARGE_FRAME_BYTES, which it retains. */
void peers_send_attached(struct peers *peers,
                         uint32_t member,
                         struct cs_view frame,
                         struct shared *attachment);
/* For a small frame that must not queue behind large ones: it uses a separate connection. */
void peers_send_urgent(struct peers *peers, uint32_t member, struct cs_view frame);

struct peers_sent { // since the member's route last changed
    uint64_t bytes;
    uint64_t dropped_frames;
};

struct peers_sent peers_sent_to(const struct peers *peers, uint32_t member);

/* Returns false if no frame is pending. The frame is valid until the next call. */
bool peers_receive(struct peers *peers, struct cs_view *out_frame);
/* Takes that frame's attachment. NULL: it has none. */
struct shared *peers_take_attachment(struct peers *peers);
/* Sends a small frame back on the connection of the last one, unless that was a reply itself. */
void peers_reply(struct peers *peers, struct cs_view frame);
/* Returns true if a connection to `out_member` has closed; it may already be back. */
bool peers_receive_lost(struct peers *peers, uint32_t *out_member);
/*
 * True if a connection to or from a node has opened since the last call. After one from a node, it
 * dials the disconnected peers at once. Call it in every turn.
 */
bool peers_take_arrival(struct peers *peers);
/*
 * Tries to reach disconnected peers, and follows the keyring. Call it in every turn, at least ten
 * times a second.
 */
void peers_reconnect(struct peers *peers, uint64_t now_ms);
/*
 * Like peers_receive(), for the replies that the last two functions have read. Only a peer's latest
 * one is kept. Call it in every turn; it makes no system call.
 */
bool peers_receive_reply(struct peers *peers, struct cs_view *out_frame);

/* ---- the search for a peer's address (G9) ---- */

/* Says who has sent that reply: NULL for a node of this cluster, or as in "it is a clone". */
void peers_note_responder(struct peers *peers, const char *stranger);
/* The mask of the members that do not respond. Their other addresses are tried. */
void peers_note_missed(struct peers *peers, uint32_t members);
/* The mask of the members for which that has begun. It changes only in peers_reconnect(). */
uint32_t peers_roaming(const struct peers *peers);
/* The member may be at this address, with the port of its route. */
void peers_hint(struct peers *peers, uint32_t member, struct in6_addr ip);
/* The same for the address from which the frame of the last peers_receive() came. */
void peers_hint_caller(struct peers *peers, uint32_t member);

/* The mask of the members whose handshake shows a release that is too old. They get no frames. */
uint32_t peers_too_old(const struct peers *peers);
/* Appends why a peer refuses this node's handshakes, and what to do. False: none does. */
bool peers_explain(const struct peers *peers, struct error *out);

#endif
