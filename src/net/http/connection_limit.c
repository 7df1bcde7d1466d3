/*
 * connection_limit.c - idle HTTP connections are cheap to open again, so they yield open files and
 * memory to all other clients.
 */
#include "net/http/connection_limit.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits/descriptors.h"

enum {
    SPARE_FILES = 256, // for other clients, which cannot make an idle one close
    CANDIDATES = 256,  // the oldest idle connections, of which one closes
};

/* The limit of HTTP connections, which leaves open files for the clients of other protocols. */
uint64_t connection_limit_max(void)
{
    uint32_t max = descriptors_max(DESCRIPTORS_HTTP);
    return max - smaller(max / 2, SPARE_FILES + descriptors_pool() / LIMIT_RESERVE_PART);
}

/* The largest address of the node may use another protocol, whose connections do not yield. */
static bool must_yield(const struct share *share)
{
    return limit_is_largest(share) ||
           share_weight(share) > descriptors_used(DESCRIPTORS_HTTP) / 2;
}

bool connection_limit_must_close(const struct share *share)
{
    uint32_t count = descriptors_used(DESCRIPTORS_HTTP);
    return (count > CONNECTION_LIMIT_MIN / 2 && count > connection_limit_max() &&
            must_yield(share)) ||
           limit_must_shed(share);
}

/* A connection that was used within `grace_ms` may have a request on its way. */
struct connection *connection_limit_find_idle(struct connection *oldest,
                                              uint32_t grace_ms)
{
    const uint64_t half =
        larger(descriptors_used(DESCRIPTORS_HTTP) / 2, CONNECTION_LIMIT_MIN);
    struct connection *other = oldest;
    for (int i = 0; i < CANDIDATES && other != nullptr; i++) {
        if (must_yield(&other->share) && (clock_now_ms() - other->since_ms >= grace_ms ||
                                          share_holdings(&other->share).address > half)) {
            return other;
        }
        other = TAILQ_NEXT(other, links);
    }
    return oldest;
}
