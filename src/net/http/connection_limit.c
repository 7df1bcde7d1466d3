/*
 * connection_limit.c - idle HTTP connections are cheap to open again, so they yield open files and
 * memory to all other clients.
 */
#include "net/http/connection_limit.h"

#include "base/clock.h"
#include "base/extremes.h"
#include "base/limits/descriptors.h"

enum { SPARE_FILES = 256 }; // for other clients, which cannot make an idle one close

/* The limit of HTTP connections, which leaves open files for the clients of other protocols. */
uint64_t connection_limit_max(void)
{
    uint32_t max = descriptors_max(DESCRIPTORS_HTTP);
    return max - smaller(max / 2, SPARE_FILES + descriptors_pool() / LIMIT_RESERVE_PART);
}

/*
 * True if a connection must close after its reply: open files are short, and its address holds
 * many. Connections that are never idle could otherwise keep new clients out.
 */
bool connection_limit_must_close(const struct share *share)
{
    uint32_t count = descriptors_used(DESCRIPTORS_HTTP);
    return count > CONNECTION_LIMIT_MIN / 2 && count > connection_limit_max() &&
           share_weight(share) > count / 2;
}

/*
 * Picks the idle connection to close: among the oldest, one of the largest address. One that was
 * used within `grace_ms` may have a request on its way, so it goes before an older one only if its
 * address holds the majority of all connections.
 */
struct connection *connection_limit_find_idle(struct connection *oldest,
                                              uint32_t grace_ms)
{
    uint64_t half = (uint64_t)SHARE_LEVELS *
                    larger(descriptors_used(DESCRIPTORS_HTTP) / 2, CONNECTION_LIMIT_MIN);
    struct connection *victim = oldest;
    struct connection *other = victim;
    for (int i = 0; i < SHARE_CANDIDATES && other != nullptr; i++) {
        uint64_t weight = share_weight(&other->share);
        if (weight > share_weight(&victim->share) &&
            (clock_now_ms() - other->since_ms >= grace_ms || weight > half)) {
            victim = other;
        }
        other = TAILQ_NEXT(other, links);
    }
    return victim;
}
