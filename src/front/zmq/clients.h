/*
 * clients.h - the clients of a router by routing id: their connections, their pending requests and
 * their unread responses.
 *
 * Fair shares: a client may use as much of a limit as it leaves free for all others. One client
 * alone gets half, two get a third each, and a client with few requests is always admitted. This
 * applies to requests, to their bytes and to unread responses.
 *
 * Watch events have a separate share, so a slow watcher can still send requests. HTTP workers have
 * only that share, as admission limits their requests. A link of etcd's API carries the requests of
 * many callers, so all links together have one limit of unread responses, and no shares.
 *
 * Unread bytes count as transfers in the memory budget, whose room is shared by the same rule.
 *
 * Thread: engine. libzmq's threads decrease the unread bytes when a response is sent or dropped,
 * which may happen after the client's record is freed.
 */
#ifndef CONSENS_FRONT_ZMQ_CLIENTS_H
#define CONSENS_FRONT_ZMQ_CLIENTS_H

#include "base/bytes.h"
#include "base/curve.h"
#include "base/stream_mux.h"

#include <stdatomic.h>
#include <stdint.h>

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

enum {
    CLIENT_NAME_BYTES_MAX = 255, // of a routing id, as libzmq limits it for its users
    CLIENT_SMALL_RESPONSE_BYTES = 256, // at most
    CLIENT_SMALL_RESPONSES = 16,
    CLIENT_COPIED_BYTES_MAX = 32 * 1024, // a larger message takes its buffer
    CLIENT_ADDRESS_BYTES = 46,           // of an IPv6 address as text
    // A client that holds no more than this is served whatever the memory budget says.
    CLIENT_EXEMPT_BYTES = 16 * 1024,
};

struct outgoing { // a packed message: the end of a buffer
    struct cs_buffer *buffer;
    size_t start;
};

static inline struct cs_view outgoing_view(struct outgoing outgoing)
{
    return view_of(outgoing.buffer->data + outgoing.start,
                   outgoing.buffer->bytes - outgoing.start);
}

struct unread { // bytes of responses that libzmq still holds
    _Atomic uint64_t bytes;
    _Atomic uint32_t holders; // references: the client's record and each such response
    struct unread *all;       // the sum over all clients; NULL: this is the sum
};

struct client_load {         // of one client, or of all
    uint64_t requests;       // pending
    uint64_t bytes;          // of their keys and values
    uint64_t response_bytes; // packed responses of incomplete batches
};

RB_HEAD(waiting_calls, call);

struct client {
    RB_ENTRY(client) links;
    uint32_t call_count;          // pending messages
    struct waiting_calls waiting; // its blocking requests, which can be cancelled
    struct watch_calls *watches;  // likewise; NULL: none since it has connected
    bool is_mux_stream;  // its name ends with the tag of a mux stream (base/stream_mux.h)
    bool has_connection; // `descriptor` identifies its connection
    uint32_t descriptor;
    struct unread *unread;  // NULL: an HTTP worker
    struct unread *events;  // unread watch events; NULL: none was sent yet
    uint64_t stalled_bytes; // their size when an event was last refused
    uint64_t refused_bytes; // of that event; 0: one was accepted since
    uint64_t event_bytes;   // of all its events so far
    uint64_t read_bytes;    // of those, as clients_find_stalled() last saw them
    uint64_t read_ms;       // when it first saw that figure; 0: it has not
    struct client_load load;
    uint32_t small_count; // small responses since the last counted one
    struct chunk *chunk;  // for its next small response; or NULL
    bool has_key;         // it uses CURVE
    uint8_t key[CURVE_KEY_BYTES];
    uint64_t serial; // with a key: that of its connection is at most this
    char address[CLIENT_ADDRESS_BYTES];
    uint32_t name_bytes;
    uint8_t name[CLIENT_NAME_BYTES_MAX];
};

struct router_connection {
    bool is_open;
    struct client *client; // NULL: no message has arrived yet
    uint64_t serial;       // counts the connections up to this one
    // The key of its client, which outlasts the client's record.
    bool has_key;
    uint8_t key[CURVE_KEY_BYTES];
    uint64_t close_at_ms; // after a revocation; 0: it stays
};

