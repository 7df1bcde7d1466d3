/*
 * etcd.h - etcd's v3 API for a transport: gRPC (etcd/grpc) or JSON (etcd/gateway).
 *
 *   transport --request messages--> call --native requests--> link --inproc--> engine
 *             <--------sink--------      <-----responses-----
 *
 * The transport finds the method, opens a call on a link, and passes it the decoded messages. It
 * polls the link, whose responses advance the calls. Nothing here blocks.
 *
 * Thread: main creates and destroys the front. A link and its calls belong to one thread at a time.
 */
#ifndef CONSENS_ETCD_API_ETCD_H
#define CONSENS_ETCD_API_ETCD_H

#include "base/progress.h"
#include "base/stream_mux.h"
#include "config/settings.h"
#include "etcd/proto/chunked_pack.h"
#include "protocol/api/request.h"

/*
 * The release of etcd whose behavior clients may rely on. They check only lower bounds: Go's client
 * with RejectOldCluster needs the minor release before its own, kubeadm 3.5.24, kube-apiserver
 * 3.5.13 for progress requests, and APISIX and Patroni 3.4 for the paths under /v3. So this follows
 * etcd's latest release, which the next client accepts too. kube-apiserver finds RangeStream by
 * calling it. Patroni parses three plain numbers, so there is no suffix.
 */
#define ETCD_VERSION         AS_ETCD_VERSION
#define ETCD_CLUSTER_VERSION "3.7.0" // a lower one would mean an unfinished upgrade

enum etcd_code { // gRPC's status codes
    ETCD_OK = 0,
    ETCD_CANCELED = 1,
    ETCD_UNKNOWN = 2,
    ETCD_INVALID_ARGUMENT = 3,
    ETCD_DEADLINE_EXCEEDED = 4,
    ETCD_NOT_FOUND = 5,
    ETCD_PERMISSION_DENIED = 7,
    ETCD_RESOURCE_EXHAUSTED = 8,
    ETCD_FAILED_PRECONDITION = 9,
    ETCD_OUT_OF_RANGE = 11,
    ETCD_UNIMPLEMENTED = 12,
    ETCD_INTERNAL = 13,
    ETCD_UNAVAILABLE = 14,
    ETCD_UNAUTHENTICATED = 16,
};

/* ---- the front: what all links of a node share ---- */

/* The arguments must outlive it. Until `progress` is over, calls end with ETCD_UNAVAILABLE. */
struct etcd *etcd_new(void *zmq_context,
                      const struct settings *settings,
                      const struct progress *progress);
void etcd_destroy(struct etcd **etcd);
/* True until `progress` is over. A transport should let its calls wait meanwhile. */
bool etcd_is_loading(const struct etcd *etcd);
/* True while the node cannot follow a leader that serves the other nodes (H4). */
bool etcd_is_cut_off(const struct etcd *etcd);
/* False if a request's :authority is one IP address, localhost, or this node's advertised host. */
bool etcd_may_name_others(const struct etcd *etcd, struct cs_view authority);
/* True once the engine may end before it reads the request of a new call. */
bool etcd_is_ending(const struct etcd *etcd);

/* ---- methods ---- */

struct etcd_method {
    const char *grpc_path; // such as /etcdserverpb.KV/Put
    const char *json_path; // after /v3, such as /kv/put; NULL: none
    const ProtobufCMessageDescriptor *request;
    bool takes_stream; // of requests
    bool gives_stream; // of responses
    // It may last for hours, and needs a link on a mux stream of its own. The transport reads that
    // link only as fast as the client reads, which holds the engine back.
    bool is_lasting;
    bool borrows_put;  // its PutRequest is needed only during etcd_call_receive()
    bool is_public;    // it needs no credential, and ignores a bad one
    bool needs_root;   // of an account; tokens need only be valid
    bool serves_early; // also while the node loads its data
    const struct etcd_handler *handler; // NULL: the method is not offered
    uint32_t action;    // for a handler of several methods: see handlers.h
    const char *advice; // why it is refused; with a handler: unless started as etcd
};

/* These return NULL for an unknown path. A method that is not offered ends its calls at once. */
const struct etcd_method *etcd_method_of_grpc(struct cs_view path);
/* The path begins with /v3, /v3beta or /v3alpha. */
const struct etcd_method *etcd_method_of_json(struct cs_view path);

/* Calls for pages. They have no paths, take an empty request, and respond through extend(). */
extern const struct etcd_method etcd_metrics_page; // Prometheus's text format
// One byte of enum cluster_problem (protocol/wire/cluster.h). Only the full probe finds
// PROBLEM_UNREADY.
extern const struct etcd_method etcd_local_probe;
extern const struct etcd_method etcd_full_probe;

/* ---- metrics; any thread ---- */

struct etcd_call;

/*
 * Each call of a method with a path is counted once at its start, and once at its end. `call` is
 * NULL if it was never opened.
 */
