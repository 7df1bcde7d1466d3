/*
 * service.h - serves client requests from a replica. Like the replica, it has no socket, disk or
 * clock, so the simulator drives the same code as the server.
 *
 * Each request gets exactly one response. A write gets its result when this node applies it. It is
 * refused with 503 or 429 only if it is not applied and never will be; otherwise it ends with 504
 * at its deadline. A linearizable read sees a state that the leader has confirmed.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_SERVICE_H
#define CONSENS_ENGINE_SERVICE_SERVICE_H

#include "base/log.h"
#include "base/progress.h"
#include "engine/replica/replica.h"
#include "protocol/api/request.h"
#include "protocol/api/response.h"

struct password_job;
struct security_stats;
struct service;
struct timeline;
struct traffic;

struct bootstrap_call { // a request of `consens bootstrap` (protocol/wire/bootstrap.h)
    struct cs_view order;
    struct cs_view part;
    bool is_root;
    bool may_order; // otherwise the caller only gets the report
};

/* The interface to the front ends. Views are valid only during the call. */
struct service_callbacks {
    void *context;
    // The front end may complete the response in place.
    void (*respond)(void *context, uint64_t client, struct response *response);
    // Sends a watch event. Returns false, and sends nothing, if the client has too many unread
    // ones. May be NULL if there are no watches.
    bool (*send_event)(void *context, uint64_t client, const struct response *response);
    // True if such a client has since read enough for another attempt. NULL: always.
    bool (*can_send)(void *context, uint64_t client);
    // True while the client's front is behind with large responses. NULL: never.
    bool (*is_congested)(void *context, uint64_t client);
    // True if the front knows that the client has disconnected. NULL: it always sends a cancel.
    bool (*has_left)(void *context, uint64_t client);
    // True if the request's connection is closed (base/socket.h). NULL: never.
    bool (*has_hung_up)(int descriptor);
    // A user or a root credential has been removed: service_identify() may no longer know a
    // connection's key. Called from service_flush(), after the requests of those callers have
    // ended, apart from writes in flight. May be NULL.
    void (*revoked)(void *context);
    // See log_audit() and log_audit_backlog(). May be NULL.
    void (*audit)(void *context, const struct audit_line *line);
    struct audit_backlog (*audit_backlog)(void *context);
    // Fills in the figures (node_stats.h). May be NULL.
    void (*describe)(void *context, struct security_stats *out);
    // Appends the report, or the text of a refusal. NULL: the node takes no orders.
    enum cs_status (*bootstrap)(void *context,
                                const struct bootstrap_call *call,
                                struct cs_buffer *out);
    // Runs a job of bcrypt on another thread, until service_on_password(). False: it cannot. NULL:
    // the node offers no accounts.
    bool (*start_password)(void *context, const struct password_job *job);
    // These two go with it.
    uint64_t (*draw)(void); // random bits, for keys
    uint64_t (*wall_us)(
        void); // Unix time, for login tokens: an idle follower has no log time
};

enum service_log_io : uint32_t {
    SERVICE_IO_UNKNOWN = 0,
    SERVICE_IO_DIRECT,
    SERVICE_IO_BUFFERED
};

enum service_security : uint32_t {
    SERVICE_OPEN = 0, // credentials are ignored, until accounts are in force (U8)
    SERVICE_MIXED,    // a caller without a credential may do all but manage tokens
    SERVICE_SECURE,
};

