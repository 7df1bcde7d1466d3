/*
 * Decides whether a caller may have more of a resource. A claim is its request, and the owner is
 * the module that provides the resource. The last part of a resource is a reserve: the more a
 * caller holds, the more of that it must leave free, so one caller cannot lock the others out.
 */
#include "base/limits/resources.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits.h"
#include "base/limits/memory.h"

#include <pthread.h>
#include <stdatomic.h>

enum { TIMES_FREE = 2, USUAL = LIMIT_RESERVE_PART, QUARTER = 4, HALF = 2, NONE = 0 };

enum {                 // capacities that are no fixed number of places
    OF_OWNER = -5,     // the claim has the capacity and its use
    OPEN_FILES,        // those of the claim's use; each share is one of them
    PINNED_FILES,      // gRPC's open files, of which only the shares count as used
    WATCH_MEMORY,      // these resources share one budget, and so their counters
    CONNECTION_MEMORY, // that budget, and the part that watches leave to connections
};

enum victim { NEWCOMER, LARGEST }; // the second: a holder may also lose what it has

/*
 * A message has the fields $n (node), $u (used), $c (capacity) and $h (holdings).
 * Without a message, the refusal has the words of its protocol.
 */
static const struct resource_row {
    const char *name;
    int capacity;
    uint32_t reserve_part;
    enum victim victim;
    const char *message;
} TABLE[RESOURCES] = {
    // clang-format off
    // A new connection has no user yet. With half the reserve, its address stops between the limits
    // for its largest user and for its other users, so these can still connect, and watch.
    [RESOURCE_CONNECTIONS] = {"connections", OPEN_FILES, 2 * USUAL, LARGEST,
        "gRPC connections are at their limit, which depends on open files"},
    [RESOURCE_CONNECTION_MEMORY] = {"connection_memory", CONNECTION_MEMORY, 2 * USUAL,
        LARGEST, "the node has no memory for more connections"},
    [RESOURCE_WATCHES] = {"watches", WATCH_MEMORY, USUAL, LARGEST,
        "$n has no memory for more than its $u watches. $h. Use another node, or give "
        "this one more memory (server/limits/memory)"},
    [RESOURCE_HTTP_STREAM_MEMORY] = {"http_stream_memory", WATCH_MEMORY, USUAL, LARGEST,
        "$n has no memory for more streams or waiting requests: use another node, or "
        "give this one more memory. $h"},
    [RESOURCE_GRPC_STREAMS] = {"grpc_streams", WATCH_MEMORY, USUAL, NEWCOMER,
        "$n has no memory for more streams or waiting locks. $h. Use another node, or "
        "give this one more memory"},
    // Refused renewals would cost a client its leases, so they may use the room of connections.
    [RESOURCE_RENEWALS] = {"renewals", CONNECTION_MEMORY, USUAL, NEWCOMER,
        "$n has no memory for more streams or waiting locks. $h. Use another node, or "
        "give this one more memory"},
    [RESOURCE_HEARTBEATS] = {"heartbeats", LIMIT_HEARTBEAT_WATCHES, USUAL, NEWCOMER,
        "$n is near its limit of $c watches with heartbeats. $h. Use another node, or "
        "watch without heartbeats"},
    [RESOURCE_HTTP_STREAMS] = {"http_streams", OPEN_FILES, USUAL, NEWCOMER,
        "$n cannot open another stream ($u are open): use another node, or raise its "
        "limit of open files. $h"},
    [RESOURCE_PINNED] = {"pinned_connections", PINNED_FILES, USUAL, NEWCOMER,
        "$n has no open files for more connections with streams. $h. Use another node"},
    [RESOURCE_HTTP_REQUESTS] = {"http_requests", LIMIT_OPEN_FILES, QUARTER, NEWCOMER,
        "$n has no open files for more waiting requests: try again, use another node, or "
        "raise its limit of open files. $h"},
    [RESOURCE_POLLS] = {"long_polls", OF_OWNER, USUAL, NEWCOMER,
        "too many long polls are waiting. $h"},
    [RESOURCE_HTTP_LOGINS] = {"http_logins", LIMIT_HTTP_LOGINS, USUAL, NEWCOMER, ""},
    [RESOURCE_LOGINS] = {"logins", OF_OWNER, NONE, LARGEST,
        "this node has too many passwords to check. Nothing was applied; retry later"},
    [RESOURCE_PASSWORD_REQUESTS] = {"password_requests", OF_OWNER, USUAL, NEWCOMER, ""},
    [RESOURCE_POSTPONED] = {"postponed_requests", OF_OWNER, USUAL, NEWCOMER, ""},
    [RESOURCE_BACKUPS] = {"backups", LIMIT_BACKUPS, NONE, NEWCOMER,
        "$n is already sending $c backups: try again later, or use another node"},
    [RESOURCE_REQUESTS] = {"requests", OF_OWNER, NONE, NEWCOMER,
        "this node has too many pending requests. Nothing was applied; retry later"},
    [RESOURCE_TRANSFERS] = {"transfers", OF_OWNER, HALF, LARGEST,
        "this node has no memory for another large request: retry later, or raise its "
        "memory and server/limits/memory"},
    [RESOURCE_IDEMPOTENCY] = {"idempotency_keys", OF_OWNER, NONE, NEWCOMER,
        "this user's share of the table of idempotency keys is full, so this write was "
        "not applied. Each response is stored for 5 minutes: retry later, and use "
        "idempotency keys for fewer writes"},
    [RESOURCE_AUDIT_LOG] = {"audit_log", OF_OWNER, NONE, NEWCOMER,
        "writes arrive faster than this node can write its audit log. Nothing was "
        "applied; retry later"},
    [RESOURCE_BRAKES] = {"brakes", OF_OWNER, NONE, NEWCOMER, ""},
    // clang-format on
};

