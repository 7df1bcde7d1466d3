/*
 * payloads.h - the payloads of the core's entries, by slot and digest.
 *
 * The core knows only the identities of entries. A payload is kept from the step that accepted its
 * entry until the core's base passes the slot. A slot can have several: one in the log, and others
 * in the log that a new leader is sending. Beyond PAYLOADS_PER_SLOT the oldest is evicted, but
 * never the one in the log.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_REPLICA_PAYLOADS_H
#define CONSENS_ENGINE_REPLICA_PAYLOADS_H

#include "base/shared.h"

#include <consens/paxos.h>

enum { PAYLOADS_PER_SLOT = 4 };

struct stored_payload;

struct payloads {
    struct stored_payload **chains; // chains[slot & mask], the newest first
    uint64_t mask;
    cs_slot base;   // no payload of a slot up to here is kept
    uint64_t bytes; // of all payloads kept
    uint64_t count;
};

/* `capacity`: the core's ring_entries, a power of two. */
void payloads_init(struct payloads *payloads, uint64_t capacity, cs_slot base);
void payloads_fini(struct payloads *payloads);

/* Takes `payload`. `in_log`: the digest that the log has at this slot, or NULL. */
void payloads_put(struct payloads *payloads,
                  const struct paxos_entry *entry,
                  struct shared **payload,
                  const struct paxos_digest *in_log);

/* The payload must exist. It is borrowed: retain it to use it after it is dropped. */
struct shared *payloads_get(const struct payloads *payloads,
                            const struct paxos_entry *entry);
bool payloads_has(const struct payloads *payloads, const struct paxos_entry *entry);

/* Drops the payloads of all slots up to `base`. */
void payloads_drop(struct payloads *payloads, cs_slot base);

#endif
