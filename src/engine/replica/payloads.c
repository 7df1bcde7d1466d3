#include "engine/replica/payloads.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/extremes.h"
#include "engine/wal/fields.h"

#include <stdlib.h>

struct stored_payload {
    struct stored_payload *next;
    cs_slot slot;
    struct paxos_digest digest;
    struct shared *payload;
};

static struct stored_payload **chain_of(const struct payloads *payloads, cs_slot slot)
{
    return &payloads->chains[slot & payloads->mask];
}

static struct stored_payload *
find(const struct payloads *payloads, cs_slot slot, struct paxos_digest digest)
{
    struct stored_payload *stored = *chain_of(payloads, slot);
    while (stored != nullptr &&
           (stored->slot != slot || !digest_equal(stored->digest, digest))) {
        stored = stored->next;
    }
    return stored;
}

static void unlink_body(struct payloads *payloads, struct stored_payload *stored)
{
    struct stored_payload **at = chain_of(payloads, stored->slot);
    while (*at != stored) {
        at = &(*at)->next;
    }
    *at = stored->next;
    payloads->bytes -= shared_view(stored->payload).bytes;
    payloads->count--;
    shared_release(&stored->payload);
    free(stored);
}

/* Drops the oldest payload of a slot that has too many, but not the one in the log. */
static void
prune(struct payloads *payloads, cs_slot slot, const struct paxos_digest *in_log)
{
    uint32_t count = 0;
    struct stored_payload *last = nullptr;
    for (struct stored_payload *stored = *chain_of(payloads, slot); stored != nullptr;
         stored = stored->next) {
        if (stored->slot != slot) {
            continue;
        }
        count++;
        if (in_log == nullptr || !digest_equal(stored->digest, *in_log)) {
            last = stored;
        }
    }
    if (count > PAYLOADS_PER_SLOT && last != nullptr) {
        unlink_body(payloads, last);
    }
}

void payloads_init(struct payloads *payloads, uint64_t capacity, cs_slot base)
{
    CHECK(capacity > 0);
    CHECK((capacity & (capacity - 1)) == 0);
    *payloads = (struct payloads){.mask = capacity - 1, .base = base};
    payloads->chains = alloc_zeroed(capacity, sizeof(void *));
}

void payloads_fini(struct payloads *payloads)
{
    for (uint64_t i = 0; payloads->chains != nullptr && i <= payloads->mask; i++) {
        while (payloads->chains[i] != nullptr) {
            unlink_body(payloads, payloads->chains[i]);
        }
    }
    CHECK(payloads->count == 0);
    CHECK(payloads->bytes == 0);
    free(payloads->chains);
    *payloads = (struct payloads){};
}

void payloads_put(struct payloads *payloads,
                  const struct paxos_entry *entry,
                  struct shared **payload,
                  const struct paxos_digest *in_log)
{
    if (entry->slot <= payloads->base) {
        shared_release(payload);
        return;
    }
    struct stored_payload *old = find(payloads, entry->slot, entry->digest);
    if (old != nullptr) {
        unlink_body(payloads, old);
    }
    struct stored_payload *stored = alloc_bytes(sizeof *stored);
    stored->slot = entry->slot;
    stored->digest = entry->digest;
    shared_charge(*payload);
    stored->payload = *payload;
    *payload = nullptr;
    struct stored_payload **chain = chain_of(payloads, entry->slot);
    stored->next = *chain;
    *chain = stored;
    payloads->bytes += shared_view(stored->payload).bytes;
    payloads->count++;
    prune(payloads, entry->slot, in_log);
}

struct shared *payloads_get(const struct payloads *payloads,
                            const struct paxos_entry *entry)
{
    const struct stored_payload *stored = find(payloads, entry->slot, entry->digest);
    CHECK(stored != nullptr);
    CHECK(shared_view(stored->payload).bytes == entry->payload_bytes);
    return stored->payload;
}

bool payloads_has(const struct payloads *payloads, const struct paxos_entry *entry)
{
    return find(payloads, entry->slot, entry->digest) != nullptr;
}

static void drop_chain(struct payloads *payloads, cs_slot slot, cs_slot base)
{
    struct stored_payload *stored = *chain_of(payloads, slot);
    while (stored != nullptr) {
        struct stored_payload *next = stored->next;
        if (stored->slot <= base) {
            unlink_body(payloads, stored);
        }
        stored = next;
    }
}

void payloads_drop(struct payloads *payloads, cs_slot base)
{
    // If the base advances by more than the ring, one visit to each chain is enough.
    cs_slot first = payloads->base + 1;
    if (base > payloads->base && base - payloads->base > payloads->mask) {
        first = base - payloads->mask;
    }
    for (cs_slot slot = first; slot <= base; slot++) {
        drop_chain(payloads, slot, base);
    }
    payloads->base = larger(payloads->base, base);
}
