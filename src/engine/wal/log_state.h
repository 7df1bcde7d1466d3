/*
 * log_state.h - the state that results from the records of the log. Commits and recovery both
 * compute it with log_state_apply().
 *
 * Invariants: accepted <= promised, and neither ever decreases (I4); decided <= length.
 *
 * Thread: the log's owner.
 */
#ifndef CONSENS_ENGINE_WAL_LOG_STATE_H
#define CONSENS_ENGINE_WAL_LOG_STATE_H

#include "engine/wal/record.h"

struct log_state {
    struct paxos_ballot promised;
    struct paxos_ballot accepted;
    cs_slot decided;
    cs_slot length;
    struct paxos_digest chain;         // chain(length)
    uint64_t token;                    // of the last record that has one
    uint64_t truncation_count;         // how many records replaced a suffix of the log
    uint64_t state_token;              // of the last record with config and watermarks
    struct paxos_ballot config_ballot; // `accepted` in the last PROMISE, SYNC or CONFIG
    struct paxos_config config;
    struct paxos_watermark watermarks[PAXOS_MEMBERS_MAX];
};

/* Returns false, and leaves the state unchanged, if the record cannot follow it. */
bool log_state_apply(struct log_state *state, const struct record *record);

#endif