struct connections {
    struct router_connection *table; // by descriptor
    uint32_t count;
    uint64_t serial; // of the newest
};

RB_HEAD(client_tree, client);

struct clients {
    struct client_tree tree;
    struct client_load load; // the sum over all
    struct unread *unread;   // the same; NULL: no shares
    struct unread *events;
    struct unread *links;   // the unread responses of all links
    struct unread *replies; // the large responses that HTTP workers are sending
    struct connections connections;
    uint32_t count;
    uint32_t sweep_at; // the count at which idle clients are freed
    uint64_t stall_check_ms;
    uint64_t starvation; // a cursor (base/limits/starvation.h)
};

void clients_init(struct clients *clients, bool has_shares);
void clients_fini(struct clients *clients);
/*
 * Finds or creates the client's record. NULL: the routing id is too long; libzmq does not check the
 * length of an id from the network.
 */
struct client *clients_get(struct clients *clients, struct cs_view name);

/* Frees the record, which must have no calls. */
void clients_forget(struct clients *clients, struct client *client);

/* Call this for a request of etcd's API. Without shares, the client is then a link. */
void clients_note_link(struct clients *clients, struct client *client);

/* True if the client's requests, including those just received, are within its share. */
bool clients_may_request(const struct clients *clients, const struct client *client);
/* True if a value of this size fits into the client's share of unread responses. */
bool clients_may_send_value(const struct clients *clients,
                            const struct client *client,
                            uint64_t bytes);
/* For a link or an HTTP worker: true if the memory budget has room for a read of this size. */
bool clients_may_pass_read(const struct clients *clients,
                           const struct client *client,
                           uint64_t bytes);
/* True if a response of this size, even an error, may still be sent. */
bool clients_may_send(const struct clients *clients,
                      const struct client *client,
                      uint64_t bytes);
/*
 * Puts the bytes into `out_message`, a zmq_msg_t. They and `envelope_bytes` count as unread until
 * libzmq frees the message. Responses leave in order, so one of every CLIENT_SMALL_RESPONSES small
 * ones is counted for all of them.
 */
void client_make_response(struct clients *clients,
                          struct client *client,
                          struct outgoing outgoing,
                          uint64_t envelope_bytes,
                          void *out_message);

/* True if a watch event of this size fits into the client's share of unread events. */
bool clients_may_send_event(const struct clients *clients,
                            struct client *client,
                            uint64_t bytes);
/* True if the client has read half of its backlog since an event was refused, and that fits now. */
bool client_has_drained(const struct client *client);
/* Call this often. While watchers starve, it finds the clients that do not read their events. */
void clients_find_stalled(struct clients *clients,
                          uint64_t now_ms,
                          void (*found)(void *context, const struct client *client),
                          void *context);
/* Like client_make_response(), for a watch event. */
void client_make_event(struct clients *clients,
                       struct client *client,
                       struct outgoing outgoing,
                       uint64_t envelope_bytes,
                       void *out_message);
/* Instead, for a mux stream. clients_may_send_event() has admitted the event. */
void client_count_event(struct client *client, struct mux_stream_event *event);

/*
 * ---- connections ----
 *
 * libzmq identifies a connection by its descriptor, both in messages and in the monitor's events.
 * These arrive over different sockets. So a message may be read after its connection has closed,
 * and even after another connection has reused the descriptor.
 */

/* True if it looks like one of libzmq's: a zero byte and an increasing number. */
bool routing_id_is_generated(struct cs_view id);

/* Call these two in the order of the monitor's events. */
void connections_begin(struct connections *connections, uint32_t descriptor);
/* Returns the connection's client; NULL: it sent no message. */
struct client *connections_end(struct connections *connections, uint32_t descriptor);

/*
 * Records that a message of the client arrived on this connection. False: the connection has
 * closed. *out_gone is a previous client of the descriptor, which has disconnected, or NULL.
 */
bool connections_assign(struct connections *connections,
                        struct client *client,
                        uint32_t descriptor,
                        struct client **out_gone);
/* Call this before the client's record is freed. */
void connections_forget(struct connections *connections, struct client *client);

#endif