static _Atomic uint64_t refusals[RESOURCES];

/* ---- taking ---- */

/* The resource under which the shares of this one are counted. */
static enum resource kind_of(enum resource resource)
{
    return TABLE[resource].capacity == WATCH_MEMORY ? RESOURCE_WATCHES
           : resource == RESOURCE_CONNECTION_MEMORY ? RESOURCE_CONNECTIONS
                                                    : resource;
}

/* A claim is either about an existing share, or about a caller who wants a new one. */
static struct holdings holdings_of(const struct limit_claim *claim)
{
    return claim->held != nullptr
               ? share_holdings(claim->held)
               : share_held_by(kind_of(claim->resource), &claim->caller);
}

/* The memory for watches and connections, used or not. */
static uint64_t lasting_bytes_max(void)
{
    return memory_used(MEMORY_WATCHES) + memory_used(MEMORY_CONNECTIONS) +
           memory_room_for_watches();
}

/* Tells the fronts whether memory, rather than open files, is limiting their connections. */
bool limit_is_memory_short(void)
{
    return memory_room_for_watches() <= lasting_bytes_max() / USUAL;
}

/* True if `room` exceeds the part of the reserve that a caller with these holdings must leave. */
static bool fits(struct holdings held, uint64_t room, uint64_t reserve)
{
    const uint64_t third = reserve / SHARE_LEVELS;
    const uint64_t kept = smaller(TIMES_FREE * held.address, third) +
                          smaller(TIMES_FREE * held.user, third) +
                          smaller(TIMES_FREE * held.connection, third) +
                          smaller(TIMES_FREE * held.elsewhere, third / 2);
    return room > kept;
}

/* An owner may lower a number of places, as on a node with few open files. */
static uint64_t capacity_of(const struct limit_claim *claim)
{
    const int capacity = TABLE[claim->resource].capacity;
    return claim->capacity == 0 && capacity > 0 ? (uint64_t)capacity : claim->capacity;
}

/* A held file may have arrived with many others, so only those already admitted count. */
static uint64_t count_free_files(const struct limit_claim *claim)
{
    return minus(descriptors_max(claim->use),
                 claim->held != nullptr ? claim->used : descriptors_used(claim->use));
}

/* Only judges the claim, so it also suits a connection that exists before it is admitted. */
bool limit_allows(const struct limit_claim *claim)
{
    const struct resource_row *row = &TABLE[claim->resource];
    const uint64_t part = row->reserve_part != NONE ? row->reserve_part : UINT64_MAX;
    const uint64_t capacity = capacity_of(claim);
    struct holdings held = holdings_of(claim);
    uint64_t unit = 1; // of the holdings, in bytes
    // Connections are judged before they have a user.
    if (kind_of(claim->resource) == RESOURCE_CONNECTIONS) {
        held.user = held.connection = held.address;
        unit = larger(claim->amount, 1);
    }
    switch (row->capacity) {
    case OF_OWNER:
        return fits(held, minus(capacity, claim->used), capacity / part);
    case OPEN_FILES:
        return fits(held, count_free_files(claim), descriptors_pool() / part);
    case PINNED_FILES:
        return fits(held, minus(descriptors_max(DESCRIPTORS_GRPC), held.total),
                    descriptors_pool() / part);
    case WATCH_MEMORY:
        return fits(held, memory_room_for_watches(), lasting_bytes_max() / part);
    case CONNECTION_MEMORY:
        return fits(held, memory_room(MEMORY_CONNECTIONS) / unit,
                    (lasting_bytes_max() / part + MEMORY_NEW_CONNECTIONS_BYTES) / unit);
    default:
        return fits(held, minus(capacity, held.total + minus(claim->amount, 1)),
                    capacity / part);
    }
}

