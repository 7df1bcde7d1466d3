/*
 * faults.h - the list of slot ranges that the disk has lost (P4, P5).
 *
 * Ranges are sorted by slot. Adjacent ranges are merged.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_FAULTS_H
#define CONSENS_ENGINE_WAL_FAULTS_H

#include "engine/wal/wal.h"

struct faults {
    struct wal_fault *items;
    size_t count;
    size_t capacity;
};

/* Adds a range that overlaps no other. */
void faults_add(struct faults *faults, const struct wal_fault *fault);

/* Forgets the slots from `first` on: they were replaced or removed. */
void faults_truncate(struct faults *faults, cs_slot first);

/* Forgets the slots up to `last`, which a snapshot covers. `chain` is chain(last). */
void faults_forget(struct faults *faults, cs_slot last, struct paxos_digest chain);

/* Slots first .. last were rewritten and are no longer lost. */
void faults_fill(struct faults *faults,
                 cs_slot first,
                 cs_slot last,
                 struct paxos_digest last_chain);

/* The range that holds the slot, or NULL. Valid until the next change. */
const struct wal_fault *faults_find(const struct faults *faults, cs_slot slot);

void faults_fini(struct faults *faults);

#endif
