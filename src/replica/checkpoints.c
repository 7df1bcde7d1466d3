#include "replica/checkpoints.h"

#include "base/check.h"
#include "wal/fields.h"

void checkpoints_init(struct checkpoints *checkpoints,
                      uint32_t interval,
                      uint32_t seat,
                      uint32_t voters)
{
    CHECK(interval > 0);
    *checkpoints = (struct checkpoints){
        .interval = interval,
        .seat = seat,
        .voters = voters,
    };
}

void checkpoints_begin(struct checkpoints *checkpoints, cs_slot slot)
{
    checkpoints->applied = slot;
}

bool checkpoints_has(const struct checkpoints *checkpoints, cs_slot slot)
{
    return slot % checkpoints->interval == 0;
}

static uint32_t row_of(const struct checkpoints *checkpoints, cs_slot slot)
{
    return (uint32_t)(slot / checkpoints->interval % CHECKPOINTS_KEPT);
}

static bool has_reported(const struct checkpoint *row, uint32_t seat)
{
    return (row->reported_mask >> seat & 1u) != 0;
}

/* A peer must not evict the rows that this node needs next, whatever slots it reports. */
static bool is_near(const struct checkpoints *checkpoints, cs_slot slot)
{
    uint64_t reach = (uint64_t)checkpoints->interval * (CHECKPOINTS_KEPT / 2);
    return slot < checkpoints->applied + reach && slot + reach > checkpoints->applied;
}

/* Counts the other voters that have reported this state. A new member may have copied its state. */
static uint32_t count_others(const struct checkpoints *checkpoints,
                             const struct checkpoint *row,
                             struct cs_digest state)
{
    uint32_t count = 0;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        count += has_reported(row, seat) && seat != checkpoints->seat &&
                 (checkpoints->voters >> seat & 1u) != 0 &&
                 field_same_digest(row->states[seat], state);
    }
    return count;
}

static bool is_outvoted(const struct checkpoints *checkpoints,
                        const struct checkpoint *row)
{
    if (count_others(checkpoints, row, row->states[checkpoints->seat]) > 0) {
        return false;
    }
    uint32_t voter_count = (uint32_t)__builtin_popcount(checkpoints->voters);
    uint32_t needed = voter_count > 1 ? paxos_quorum_accept(voter_count) : 2;
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (has_reported(row, seat) &&
            count_others(checkpoints, row, row->states[seat]) >= needed) {
            return true;
        }
    }
    return false;
}

static void note_differing(struct checkpoints *checkpoints, const struct checkpoint *row)
{
    struct cs_digest own = row->states[checkpoints->seat];
    for (uint32_t seat = 0; seat < PAXOS_MEMBERS_MAX; seat++) {
        if (has_reported(row, seat)) {
            bool is_same = field_same_digest(row->states[seat], own);
            checkpoints->differing[seat] = is_same ? 0 : row->slot;
        }
    }
}

bool checkpoints_note(struct checkpoints *checkpoints,
                      uint32_t seat,
                      cs_slot slot,
                      struct cs_digest state)
{
    bool is_own = seat == checkpoints->seat;
    if (slot < checkpoints->differing[seat]) {
        checkpoints->differing[seat] = 0; // the seat has restarted from an earlier slot
    }
    if (slot == 0 || !checkpoints_has(checkpoints, slot) ||
        (!is_own && !is_near(checkpoints, slot))) {
        return false;
    }
    CHECK(!is_own || slot > checkpoints->applied); // each slot is applied once (I8)
    struct checkpoint *row = &checkpoints->table[row_of(checkpoints, slot)];
    if (row->slot != slot) {
        *row = (struct checkpoint){.slot = slot};
    }
    row->states[seat] = state;
    row->reported_mask |= 1u << seat;
    checkpoints->applied = is_own ? slot : checkpoints->applied;
    if (!has_reported(row, checkpoints->seat)) {
        return false; // this node has not reached the checkpoint yet
    }
    note_differing(checkpoints, row);
    return is_outvoted(checkpoints, row);
}

void checkpoints_forget(struct checkpoints *checkpoints, uint32_t seat)
{
    checkpoints->differing[seat] = 0;
    for (uint32_t i = 0; i < CHECKPOINTS_KEPT; i++) {
        checkpoints->table[i].reported_mask &= ~(1u << seat);
    }
}

cs_slot checkpoints_last(const struct checkpoints *checkpoints,
                         struct cs_digest *out_state)
{
    cs_slot slot = checkpoints->applied;
    const struct checkpoint *row = &checkpoints->table[row_of(checkpoints, slot)];
    bool exists = row->slot == slot && has_reported(row, checkpoints->seat);
    *out_state = exists ? row->states[checkpoints->seat] : (struct cs_digest){0};
    return exists ? slot : 0;
}
