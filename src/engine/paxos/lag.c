#include "engine/paxos/core.h"

#include "base/extremes.h"

/*
 * Proofs that a slot covers every write that was acknowledged before some time. A node's lag counts
 * from there (R4). Heartbeat rounds give them at no cost, and so does every read round.
 */

void lag_note_proof(struct paxos_core *core, cs_slot slot, uint64_t began_ms)
{
    CHECK(began_ms <= core->now_ms);
    core->proof = (struct paxos_proof){.is_given = true, .slot = slot, .at_ms = began_ms};
}

/*
 * The leader's word proves nothing: it may be deposed, and its decided slot may lack what a holder
 * has acknowledged (A12). But each such write is on a quorum's disks, which any quorum meets (I9).
 */
void lag_note_replies(struct paxos_core *core)
{
    if (core->role != PAXOS_FOLLOWER || !reads_can_confirm(core, core->promised)) {
        return; // it may lack the slots of earlier ballots (I5), and know other voters
    }
    uint32_t counted = 1u << core->settings.member_index;
    cs_slot slot = core->log.length;
    for (uint32_t member = 0; member < core->index_count; member++) {
        const struct peer *peer = &core->peers[member];
        bool is_new = peer->has_replied && peer->reply.round == core->election.round;
        if (is_new && !peer->reply.recovering &&
            !ballot_less(core->promised, peer->reply.promised)) {
            counted |= 1u << member;
            slot = larger(slot, peer->reply.durable);
        }
    }
    if (quorum_accepts(paxos_config_voters(&core->config), counted)) {
        lag_note_proof(core, slot, core->election.round_began_ms);
    }
}

struct paxos_proof paxos_proof_of(const struct paxos_core *core)
{
    return core->proof;
}