/* Facts for /-/status, /-/members and /-/metrics. Pointers must outlive the service. */
struct service_settings {
    const char *cluster_name; // NULL: none
    const char *realm;        // NULL or "": none
    const char *version;
    enum wal_durability durability;
    enum service_log_io log_io;
    const char *disk_warning;        // files_warning(); NULL or "": none
    const char *port_warning;        // outgoing_warn(); NULL: none
    const struct log_term *glossary; // for a node that starts as etcd; else NULL
    const struct traffic *traffic;   // NULL: not counted
    const struct progress *progress; // NULL: the size of the log is unknown
    enum service_security security;
    bool audits_writes;
    cs_slot audited_slot;   // earlier runs have written the audit lines up to this one
    bool records_times;     // for reads at a time; needs wall_us
    uint32_t password_cost; // bcrypt's, for new passwords; 0: the default
    uint32_t password_jobs; // at once, up to LIMIT_THREADS; 0 counts as 1
    uint32_t login_ttl_s;   // 0: the default
    const char
        *etcd_url; // at which clients reach etcd's API of this node; NULL or "": off
    // These ports within the nodes' network, if they advertise another address; or NULL or "".
    const char *inner_etcd_url;
    const char *inner_client;
    // Of a node that was started as etcd (config/etcd/as_etcd.h); otherwise NULL.
    const char *peer_urls;
    const char *client_urls;
    const char *initial_cluster;
    // Between the syncs of etcd's watches; 0: as the revision rises.
    uint32_t progress_interval_ms;
    // The last slot that earlier runs can have shown to etcd's clients (N4); 0: unknown.
    cs_slot shown_slot;
};

/* Registers as the observer of a replica that is not loaded yet. The replica must outlive it. */
struct service *service_new(struct replica *replica,
                            const struct service_settings *settings,
                            const struct service_callbacks *callbacks);
void service_destroy(struct service **service);

/*
 * `client` is passed back with the response. A CANCEL has no response: it ends the request with the
 * same client and ticket. The service sets `user` and `is_patient` of the command in place.
 */
void service_on_request(struct service *service,
                        uint64_t client,
                        struct request *request,
                        uint64_t now_ms);

/* ---- credentials ---- */

enum { SERVICE_ROOTS_MAX = 4 };

/* Replaces root's tokens, one for each secret. One that is no longer among them is revoked. */
void service_set_roots(struct service *service,
                       const struct token_digests *roots,
                       uint32_t count);

enum service_verdict {
    SERVICE_KNOWN,
    SERVICE_UNKNOWN,   // certainly: no such token had been created before the first call
    SERVICE_UNDECIDED, // this node may lag: call again after each service_flush()
};

// After this time, an undecided credential is refused as one that this node cannot know.
enum { SERVICE_UNDECIDED_MS = 1000 };

/*
 * Looks a credential up, as for a handshake. `*barrier` is 0 in the first call, and is kept for
 * further calls about the same handshake; the service itself keeps nothing. With a NULL `barrier`,
 * it only looks at this node's state, and never returns SERVICE_UNDECIDED.
 */
enum service_verdict
service_identify(struct service *service, const struct caller *caller, uint64_t *barrier);

/* The result of service_callbacks.start_password. */
void service_on_password(struct service *service,
                         const struct password_job *job,
                         uint64_t now_ms);

/* ---- turns ---- */

/*
 * These also drive the replica. A turn ticks if a tick is due, and ends with a flush.
 * The flush after PAXOS_HALT_REMOVED responds to the pending requests.
 */
uint64_t service_next_tick_ms(const struct service *service);
void service_on_tick(struct service *service, uint64_t now_ms);
void service_flush(struct service *service, uint64_t now_ms);

/* True while etcd's clients are better served by another node (N4). */
bool service_is_catching_up(const struct service *service);
/* True if etcd's API would serve a write and a linearizable read now. */
bool service_serves_etcd(const struct service *service);
/* The last slot that this or an earlier run can have shown to etcd's clients; 0: unknown. */
cs_slot service_shown_slot(const struct service *service);

/*
 * For the log: appends the name and the text of each warning of the status, and of its finding on
 * clocks, with NULs.
 */
void service_collect_warnings(const struct service *service, struct cs_buffer *out);
/* If callers can cause the warning of this name, appends a log field with the likeliest one. */
void service_blame(const struct service *service,
                   const char *warning,
                   struct cs_buffer *out);

/* To load it before the first turn, and to save it after the last. */
struct timeline *service_timeline(struct service *service);

/* Transfers leadership, and refuses new requests with 503 stopping. */
void service_stop(struct service *service, uint64_t now_ms);
/* True if no request is pending and no leadership remains to be transferred. */
bool service_is_drained(const struct service *service);

#endif