/* Charges the caller without a check, for owners that ask limit_allows() separately. */
struct share limit_hold(const struct limit_claim *claim)
{
    struct share share = share_open(kind_of(claim->resource), &claim->caller,
                                    (uint32_t)larger(claim->amount, 1));
    if (TABLE[claim->resource].capacity == OPEN_FILES) {
        share_set_file(&share, claim->use);
    }
    return share;
}

bool limit_take(const struct limit_claim *claim, struct share *out_share)
{
    // Only one thread may get the last place.
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    CHECK(pthread_mutex_lock(&lock) == 0);
    *out_share = limit_allows(claim) ? limit_hold(claim) : (struct share){};
    CHECK(pthread_mutex_unlock(&lock) == 0);
    return out_share->amount != 0;
}

uint64_t limit_count_held(enum resource resource)
{
    return share_held_by(kind_of(resource), &(struct caller_key){}).total;
}

/* ---- victims ---- */

bool limit_is_largest(const struct share *share)
{
    return share_is_near(share_weight(share), share_largest_weight(share->kind));
}

/* Watches and renewals are counted in bytes already. */
static uint64_t in_bytes(enum resource kind, uint64_t weight)
{
    enum { TYPICAL_CONNECTION_BYTES = 32 * 1024 };
    return kind == RESOURCE_CONNECTIONS ? TYPICAL_CONNECTION_BYTES * weight : weight;
}

bool limit_must_shed(const struct share *share)
{
    static const enum resource KINDS[] = {RESOURCE_WATCHES, RESOURCE_RENEWALS,
                                          RESOURCE_CONNECTIONS};
    if (share->amount == 0 || !memory_must_shed()) {
        return false;
    }
    uint64_t most = 0;
    for (size_t i = 0; i < sizeof KINDS / sizeof *KINDS; i++) {
        most = larger(most, in_bytes(KINDS[i], share_largest_weight(KINDS[i])));
    }
    return share_is_near(in_bytes(share->kind, share_weight(share)), most);
}

/* ---- refusals ---- */

const char *limit_count_refusal(enum resource resource)
{
    refusals[resource]++;
    return TABLE[resource].message;
}

/* A listener has closed a connection at its limit. The metric names the likely shortage. */
void limit_count_closed_connection(void)
{
    refusals[limit_is_memory_short() ? RESOURCE_CONNECTION_MEMORY
                                     : RESOURCE_CONNECTIONS]++;
}

/* Expands a message's $h (holdings), $n (node), $u (used) or else the capacity. */
static void add_field(const struct limit_claim *claim, char field, struct error *out)
{
    if (field == 'h') {
        const struct holdings held = holdings_of(claim);
        error_add(out,
                  "This address holds %u%% of them, and this user there %u%%; "
                  "`consens top` lists the callers",
                  (unsigned)(100 * held.address / larger(held.total, 1)),
                  (unsigned)(100 * held.user / larger(held.total, 1)));
    } else if (field == 'n') {
        error_add(out, "%s", claim->node != nullptr ? claim->node : "this node");
    } else {
        error_add(out, "%u", (unsigned)(field == 'u' ? claim->used : capacity_of(claim)));
    }
}

/* Counts a refusal for the metrics, and builds the message that the client gets. */
struct error limit_refuse(const struct limit_claim *claim)
{
    struct error message = {};
    CHECK(claim->held == nullptr || TABLE[claim->resource].victim == LARGEST);
    const char *rest = limit_count_refusal(claim->resource);
    for (const char *at = nullptr; (at = strchr(rest, '$')) != nullptr; rest = at + 2) {
        error_add(&message, "%.*s", (int)(at - rest), rest);
        add_field(claim, at[1], &message);
    }
    error_add(&message, "%s", rest);
    return message;
}

bool limit_may_log(_Atomic uint64_t *logged_ms)
{
    enum { LOG_EVERY_MS = 10 * 1000 };
    uint64_t last_ms = *logged_ms;
    return (last_ms == 0 || clock_now_ms() >= last_ms + LOG_EVERY_MS) &&
           atomic_compare_exchange_strong(logged_ms, &last_ms, clock_now_ms());
}

const char *limit_name_of(enum resource resource)
{
    return TABLE[resource].name;
}

uint64_t limit_refusals_of(enum resource resource)
{
    return refusals[resource];
}
