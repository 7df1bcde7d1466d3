#include "service/chains.h"

#include "base/check.h"

#include <stdlib.h>

void chains_fini(struct chains *chains)
{
    free(chains->ring);
    *chains = (struct chains){0};
}

bool chains_has(const struct chains *chains, uint64_t number)
{
    return number != 0 && number + CHAIN_LINKS > chains->last;
}

uint64_t chains_add(struct chains *chains, uint64_t last, uint64_t position)
{
    if (chains->ring == NULL) {
        chains->ring = malloc(CHAIN_LINKS * sizeof *chains->ring);
        CHECK(chains->ring != NULL);
    }
    uint64_t number = ++chains->last;
    if (chains_has(chains, last)) {
        chains->ring[last % CHAIN_LINKS].next = number;
    }
    chains->ring[number % CHAIN_LINKS] = (struct chain_link){.position = position};
    return number;
}

struct chain_link chains_get(const struct chains *chains, uint64_t number)
{
    CHECK(chains_has(chains, number));
    return chains->ring[number % CHAIN_LINKS];
}
