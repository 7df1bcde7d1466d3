/*
 * peers.h - transport between nodes: one ROUTER socket receives frames, and two DEALER sockets per
 * peer send them.
 *
 * Sending never blocks: a frame to an unreachable or slow peer is dropped, and the protocol
 * retransmits. README.md lists the socket options and their reasons.
 *
 * Thread: engine only, except that no engine thread runs during peers_open() and peers_close().
 */
#ifndef CONSENS_PEERS_PEERS_H
#define CONSENS_PEERS_PEERS_H

#include "base/error.h"
#include "base/fault_switch.h"
#include "base/shared.h"
#include "peers/keys.h"

#include <stdbool.h>

enum {
    PEERS_SOCKETS_MAX = PEERS_SEATS_MAX
}; // the ROUTER and a monitor for each other seat

struct peers;
struct zap;

struct peers_settings {
    uint32_t seat;
    uint32_t seat_count;
    const char *const *names;           // by seat; must outlive the peers
    const char *bind_endpoint;          // tcp://127.0.0.1:13000, numeric
    const char *const *endpoints;       // by seat: tcp://host:port for the other nodes
    bool is_ipv6_only[PEERS_SEATS_MAX]; // by seat: the node accepts no IPv4
    uint32_t frame_bytes_max;
    uint32_t queue_messages_max;
    const struct fault_switch *faults; // NULL: no fault injection
    struct keyring *keyring;           // NULL: all connections are plain
    struct zap *zap;                   // needed with a keyring; must outlive the peers
    bool is_mixed; // with a keyring: plain connections are allowed too
};

/* Returns NULL and sets out_error on failure. */
struct peers *peers_open(void *zmq_context,
                         const struct peers_settings *settings,
                         struct error *out_error);
void peers_close(struct peers **peers);

/* Sockets to poll for input: the first delivers frames, the others report lost connections. */
uint32_t peers_sockets(struct peers *peers, void *out_sockets[PEERS_SOCKETS_MAX]);

void peers_send(struct peers *peers, uint32_t seat, struct cs_view frame);
/* Takes the memory of a large frame instead of copying it, and leaves its buffer zeroed. */
void peers_send_buffer(struct peers *peers, uint32_t seat, struct cs_buffer *frame);
/* For a small frame that must not queue behind large ones: it uses a separate connection. */
void peers_send_urgent(struct peers *peers, uint32_t seat, struct cs_view frame);
/* Returns false if no frame is pending. The frame is valid until the next call. */
bool peers_receive(struct peers *peers, struct cs_view *out_frame);
/* A reference that keeps that frame valid for longer, or NULL if it is small enough to copy. */
struct shared *peers_share_frame(struct peers *peers);
/* Returns true if a connection to `out_seat` has closed; it may already be back. */
bool peers_receive_lost(struct peers *peers, uint32_t *out_seat);
/*
 * Tries to reach disconnected peers, and follows the keyring. Call it in every turn, at least ten
 * times a second. Returns true if it has used or replaced the first of peers_sockets().
 */
bool peers_reconnect(struct peers *peers, uint64_t now_ms);

/* Appends why a peer refuses this node's handshakes, and what to do. False: none does. */
bool peers_explain(const struct peers *peers, struct error *out);

#endif
