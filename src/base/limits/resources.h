/*
 * resources.h - the resources that clients can use up, and the one way to take and return them.
 * Their table is in resources.c.
 *
 *     limit_take() --true--> ... limit_return()
 *                  --false-> limit_refuse(), which counts the refusal and gives its message
 *
 * The caller that holds most is refused first (B5). The last part of a resource is a reserve. An
 * address, a user at that address, and a connection must each leave free twice as much as they
 * hold, up to a third of the reserve. So a connection that is alone gets everything but the
 * reserve. Another connection of its user then finds a third of the reserve, another user two
 * thirds, and another address all of it. A user's holdings at other addresses count in the same
 * way, up to a sixth. So with any number of addresses it leaves that much to the other users.
 *
 * Thread: any.
 */
#ifndef CONSENS_BASE_LIMITS_RESOURCES_H
#define CONSENS_BASE_LIMITS_RESOURCES_H

#include "base/error.h"
#include "base/limits/shares.h"

enum {
    LIMIT_RESERVE_PART = 16, // the usual reserve, as a fraction of the capacity
    LIMIT_SHED_MS = 20,      // between a thread's searches for shares that it must shed
};

enum resource : uint16_t { // README.md describes each
    RESOURCE_CONNECTIONS = SHARE_CONNECTIONS,
    RESOURCE_CONNECTION_MEMORY,
    RESOURCE_WATCHES,
    RESOURCE_HTTP_STREAM_MEMORY,
    RESOURCE_GRPC_STREAMS,
    RESOURCE_RENEWALS,
    RESOURCE_HEARTBEATS,
    RESOURCE_HTTP_STREAMS,
    RESOURCE_PINNED,
    RESOURCE_HTTP_REQUESTS,
    RESOURCE_POLLS,
    RESOURCE_HTTP_LOGINS,
    RESOURCE_LOGINS,
    RESOURCE_PASSWORD_REQUESTS,
    RESOURCE_POSTPONED,
    RESOURCE_BACKUPS,
    RESOURCE_TRANSFERS, // only uploads take a share
    // Every request needs these, so owners count them without a lock, and only report refusals.
    RESOURCE_REQUESTS,
    RESOURCE_IDEMPOTENCY,
    RESOURCE_AUDIT_LOG,
    RESOURCE_BRAKES,
    RESOURCES,
};

static_assert((int)RESOURCES <= (int)SHARE_KINDS);

struct limit_claim {
    enum resource resource;
    struct caller_key caller;
    uint64_t amount;         // bytes or places; 0 means 1
    enum descriptor_use use; // if the resource is an open file
    // The owner's figures, where the table has none, and for the message:
    uint64_t used;
    uint64_t capacity;
    const char *node;         // its name; NULL: "this node"
    const struct share *held; // instead of `caller`: the claim is about this share
};

/* False: the caller may have no more, and the share stays empty. */
bool limit_take(const struct limit_claim *claim, struct share *out_share);
/* Its two halves, for something that exists before it is judged, such as a connection. */
bool limit_allows(const struct limit_claim *claim);
struct share limit_hold(const struct limit_claim *claim);

/* Accepts an empty share. */
static inline void limit_return(struct share *share)
{
    if (share->amount != 0) {
        share_close(share);
    }
}

/*
 * These two name the victims of a shortage (B5). Each thread asks about the shares that it owns,
 * and ends those for which the answer is true.
 *
 * The first: no caller holds much more of that resource.
 */
bool limit_is_largest(const struct share *share);
/*
 * The data needs the clients' memory, and no caller has much more of it in watches, waiting
 * requests, renewals or connections. Accepts an empty share.
 */
bool limit_must_shed(const struct share *share);

/* Call one of these for each refusal or eviction. The second suits a message without fields. */
struct error limit_refuse(const struct limit_claim *claim);
const char *limit_count_refusal(enum resource resource);
/* The same for a connection that was closed for lack of either memory or open files. */
void limit_count_closed_connection(void);

/* A shortage hits many clients, so its log line is due only every 10 s. *logged_ms starts at 0. */
bool limit_may_log(_Atomic uint64_t *logged_ms);

/* True if watches and connections have left only the reserve of their memory. */
bool limit_is_memory_short(void);
/* The sum of all callers' shares. */
uint64_t limit_count_held(enum resource resource);

const char *limit_name_of(enum resource resource);
uint64_t limit_refusals_of(enum resource resource);

#endif
