#include "engine/paxos/core.h"

static int compare_u32(uint32_t left, uint32_t right)
{
    return left < right ? -1 : left > right;
}

int paxos_ballot_compare(struct paxos_ballot left, struct paxos_ballot right)
{
    int order = compare_u32(left.epoch, right.epoch);
    order = order != 0 ? order : compare_u32(left.round, right.round);
    return order != 0 ? order : compare_u32(left.node, right.node);
}

bool ballot_is_none(struct paxos_ballot ballot)
{
    return ballot.epoch == 0 && ballot.round == 0 && ballot.node == 0;
}

bool ballot_less(struct paxos_ballot left, struct paxos_ballot right)
{
    return paxos_ballot_compare(left, right) < 0;
}

bool ballot_equal(struct paxos_ballot left, struct paxos_ballot right)
{
    return left.round == right.round && left.node == right.node &&
           left.epoch == right.epoch;
}

uint32_t mask_count(uint32_t mask)
{
    uint32_t count = 0;
    for (; mask != 0; mask &= mask - 1) {
        count++;
    }
    return count;
}

uint32_t paxos_quorum_promise(uint32_t member_count)
{
    return member_count / 2 + 1;
}

uint32_t paxos_quorum_accept(uint32_t member_count)
{
    // Both are majorities, though q1 + q2 > n would suffice (T4).
    return member_count / 2 + 1;
}

/* A member without a vote may remember the lost original, and would end an adoption later (G2). */
static bool has_seen_all(const struct paxos_core *core, uint32_t members)
{
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (mask_has(members, member) && member != core->settings.member_index &&
            !core->peers[member].status.is_seen) {
            return false;
        }
    }
    return true;
}

bool quorum_promises(const struct paxos_core *core, uint32_t voters, uint32_t mask)
{
    uint32_t count = mask_count(voters);
    // With --adopt any directory may have the newest log, so all must promise (M1).
    bool needs_all = core->settings.adopts && !core->has_synced;
    if (needs_all && !has_seen_all(core, paxos_config_members(&core->config) & ~voters)) {
        return false;
    }
    return mask_count(voters & mask) >= (needs_all ? count : paxos_quorum_promise(count));
}

bool quorum_accepts(uint32_t voters, uint32_t mask)
{
    return mask_count(voters & mask) >= paxos_quorum_accept(mask_count(voters));
}

cs_slot quorum_slot(cs_slot *slots, uint32_t count, uint32_t quorum)
{
    CHECK(quorum >= 1);
    CHECK(quorum <= count);
    // Insertion sort, descending: at most PAXOS_MEMBERS_MAX numbers.
    for (uint32_t i = 1; i < count; i++) {
        cs_slot moving = slots[i];
        uint32_t at = i;
        while (at > 0 && slots[at - 1] < moving) {
            slots[at] = slots[at - 1];
            at--;
        }
        slots[at] = moving;
    }
    return slots[quorum - 1];
}
