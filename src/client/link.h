/*
 * link.h - the connection to one address: a DEALER socket, and a monitor that reports connects and
 * disconnects immediately.
 *
 * libzmq's automatic reconnect is off. A failed link gets a new socket, so that requests queued for
 * the old connection are never sent over the new one.
 *
 * One attempt to connect tries the credential's server keys in turn. If no handshake succeeds, it
 * ends by reading the node's greeting, to explain why. A link with keys never connects without one.
 *
 * A link whose address is no ZeroMQ port has a channel of its endpoint's transport instead.
 *
 * Thread: the client's I/O thread.
 */
#ifndef CONSENS_CLIENT_LINK_H
#define CONSENS_CLIENT_LINK_H

#include "base/bytes.h"
#include "base/limits.h"
#include "client/credential.h"
#include "client/endpoints.h"
#include "client/greeting.h"

#include <zmq.h>

enum {
    LINK_FILES = 4, // its socket, the monitor's two ends, the connection
    // For TCP's and ZeroMQ's handshake; a hung process completes only TCP's.
    LINK_CONNECT_MS = 1000,
    // A full batch, then a transaction with its reads and previous values, with space to spare.
    LINK_RESPONSE_BYTES_MAX =
        LIMIT_CLIENT_ANSWER_BYTES + LIMIT_READ_BYTES + 2 * LIMIT_RESULTS_BYTES,
};

// The error if another service listens at the endpoint.
#define LINK_IS_OTHER                                                                    \
    "it does not speak the client protocol; if this is its HTTP port, the client port "  \
    "is 20000 higher by default"

enum link_state {
    LINK_CLOSED,     // may be connected from due_ms on
    LINK_CONNECTING, // fails at due_ms
    LINK_READY,
};

enum link_denial { // whether the last failure was due to the credential
    LINK_NOT_DENIED,
    LINK_SUSPECTED,    // no server key fitted, once: a busy node also closes connections
    LINK_DENIED,       // by this node; another one may accept the credential
    LINK_UNKNOWN_USER, // the node has proved its key, and knows no such token
};

struct link_health {    // of the link's node; see holds.h
    uint64_t ready_ms;  // when it last confirmed that it is ready
    uint64_t probed_ms; // when the last probe was sent
    uint64_t doubt_ms;  // since when a confirmation is outstanding; 0: none is
    bool is_unready;    // it has refused a probe since ready_ms
};

struct link_identity { // the cluster at the other end of a connection
    uint64_t cluster;  // 0: not known
    bool is_restored;  // it began with a backup
    bool is_ready;     // the node had a quorum when it last responded
    bool is_withheld;  // the node refuses a new client's credential
    bool is_starting;  // the node has responded, but has no cluster or no state yet
    bool is_asked;     // and the response is outstanding
    bool has_responded;
    uint64_t asked_ms;
    uint64_t responded_ms;
};

struct link_report {     // the responses to `endpoints` on this connection (discovery.h)
    uint64_t asked_ms;   // of the request that has no response yet; 0: none
    bool has_responded;  // to any such request
    bool is_revisited;   // the next response may bring the client back to this link
    bool is_member;      // of the client's cluster
    bool is_confirmed;   // it is the node at its URL, or of that node's cluster
    bool is_surveyed;    // survey.h wants to know its cluster
    const char *refusal; // why the link must be closed; NULL: no reason
    struct link_identity identity;
};

struct link {
    const char *endpoint; // as the caller or a node wrote it
    char address
        [HOST_ADDRESS_BYTES]; // tcp://, http:// or https://; "": none at the moment
    enum link_state state;
    uint64_t due_ms;
    uint64_t since_ms;      // when connecting began
    uint32_t failure_count; // since it was last ready
    uint32_t batch_count;   // sent, and neither answered nor rejected
    bool has_rejected;      // a batch, since batch_count was last 0
    bool
        is_monitor_quiet; // the last poll() saw no event: link_poll() can be skipped once
    struct link_health health;
    struct link_report report;
    uint64_t listed_in;       // the cluster that has named it as a member; 0: none
    const char *error;        // the reason for the last failure; "": none
    const char *last_refusal; // of an earlier connection's report; NULL: none
    enum link_denial denial;
    uint64_t failure_number;              // of its last failure, among those of all links
    struct client_credential *credential; // shared by all links
    uint32_t key_index;                   // of the credential's keys: the one in use
    uint32_t keys_tried;                  // without success, in this attempt
    bool is_accepted;                     // TCP has connected, in this attempt
    bool is_asking; // `dealer` is a stream socket that reads the greeting
    struct greeting greeting;
    uint32_t socket_count; // makes the monitor's name unique: libzmq frees it late
    void *zmq_context;
    void *dealer;
    void *monitor;
    const struct endpoint *origin; // of the address
    void *channel;                 // of its transport, instead of the sockets; or NULL
    char reason[HOST_ERROR_BYTES]; // the transport's last error
};

static inline bool link_has_transport(const struct link *link)
{
    return link->address[0] == 'h';
}

/*
 * Limits what each link of the process receives while a callback blocks. Call it before creating
 * the first client.
 */
void link_limit_unread(int messages_max);

/* From LINK_CLOSED to LINK_CONNECTING; on failure back to LINK_CLOSED with a later due_ms. */
void link_connect(struct link *link, void *zmq_context, uint64_t now_ms);
/* To LINK_CLOSED. The pause before the next connection grows with each failure. */
void link_fail(struct link *link, const char *error, uint64_t now_ms);
void link_close(struct link *link);
/* Returns false, having sent nothing, if the queue is full. */
bool link_send(struct link *link, struct cs_view bytes);
/* Returns false if there is no message. *out_is_one: it has one frame, as a response must. */
bool link_receive(struct link *link, zmq_msg_t *message, bool *out_is_one);
/* Reads the monitor's events and checks the connect timeout; the state may become LINK_READY, and
 * the sockets may be replaced. Returns false and sets `error` and `denial` on failure. */
bool link_poll(struct link *link, uint64_t now_ms);

#endif
