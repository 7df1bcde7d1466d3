/*
 * links.h - a client's links, one per address of its endpoints. Chooses the link for each call.
 * The endpoints that the caller gave come first, and the learned ones (discovery.h) follow.
 *
 * Each connection is asked for its cluster. Once the client knows one, a connection carries no call
 * before its response. With a single address, the first calls follow the question at once, which
 * saves a round trip.
 *
 * A URL may have a link with a transport besides those to client ports. That link stands by: it is
 * used only if they have never worked, and once they have failed or had their head start.
 *
 * Only the first URL is looked up at once, because a TLS handshake costs more than most commands.
 * The others follow when it is slow, when the client needs them, or after a second.
 *
 * Thread: the client's I/O thread, once it has started.
 */
#ifndef CONSENS_CLIENT_LINKS_H
#define CONSENS_CLIENT_LINKS_H

#include "client/link.h"

enum {
    // Two endpoints for each of seven members, and former ones that are still connected.
    LEARNED_MAX = 17,
    LEARNED_ADDRESSES_MAX = 2, // of one host name
    LEARNED_LINKS_MAX = LEARNED_MAX * LEARNED_ADDRESSES_MAX,
    LINKS_MAX = CONSENS_ENDPOINTS_MAX * HOST_ADDRESSES_MAX + LEARNED_LINKS_MAX,
};

enum { IDENTITY_ID = 3 }; // of the question for the cluster; smaller than any call's id

struct host_name { // an endpoint, and the lookup of its host name or URL
    struct endpoint endpoint;
    bool is_former;      // it was learned, and is no member's any more
    struct task *task;   // resolves it; NULL: it is a numeric client port
    uint32_t first;      // index of its first link
    uint32_t count;      // one link per possible address
    bool must_look_up;   // a link has failed, or no address is known
    bool is_resolving;   // the task is running
    uint64_t due_ms;     // of the next lookup
    uint64_t started_ms; // of the last one
    uint64_t awaited_ms; // since when a URL's first result is outstanding; 0: it is not
    char error[HOST_ERROR_BYTES]; // of the last lookup; "": none
    bool is_down;                 // see struct host
    struct node_tags tags;        // likewise
    uint32_t located_ms;          // likewise
    bool is_direct;      // a client port has been usable, so it needs no transport
    uint32_t miss_count; // lookups that have failed while it had no address
};

struct links {
    void *zmq_context;
    int wake_descriptor; // an eventfd that each lookup signals at its end; or -1
    struct host_name names[CONSENS_ENDPOINTS_MAX + LEARNED_MAX];
    uint32_t name_count;
    uint32_t given_name_count;
    struct link *items; // in the order of the names
    uint32_t count;
    uint32_t given_count;                // links of the given endpoints
    uint32_t address_count;              // links with an address, and awaited URLs
    uint32_t preferred;                  // is tried first
    struct client_credential credential; // set before the first connection
    uint64_t failure_count;              // of all links
    uint64_t cluster; // of the sessions and the calls (succession.h); 0: not known yet
};

/* Returns false if too many files are open. */
bool links_init(struct links *links, const struct endpoints *endpoints);
void links_fini(struct links *links);

/* Starts resolving the names and waits briefly for an address; after that, the requests wait for a
 * slow name server. Returns false and sets out_error if every endpoint is a mistake. */
bool links_await_address(struct links *links, struct error *out_error);
/* Collects the finished lookups. Returns true if there were any. */
bool links_take_names(struct links *links);
/* Starts the first lookups of URLs that have been deferred. */
void links_hurry(struct links *links, uint64_t now_ms);

/* Replaces the learned endpoints. One that equals a given endpoint is left out. */
void links_learn(struct links *links, const struct endpoints *learned);

static inline bool links_is_learned(const struct links *links, uint32_t index)
{
    return index >= links->given_count;
}

/* True if more than one endpoint was given, or a name with more than one address. */
bool links_has_several_given(const struct links *links);
/* Notes the given links that a node of this cluster lists as members, if it lists its own link too:
 * otherwise its addresses may mean something else on this machine. */
void links_note_members(struct links *links,
                        uint32_t index,
                        uint64_t cluster,
                        const struct endpoints *members);

/* NULL, unless the link is connected to a port that a URL led to, and whose node has yet to show
 * one of these tags. It carries no call until then. */
const struct node_tags *links_awaited_tags(const struct links *links, uint32_t index);

/* Connects a closed link that has an address, unless it failed recently. A deferred URL is
 * looked up first. */
void links_maybe_connect(struct links *links, uint32_t index, uint64_t now_ms);
/* Sends an operation without key or options. Returns false if the link's queue is full. */
bool links_send_operation(struct link *link, uint32_t operation, uint64_t id);

/* Asks the node of a ready link for its cluster; discovery.h handles the response. */
void links_ask_identity(struct link *link, uint64_t now_ms);

/* Finds the first ready link, starting at the preferred one, and makes it the preferred link. Waits
 * up to failover_ms for a link that is connecting, unless its last connection failed. Once
 * addresses have been learned, the links connect in parallel and the wait is short: a learned one
 * may be unreachable, and a given one a former member's. Returns false if no link is ready; call
 * again at *out_again_ms, or after a connection event. */
bool links_choose(struct links *links,
                  uint64_t failover_ms,
                  uint64_t now_ms,
                  uint32_t *out_index,
                  uint64_t *out_again_ms);
/* Finds a ready link whose node has responded that it cannot name its cluster yet. */
bool links_find_starting(const struct links *links, uint32_t *out_index);
/* If this link is the preferred one, moves the preference to the next. */
void links_avoid(struct links *links, uint32_t index);
/* Closes a failed link, whose `error` is set, and schedules a new lookup of its name. */
void links_fail(struct links *links, uint32_t index, uint64_t now_ms);
/* True if it is useless to wait for a connection. Only failures after `since`, an earlier
 * failure_count, are considered: every given node has denied the credential, or one knows that the
 * token is invalid and the others have failed too. */
bool links_are_denied(const struct links *links, uint64_t since);
/* True if no link is ready, and the last failure of one was a denial. */
bool links_have_denial(const struct links *links);
/* Appends the errors of all names and links to the message. */
void links_add_errors(const struct links *links, struct error *message);

#endif
