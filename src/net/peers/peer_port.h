/*
 * peer_port.h - the ROUTER socket on which a node receives frames from its peers.
 *
 * A bound ZeroMQ endpoint has one mechanism and one key. To change either, the port is bound again,
 * which closes all its connections.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_NET_PEERS_PEER_PORT_H
#define CONSENS_NET_PEERS_PEER_PORT_H

#include "base/error.h"
#include "base/poll_set.h"
#include "base/shared.h"
#include "config/etcd/as_etcd.h"
#include "net/handshake/zap.h"
#include "net/peers/keys.h"

#include <netinet/in.h>

struct peer_port;

struct peer_port_settings {        // the pointers must outlive the port
    const char *name;              // of this node
    const char *endpoint;          // tcp://127.0.0.1:13000, numeric; "": none
    const struct as_etcd *as_etcd; // for its further endpoints; or NULL
    bool is_optional;              // failing to bind is only a warning
    uint32_t frame_bytes_max;
    uint32_t queue_messages_max;
    const struct peer_keys *keys; // NULL: this node has no secret
    struct zap *zap;              // needed with keys
    bool is_mixed;                // with keys: the port is plain until CURVE is needed
};

/* Returns NULL and sets out_error on failure. */
struct peer_port *peer_port_open(void *zmq_context,
                                 const struct peer_port_settings *settings,
                                 struct error *out_error);
void peer_port_close(struct peer_port **port);

struct polled_socket *peer_port_socket(struct peer_port *port);

/*
 * Returns false if no frame is pending. The frame is valid until the next call. With CURVE its
 * sender has the current secret. An empty frame asks for peer_port_send_name().
 */
bool peer_port_receive(struct peer_port *port, struct cs_view *out_frame);
/* Takes the last frame's attachment. NULL: it has none. */
struct shared *peer_port_take_attachment(struct peer_port *port);
/* The IP address from which the last frame came. False: it is unknown, or of no use to dial. */
bool peer_port_read_source(const struct peer_port *port, struct in6_addr *out_ip);
/* Both respond to the last frame. Its sender asks again if the response is lost. */
void peer_port_send_name(struct peer_port *port);
void peer_port_reply(struct peer_port *port, struct cs_view frame);

/*
 * Follows the first line of the keys, and `has_secure_peer` in mixed mode. Call it in every turn.
 */
void peer_port_update(struct peer_port *port, bool has_secure_peer, uint64_t now_ms);

#endif
