/*
 * ledger.h - runs the chosen log through the model (model.h), and keeps every state and the result
 * of every write.
 *
 * Thread: any one at a time.
 */
#ifndef CONSENS_TESTS_SIM_LEDGER_H
#define CONSENS_TESTS_SIM_LEDGER_H

#include "sim/model.h"

#include <consens/paxos.h>

struct world;

struct ledger_write {
    uint64_t name; // ledger_name()
    cs_slot slot;
    size_t state; // the one after it
    size_t text_at;
    size_t text_bytes;
};

struct ledger {
    struct cs_buffer entries;  // all that were ever appended to a log
    struct cs_buffer newest;   // by slot: the number of its newest entry
    struct cs_buffer payloads; // of the entries
    struct cs_buffer states;   // struct model
    struct cs_buffer writes;   // struct ledger_write
    struct cs_buffer texts;    // the writes' results
    cs_slot applied;
    uint32_t level; // of the cluster, after that slot
};

void ledger_reset(struct ledger *ledger);
void ledger_fini(struct ledger *ledger);
/* A node hands a record to its log. */
void ledger_note_record(struct ledger *ledger, struct cs_view bytes);
/* The entry that some node has logged with this slot and chain. Valid until the next record. */
const struct paxos_entry *ledger_entry(struct ledger *ledger,
                                       cs_slot slot,
                                       struct paxos_digest chain,
                                       struct cs_view *out_payload);
/* Applies the slots that were chosen since the last call. Earlier pointers become invalid. */
void ledger_advance(struct world *world);

/* Equal commands have equal names. */
uint64_t ledger_name(const struct command *command);
/* These return NULL after the last one. */
const struct ledger_write *ledger_write(const struct ledger *ledger, size_t index);
const struct model *ledger_state(const struct ledger *ledger, size_t index);
/* The index of the first state that has reached the revision. */
size_t ledger_find(const struct ledger *ledger, uint64_t revision);
/* The highest compaction mark that a node at this revision can have. */
uint64_t ledger_mark(const struct ledger *ledger, uint64_t revision);

#endif
