/*
 * chains.h - for each watched key or prefix, a linked list of its positions in the history
 * (engine/kv/history/history.h), so that a watcher reads only its own changes. All chains share one
 * ring of links, in which new links overwrite the oldest.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_WATCH_CHAINS_H
#define CONSENS_ENGINE_SERVICE_WATCH_CHAINS_H

#include <stdint.h>

// At least; 2 MiB. A watcher that lags further reads all changes.
enum { CHAIN_LINKS = 128 * 1024 };

struct chain_link {
    uint64_t position;
    uint64_t next; // the number of the next link in its chain; 0: none
};

struct chains { // starts zeroed
    struct chain_link *ring;
    uint64_t last;     // the number of the newest link, from 1
    uint64_t lost;     // the links up to this number have been overwritten
    uint64_t capacity; // a power of two; 0: no ring
};

void chains_fini(struct chains *chains);
/* Enlarges the ring for this many watchers, who may all wait for their turn. Call it first. */
void chains_reserve(struct chains *chains, uint32_t watcher_count);
/* Appends a link to the chain that ends at `last` (0: a new chain). Returns its number. */
uint64_t chains_add(struct chains *chains, uint64_t last, uint64_t position);
/* False for 0, and for a link that has been overwritten. Later links outlast earlier ones. */
bool chains_has(const struct chains *chains, uint64_t number);
/* The link must exist. */
struct chain_link chains_get(const struct chains *chains, uint64_t number);

#endif