void etcd_count_start(struct etcd *etcd, const struct etcd_method *method);
void etcd_count_end(struct etcd *etcd,
                    const struct etcd_method *method,
                    const struct etcd_call *call,
                    enum etcd_code code,
                    uint64_t took_us);
void etcd_count_received(struct etcd *etcd, uint64_t bytes);
void etcd_count_sent(struct etcd *etcd, uint64_t bytes);
void etcd_count_health(struct etcd *etcd, bool is_healthy);

/* ---- links ---- */

/*
 * Opens a socket, whose input is an edge-triggered event of the epoll instance `poll`. Sending may
 * consume an edge, so drain the link after that. NULL: no socket is left.
 */
struct etcd_link *etcd_link_open(struct etcd *etcd, int poll, void *event_data);
/*
 * The mux stream must be open before a call gets its first request, and is closed after the link.
 */
struct etcd_link *etcd_link_open_stream(struct etcd *etcd, struct mux_stream *mux_stream);
/* Its calls must have been closed. Accepts NULL. */
void etcd_link_close(struct etcd_link **link);
/* Sends the queued requests, and passes one response to its call. False: the link is drained. */
bool etcd_link_receive(struct etcd_link *link);

/* ---- calls ---- */

struct etcd_caller {      // copied by etcd_call_open()
    struct cs_view token; // the field `token` or `authorization`, as sent; empty: none
    struct cs_view
        client_name; // as in struct http_request: data is NULL without a certificate
    const char *address;
    // Where the client has reached this node: see local_address_find().
    struct cs_view authority;
    uint32_t default_port;
    int descriptor;
    bool is_tls;         // otherwise a token is refused
    uint64_t timeout_ms; // the client's deadline; 0: none
    bool needs_leader;   // the field `hasleader`: it does not wait for a missing quorum
};

/*
 * Receives the output of a call, from within any function of the call or its link. It must not call
 * these functions itself.
 */
struct etcd_sink {
    void (*send)(struct etcd_sink *sink, const ProtobufCMessage *message);
    /* In place of send(): the only response has this size, and follows in parts. */
    void (*announce)(struct etcd_sink *sink, uint64_t bytes);
    /* The call appends its next part to this buffer at once. NULL: the response has ended. */
    struct cs_buffer *(*extend)(struct etcd_sink *sink);
    /* True while the next part of a large range must wait, until etcd_call_resume(). */
    bool (*is_full)(struct etcd_sink *sink);
    enum chunked_pack_format format;
    /* Called once, and last. `text` is empty with ETCD_OK. After an error, parts may be missing. */
    void (*end)(struct etcd_sink *sink, enum etcd_code code, const char *text);
    /* True if the client has left, and the transport has not closed the call yet. May be NULL. */
    bool (*has_left)(struct etcd_sink *sink);
    /* The engine has responded to the call, which handles that next. May be NULL. */
    void (*notice)(struct etcd_sink *sink);
    // Set by a lasting call: its only true error is `request timed out`, even for the transport.
    bool may_have_written;
    // Set before the response of a read, which the transport may drop for lack of memory.
    bool is_read;
    // Set by a Watch stream during send(): an encoded message, whose fields the sink appends.
    struct cs_view tail;
    // Set by a Watch stream with a bad credential. It refuses each watch with this reason, and asks
    // the engine nothing, so it may take a stranger's requests on any link.
    const char *refusal;
};

/* The sink must outlive the call, and may be ended at once. */
struct etcd_call *etcd_call_open(struct etcd_link *link,
                                 const struct etcd_method *method,
                                 const struct etcd_caller *caller,
                                 struct etcd_sink *sink);
/*
 * Passes a request of the method's type, and takes over the arena that holds it, leaving *arena
 * empty. `wire_bytes` is its size as protobuf. A call that has ended ignores it.
 */
void etcd_call_receive(struct etcd_call *call,
                       ProtobufCMessage *request,
                       size_t wire_bytes,
                       struct arena *arena);
/* True while a stream of requests must pause, until responses of the link end that. */
bool etcd_call_is_busy(const struct etcd_call *call);
/*
 * Continues a call that waits for its sink or for memory. Call it when the sink is no longer full,
 * and several times a second.
 */
void etcd_call_resume(struct etcd_call *call);
/* The client sends no more requests. A watch goes on. */
void etcd_call_end_input(struct etcd_call *call);
/*
 * True once the engine has accepted the call's credential, or if the node demands none. Until then
 * the transport treats the connection as a stranger's.
 */
bool etcd_call_is_trusted(const struct etcd_call *call);
/*
 * Asks the engine about the credential before a request has arrived, on any link. A bad one ends
 * the call, or sets the sink's `refusal`.
 */
void etcd_call_authenticate(struct etcd_call *call);
/*
 * Finds the user for the share of a stream (struct caller_key). False: the engine is being asked,
 * so call it again after a response. A bad credential yields 0; it fails only the call's requests.
 */
bool etcd_call_identify(struct etcd_call *call, uint64_t *out_user);
/* Cancels it if it has not ended. The sink is not called again. `*call` may be NULL. */
void etcd_call_close(struct etcd_call **call);

#endif
