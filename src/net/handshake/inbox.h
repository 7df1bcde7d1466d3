/*
 * inbox.h - bounds the bytes that libzmq holds for the connections of a ROUTER.
 *
 * libzmq's own limit, ZMQ_RCVHWM, counts only complete messages, of any size. It also aborts the
 * process: if a connection breaks while that limit has stopped it, libzmq still answers a buffered
 * PING ("Assertion failed: !_io_error"). So the ROUTER has no such limit, and the inbox applies
 * back-pressure inside recv() instead (preauth_limit.h). Each frame is charged to its connection
 * when it arrives, and released when the engine receives it. A connection that does not greet as
 * ZMTP 3 is closed (frames.h).
 *
 * Thread: the ROUTER's, except for the last three functions, which libzmq's I/O threads call.
 */
#ifndef CONSENS_NET_HANDSHAKE_INBOX_H
#define CONSENS_NET_HANDSHAKE_INBOX_H

#include "base/bytes.h"
#include "base/limits.h"
#include "base/poll_set.h"
#include "config/address.h"

enum {
    INBOX_DESCRIPTORS =
        LIMIT_OPEN_FILES, // a connection with a higher descriptor is refused
    // A connection may begin a frame while it holds at most this fraction of the free capacity.
    INBOX_SHARES = 32,
    // It may always hold this much, so small requests pass a full inbox.
    INBOX_OWN_BYTES = 8 * 1024,
    INBOX_HANDSHAKE_BYTES_MAX = 4096, // of a frame; a larger one closes the connection
    INBOX_REVIEW_MS = 100,
    // A connection has stalled if it completes no message between two reviews, and sends less
    // than this. After so many reviews it is closed if it waits for room or the inbox is half full.
    INBOX_STALLED_BYTES = 4096,
    INBOX_STALLED_REVIEWS = 20,
};

struct inbox_settings {
    const char *endpoint;
    bool is_curve;
    bool is_for_clients; // base/limits/socket_memory.h limits its connections
    bool has_handover;   // ZMQ_ROUTER_HANDOVER, without CURVE
    uint32_t
        descriptor_max; // a connection with this descriptor or above is refused; 0: none
    // Tiny frames take up to four times the memory that they are charged.
    uint64_t capacity_bytes;
};

struct inbox;

/*
 * Binds the ROUTER, and bounds every listener on that address, including later ones. NULL: errno
 * says why zmq_bind() failed. The ROUTER must have a ZMQ_RCVHWM of 0, and its context must have
 * passed inbox_prepare_context().
 */
struct inbox *inbox_open(void *socket, const struct inbox_settings *settings);
/* Binds it to a further address (listen_addresses.h). False: as above. */
bool inbox_bind(struct inbox *inbox, void *socket, const char *endpoint);
void inbox_close(struct inbox **inbox);

/*
 * Makes libzmq copy small frames. Otherwise each may keep a whole receive buffer of 18 KiB.
 * False: this libzmq cannot.
 */
bool inbox_prepare_context(void *zmq_context);

/* zmq_msg_recv() without waiting, for each frame after a routing id. `inbox` may be NULL. */
bool inbox_receive(struct inbox *inbox, void *socket, void *message);

/*
 * CURVE hides which frames are heartbeats. So the inbox counts libzmq's replies to them: the bytes
 * written to a connection beyond the frames that were reported here.
 */
void inbox_note_connection(int descriptor);
void inbox_note_sent(int descriptor, uint64_t frame_bytes);

/* Releases the bytes of closed connections, and closes stalled ones. Call it in every turn. */
void inbox_review(struct inbox *inbox, struct polled_socket *router, uint64_t now_ms);
uint64_t inbox_held_bytes(const struct inbox *inbox);

/*
 * Takes a connection that was accepted at `local`. Returns its descriptor, which may be another
 * one; or -1 with errno, and the connection is closed.
 */
int inbox_accept(const struct address *local, int descriptor);
/* Before recv(). It may lower *bytes. False: recv() must fail, with the errno that is set. */
bool inbox_allow_read(int descriptor, size_t *bytes);
/* After recv(); no bytes: the connection has ended. False: as above. */
bool inbox_note_read(int descriptor, struct cs_view bytes);

#endif
