#include "engine/paxos/core.h"

/*
 * An adopted directory votes although it may lack decided entries (M8). It says so in its promises
 * until a leader has decided a new entry. A leader that depends on such votes has the caller begin
 * with a revision jump.
 */

/* True if the voters that were not adopted are a quorum, so this log lacks no decided entry. */
static bool has_intact_quorum(const struct paxos_core *core)
{
    uint32_t promised = 1u << core->settings.member_index;
    for (uint32_t member = 0; member < core->index_count; member++) {
        // The promise of a process that has ended says nothing about its directory now.
        const struct peer *peer = &core->peers[member];
        bool is_current = peer->has_promised && peer->promise.abstains == 0 &&
                          peer->promise_boot >= peer->seen.boot &&
                          mask_has(election_heard(core), member);
        promised |= (uint32_t)is_current << member;
    }
    uint32_t voters = known_members_voters(core);
    return mask_count(voters & promised & ~core->proposer.adopted) >=
           paxos_quorum_promise(mask_count(voters));
}

bool adoption_needs_jump(const struct paxos_core *core)
{
    return core->role == PAXOS_LEADER && core->proposer.adopted != 0 &&
           core->log.length == core->proposer.sync_length && !has_intact_quorum(core);
}

bool adoption_admit_promise(struct paxos_core *core, const struct paxos_message *message)
{
    core->peers[message->from].promise_boot = message->boot;
    if (message->promise.is_adopted == 0) {
        return true;
    }
    core->proposer.adopted |= 1u << message->from;
    if (core->role == PAXOS_LEADER && core->log.length > core->proposer.sync_length &&
        !has_intact_quorum(core)) {
        // This leader may have been cut off while the lost directories went on without it.
        proposer_step_down(core, core->proposer.ballot, PAXOS_TRACE_STEP_DOWN);
        return false;
    }
    return true;
}

void adoption_note_proposal(struct paxos_core *core)
{
    if (adoption_needs_jump(core)) {
        core->proposer.adopted = 0; // this entry is the jump, and one is enough
    }
}

void adoption_maybe_end(struct paxos_core *core)
{
    if (core->config.is_adopted == 0 ||
        core->effects->persist.kind != PAXOS_PERSIST_NONE) {
        return;
    }
    bool has_new_entry = core->role == PAXOS_LEADER
                             ? core->log.decided > core->proposer.sync_length
                             : core->stream.decided > core->stream.sync_length;
    if (has_new_entry) {
        core->config.is_adopted = 0;
        core_persist(core, PAXOS_PERSIST_CONFIG, 0, 0);
    }
}
