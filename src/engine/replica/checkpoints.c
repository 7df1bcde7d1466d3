#include "engine/replica/checkpoints.h"

#include "base/check.h"
#include "engine/wal/fields.h"

void checkpoints_init(struct checkpoints *checkpoints,
                      uint32_t interval,
                      uint32_t member,
                      uint32_t voters)
{
    CHECK(interval > 0);
    *checkpoints = (struct checkpoints){
        .interval = interval,
        .member_index = member,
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

static bool has_reported(const struct checkpoint *row, uint32_t member)
{
    return (row->reported_mask >> member & 1u) != 0;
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
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        count += has_reported(row, member) && member != checkpoints->member_index &&
                 (checkpoints->voters >> member & 1u) != 0 &&
                 field_same_digest(row->states[member], state);
    }
    return count;
}

static bool is_outvoted(const struct checkpoints *checkpoints,
                        const struct checkpoint *row)
{
    if (count_others(checkpoints, row, row->states[checkpoints->member_index]) > 0) {
        return false;
    }
    uint32_t voter_count = (uint32_t)__builtin_popcount(checkpoints->voters);
    uint32_t needed = voter_count > 1 ? paxos_quorum_accept(voter_count) : 2;
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (has_reported(row, member) &&
            count_others(checkpoints, row, row->states[member]) >= needed) {
            return true;
        }
    }
    return false;
}

static void note_differing(struct checkpoints *checkpoints, const struct checkpoint *row)
{
    struct cs_digest own = row->states[checkpoints->member_index];
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (has_reported(row, member)) {
            bool is_same = field_same_digest(row->states[member], own);
            checkpoints->differing[member] = is_same ? 0 : row->slot;
        }
    }
}

bool checkpoints_note(struct checkpoints *checkpoints,
                      uint32_t member,
                      cs_slot slot,
                      struct cs_digest state)
{
    bool is_own = member == checkpoints->member_index;
    if (slot < checkpoints->differing[member]) {
        // the member has restarted from an earlier slot
        checkpoints->differing[member] = 0;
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
    row->states[member] = state;
    row->reported_mask |= 1u << member;
    checkpoints->applied = is_own ? slot : checkpoints->applied;
    if (!has_reported(row, checkpoints->member_index)) {
        return false; // this node has not reached the checkpoint yet
    }
    note_differing(checkpoints, row);
    return is_outvoted(checkpoints, row);
}

void checkpoints_forget(struct checkpoints *checkpoints, uint32_t member)
{
    checkpoints->differing[member] = 0;
    for (uint32_t i = 0; i < CHECKPOINTS_KEPT; i++) {
        checkpoints->table[i].reported_mask &= ~(1u << member);
    }
}

cs_slot checkpoints_last(const struct checkpoints *checkpoints,
                         struct cs_digest *out_state)
{
    cs_slot slot = checkpoints->applied;
    const struct checkpoint *row = &checkpoints->table[row_of(checkpoints, slot)];
    bool exists = row->slot == slot && has_reported(row, checkpoints->member_index);
    *out_state = exists ? row->states[checkpoints->member_index] : (struct cs_digest){};
    return exists ? slot : 0;
}
