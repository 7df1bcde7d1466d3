#include "base/limits/descriptors.h"

#include "base/limits.h"

#include <stdatomic.h>

enum {
    FLOOR_SHARE = 8,    // a use keeps at most this fraction of a small pool
    WARNING_SHARE = 10, // warns when this fraction is left
};

// Kept free for each use.
static const uint32_t FLOORS[DESCRIPTOR_USES] = {[DESCRIPTORS_HTTP] = 256,
                                                 [DESCRIPTORS_STREAMS] = 32,
                                                 [DESCRIPTORS_GRPC] = 32,
                                                 [DESCRIPTORS_ZMQ] = 32};

static _Atomic uint32_t pool_count = INT32_MAX;
static _Atomic uint32_t used_counts[DESCRIPTOR_USES];

void descriptors_set_pool(uint32_t count)
{
    atomic_store(&pool_count, count);
}

uint32_t descriptors_pool(void)
{
    return atomic_load(&pool_count);
}

void descriptors_count(enum descriptor_use use, int32_t change)
{
    (void)atomic_fetch_add(&used_counts[use], (uint32_t)change);
}

uint32_t descriptors_used(enum descriptor_use use)
{
    return atomic_load(&used_counts[use]);
}

uint32_t descriptors_used_by_all(void)
{
    uint32_t count = 0;
    for (uint32_t use = 0; use < DESCRIPTOR_USES; use++) {
        count += descriptors_used(use);
    }
    return count;
}

static uint32_t floor_of(uint32_t use)
{
    uint32_t share = descriptors_pool() / FLOOR_SHARE;
    return FLOORS[use] < share ? FLOORS[use] : share;
}

// A use keeps its floor even while another is briefly above its own maximum.
uint32_t descriptors_max(enum descriptor_use use)
{
    uint32_t taken = 0;
    for (uint32_t other = 0; other < DESCRIPTOR_USES; other++) {
        uint32_t used = descriptors_used(other);
        uint32_t kept = used > floor_of(other) ? used : floor_of(other);
        taken += other != use ? kept : 0;
    }
    uint32_t pool = descriptors_pool();
    return pool > taken + floor_of(use) ? pool - taken : floor_of(use);
}

void descriptors_explain(struct error *out_warning)
{
    uint32_t pool = descriptors_pool();
    uint32_t used = descriptors_used_by_all();
    uint32_t max = descriptors_max(DESCRIPTORS_STREAMS);
    if (descriptors_used(DESCRIPTORS_STREAMS) + pool / WARNING_SHARE >= max) {
        (void)error_set(out_warning,
                        "clients use %u of the %u open files that this node has for "
                        "them. At that limit it refuses new connections. Spread the "
                        "clients over more nodes, or raise the hard limit of open files "
                        "up to %d (ulimit -Hn, or LimitNOFILE= in systemd) and restart "
                        "the node",
                        used, pool, LIMIT_OPEN_FILES);
    }
}
