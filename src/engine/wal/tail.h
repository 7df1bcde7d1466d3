/*
 * tail.h - the newest entries of the log, without payloads. The scan collects them, and recovery
 * passes them to the core.
 *
 * The tail is a ring of fixed size: a new entry evicts the oldest. Entries are sorted by slot; lost
 * slots are absent.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_TAIL_H
#define CONSENS_ENGINE_WAL_TAIL_H

#include <consens/paxos.h>

struct tail {
    struct paxos_entry *entries; // the i-th at (start + i) % capacity
    uint32_t capacity;
    uint32_t start;
    uint32_t count;
    cs_slot base;                   // all entries are above it
    struct paxos_digest base_chain; // chain(base), if it is known
    bool is_base_unknown;           // the log was truncated below all entries of the ring
};

void tail_init(struct tail *tail, uint32_t capacity);
void tail_fini(struct tail *tail);

/* Removes the slots after `length`. */
void tail_truncate(struct tail *tail, cs_slot length);

/* Forgets the slots up to this one, whose chain is known. */
void tail_forget(struct tail *tail, cs_slot last, struct paxos_digest chain);

/* Appends an entry after all others. */
void tail_append(struct tail *tail, const struct paxos_entry *entry);

/* Adds the entry of a slot that was missing. */
void tail_fill(struct tail *tail, const struct paxos_entry *entry);

/* Finds chain(slot). Returns false if it is unknown. */
bool tail_chain_of(const struct tail *tail, cs_slot slot, struct paxos_digest *out_chain);

struct tail_limits {
    cs_slot begin;   // the state after this slot is known without the log
    cs_slot decided; // the core needs its entry if it is after `begin`
    uint32_t entries_max;
    uint32_t entries_wanted;    // earlier entries are added up to this number
    uint64_t decided_bytes_max; // and up to this many bytes of payload
};

/*
 * Chooses the slot after which the core's tail begins, and finds its chain. Returns false if an
 * entry that the core needs is missing, or if it needs too many.
 */
bool tail_choose_base(const struct tail *tail,
                      const struct tail_limits *limits,
                      cs_slot *out_base,
                      struct paxos_digest *out_chain);

/* A copy of the entries after slot `base`; free() it. NULL if there are none. */
struct paxos_entry *tail_copy(const struct tail *tail, cs_slot base, uint32_t *out_count);

#endif
