#include "engine/service/watch/chains.h"

#include "base/alloc.h"
#include "base/check.h"

#include <stdlib.h>

enum { LINKS_PER_WATCHER = 2 };

void chains_fini(struct chains *chains)
{
    free(chains->ring);
    *chains = (struct chains){};
}

bool chains_has(const struct chains *chains, uint64_t number)
{
    return number > chains->lost;
}

static struct chain_link *link_of(const struct chains *chains, uint64_t number)
{
    return &chains->ring[number & (chains->capacity - 1)];
}

void chains_reserve(struct chains *chains, uint32_t watcher_count)
{
    if (chains->capacity >= (uint64_t)LINKS_PER_WATCHER * watcher_count) {
        return;
    }
    struct chains old = *chains;
    chains->capacity = old.capacity == 0 ? CHAIN_LINKS : 2 * old.capacity;
    chains->ring = alloc_bytes(chains->capacity * sizeof *chains->ring);
    for (uint64_t number = old.lost + 1; number <= old.last; number++) {
        *link_of(chains, number) = *link_of(&old, number);
    }
    free(old.ring);
}

uint64_t chains_add(struct chains *chains, uint64_t last, uint64_t position)
{
    uint64_t number = ++chains->last;
    chains->lost += number - chains->lost > chains->capacity ? 1 : 0;
    if (chains_has(chains, last)) {
        link_of(chains, last)->next = number;
    }
    *link_of(chains, number) = (struct chain_link){.position = position};
    return number;
}

struct chain_link chains_get(const struct chains *chains, uint64_t number)
{
    CHECK(chains_has(chains, number));
    return *link_of(chains, number);
}
