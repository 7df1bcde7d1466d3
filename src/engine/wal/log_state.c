#include "engine/wal/log_state.h"

#include "base/extremes.h"
#include "engine/wal/fields.h"

/* Ballots never decrease, and accepted never exceeds promised (I4). */
static bool ballots_follow(const struct log_state *state,
                           const struct paxos_persist *persist)
{
    return paxos_ballot_compare(state->promised, persist->promised) <= 0 &&
           paxos_ballot_compare(state->accepted, persist->accepted) <= 0 &&
           paxos_ballot_compare(persist->accepted, persist->promised) <= 0;
}

/* The record's slots follow the log's end or replace a suffix, without a gap. */
static bool slots_follow(const struct log_state *state,
                         const struct paxos_persist *persist)
{
    if (!record_writes_slots(persist->kind)) {
        return persist->length == state->length;
    }
    if (persist->first_slot == 0 || persist->first_slot > state->length + 1) {
        return false;
    }
    if (persist->kind == PAXOS_PERSIST_APPEND &&
        persist->first_slot != state->length + 1) {
        return false;
    }
    return persist->length == persist->first_slot - 1 + persist->entry_count;
}

/*
 * Checks that each entry's chain continues the previous one. `*chain`, if known, is the chain
 * before the first entry on input, and that of the last entry on output.
 */
static bool
entries_follow(const struct record *record, struct paxos_digest *chain, bool *is_known)
{
    struct record_cursor cursor = record_entries(record);
    struct paxos_entry entry = {};
    struct cs_view payload = {};
    while (record_take_entry(&cursor, &entry, &payload)) {
        if (*is_known && !digest_equal(paxos_chain_next(*chain, &entry), entry.chain)) {
            return false;
        }
        *chain = entry.chain;
        *is_known = true;
    }
    return true;
}

/* The entries continue the log, and their last chain is the record's. */
static bool chains_follow(const struct log_state *state, const struct record *record)
{
    const struct paxos_persist *persist = &record->persist;
    // The state has only the last chain, not the one before a replaced suffix.
    bool is_known = persist->entry_count == 0 ? persist->length == state->length
                                              : persist->first_slot == state->length + 1;
    struct paxos_digest chain = state->chain;
    return entries_follow(record, &chain, &is_known) &&
           (!is_known || digest_equal(chain, persist->chain));
}

/* Copies config and watermarks, if the record has them. False if they are invalid. */
static bool take_state(struct log_state *state, const struct record *record)
{
    struct log_state unpacked = *state;
    if (record->state.bytes > 0 &&
        !record_unpack_state(record->state, &unpacked.config, unpacked.watermarks)) {
        return false;
    }
    if (record->state.bytes > 0) {
        uint64_t token = record->persist.token;
        unpacked.state_token = token != 0 ? token : state->token;
    }
    *state = unpacked;
    return true;
}

/* REPAIR and NOTE leave ballots, length and chain unchanged. */
static bool apply_repair_or_note(struct log_state *state, const struct record *record)
{
    const struct paxos_persist *persist = &record->persist;
    struct paxos_digest chain = {};
    bool knows_chain = false;
    bool has_token = persist->token != 0;
    cs_slot first = persist->first_slot;
    bool fits =
        persist->entry_count == 0 || (first > 0 && first <= state->length &&
                                      persist->entry_count <= state->length - first + 1);
    if ((has_token && persist->token <= state->token) || !fits ||
        persist->decided > state->length ||
        !entries_follow(record, &chain, &knows_chain) || !take_state(state, record)) {
        return false;
    }
    state->token = has_token ? persist->token : state->token;
    state->decided = larger(persist->decided, state->decided);
    return true;
}

bool log_state_apply(struct log_state *state, const struct record *record)
{
    const struct paxos_persist *persist = &record->persist;
    if (!record_changes_log(persist->kind)) {
        return apply_repair_or_note(state, record);
    }
    if (persist->token <= state->token || !ballots_follow(state, persist) ||
        !slots_follow(state, persist) || !chains_follow(state, record)) {
        return false;
    }
    cs_slot decided = larger(persist->decided, state->decided);
    if (decided > persist->length) {
        return false;
    }
    if (!take_state(state, record)) {
        return false;
    }
    bool truncates =
        record_writes_slots(persist->kind) && persist->first_slot <= state->length;
    state->truncation_count += truncates ? 1 : 0;
    state->promised = persist->promised;
    state->accepted = persist->accepted;
    state->config_ballot =
        record->state.bytes > 0 ? persist->accepted : state->config_ballot;
    state->decided = decided;
    state->length = persist->length;
    state->chain = persist->chain;
    state->token = persist->token;
    return true;
}
