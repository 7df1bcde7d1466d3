/*
 * responder.h - sends exactly one response for each request, and owns the pending requests.
 *
 * 503 and 429 promise that the request is not and will not be applied, so a write gets them only
 * while it is not in flight. A write that was proposed or forwarded gets its result when it is
 * applied, or 504 (outcome unknown) at its deadline (I15).
 *
 * A caller that has been revoked meanwhile gets 401 instead of any response but the outcome of a
 * change (U3).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_PENDING_RESPONDER_H
#define CONSENS_ENGINE_SERVICE_PENDING_RESPONDER_H

#include "engine/kv/store/list_page.h"
#include "engine/service/access/audit.h"
#include "engine/service/access/slow_log.h"
#include "engine/service/pending/charges.h"
#include "engine/service/pending/long_polls.h"
#include "engine/service/results/history_misses.h"
#include "engine/service/service.h"

/*
 * The sender of a request that is not pending yet. The one call that responds to the request, or
 * makes it pending, takes the audit entry.
 */
struct requester {
    uint64_t client; // as given to service_on_request()
    uint64_t ticket; // the client's id of the request
    struct identity identity;
    struct audit_entry *audit_entry; // audit_begin(); NULL: the request is not logged
};

/* For the requests of the service itself. */
#define REQUESTER_NODE (&(const struct requester){.identity.is_node = true})

/* Until its credential is checked, a caller is a stranger to a secure node. */
static inline struct requester requester_of(const struct service_settings *settings,
                                            uint64_t client,
                                            const struct request *request)
{
    uint8_t visibility = settings->security == SERVICE_SECURE ? SEES_NOTHING : SEES_ALL;
    return (
        struct requester){client, request->ticket, {.visibility = visibility}, nullptr};
}

struct responder {
    struct replica *replica;
    struct long_polls *polls;
    struct callers *callers;
    struct audit *audit;
    struct service_callbacks callbacks;
    struct waiters waiters;
    struct wait_index index;
    struct charges charges;
    struct caller_usage usage;
    struct slow_log slow;
    uint64_t refused_count;
    uint64_t failed_write_count; // submitted, and not committed in time
    struct history_misses misses;
};

/* The text is the value of a success, or the message of an error. */
static inline struct response response_of(enum cs_status status, struct cs_view text)
{
    if (status == CS_OK) {
        return (struct response){.result.value = text};
    }
    return (struct response){.result.status = status, .detail = text};
}

/* These respond to a request that is not pending. */
void responder_send(struct responder *responder,
                    const struct requester *from,
                    struct response *response);
/* Unlike responder_send(), it gives the value to a stranger, too. */
void responder_send_public(struct responder *responder,
                           const struct requester *from,
                           enum cs_status status,
                           struct cs_view value);
void responder_refuse(struct responder *responder,
                      const struct requester *from,
                      enum cs_status status);
void responder_refuse_text(struct responder *responder,
                           const struct requester *from,
                           enum cs_status status,
                           const char *text);

struct awaiter { // a front's own request, which waits only for a status
    uint64_t client;
    uint64_t ticket;
    bool is_waiting;
};

/* Responds if it still waits. The status reveals nothing, so it needs no identity. */
void responder_notify(struct responder *responder,
                      struct awaiter *awaiter,
                      enum cs_status status);

/* True if the node stops. It then admits only the requests of the service itself. */
bool responder_is_closed(const struct responder *responder, const struct requester *from);
/* Adds the request to the pending ones. Returns NULL if it refused the request instead. */
struct waiter *responder_await(struct responder *responder,
                               const struct requester *from,
                               const struct request *request);

/* These respond to a pending request and remove it. */
void responder_finish(struct responder *responder,
                      struct waiter *waiter,
                      struct response *response);
void responder_finish_text(struct responder *responder,
                           struct waiter *waiter,
                           enum cs_status status,
                           const char *text);
void responder_finish_error(struct responder *responder,
                            struct waiter *waiter,
                            enum cs_status status);
/* The request's deadline has passed. */
void responder_finish_late(struct responder *responder, struct waiter *waiter);
/* Ends every pending request, because this node will apply nothing more. */
void responder_finish_all(struct responder *responder);
/* Returns true if it has ended the request with 401. A write must not be in flight. */
bool responder_maybe_end_revoked(struct responder *responder, struct waiter *waiter);
/*
 * True if the client has disconnected. Ask before a request that has waited takes effect: its
 * cancel may still be in transit, and none reaches the parts of a batch.
 */
bool responder_has_lost(const struct responder *responder, uint64_t client, int socket);
/* True if a request of this caller outlasts the lack of a quorum, up to its deadline (N5). */
bool responder_awaits_leader(const struct responder *responder,
                             const struct identity *identity);
/* The status for a request of this caller that needs the leader. CS_OK: it may wait (N5, H4). */
enum cs_status responder_refusal(const struct responder *responder,
                                 const struct identity *identity);

/* True if the response may be large, and the client's front has yet to take earlier ones (Q6). */
bool responder_must_wait(const struct responder *responder,
                         uint64_t client,
                         uint32_t operation,
                         struct cs_view key);
/* A call of etcd's API that yields to others gets more time, unless its client has set less. */
void responder_extend(struct responder *responder, struct waiter *waiter);
/* Removes the first waiter of the next lane that need not wait. NULL: there is none. */
struct waiter *responder_take_next(const struct responder *responder,
                                   struct waiter_lanes *lanes);

#endif
