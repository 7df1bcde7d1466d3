#include "engine/paxos/core.h"

/*
 * The log's side of snapshots: reconciling log and snapshot at startup (S5, S6), offering a
 * snapshot to peers that need compacted slots, and handling such an offer.
 */

/* ---- startup ---- */

/* True if the log contradicts the snapshot's chain. Lost slots may hide that it does. */
static bool differs(const struct paxos_recovered *log,
                    const struct paxos_snapshot *snapshot)
{
    if (snapshot->slot == log->base) {
        return !digest_equal(log->base_chain, snapshot->chain);
    }
    if (snapshot->slot == log->length) { // known even if the slot is lost
        return !digest_equal(log->length_chain, snapshot->chain);
    }
    for (uint32_t i = 0; i < log->tail_count; i++) {
        const struct paxos_entry *entry = &log->tail[i];
        if (entry->slot == snapshot->slot) {
            return !digest_equal(entry->chain, snapshot->chain);
        }
        if (entry->slot == snapshot->slot + 1) { // the slot itself is lost
            return !digest_equal(entry->chain, paxos_chain_next(snapshot->chain, entry));
        }
    }
    // The node may have voted for later entries, so it keeps them and abstains (P5).
    return false;
}

enum paxos_log_fate paxos_fate_of_log(const struct paxos_recovered *log,
                                      const struct paxos_snapshot *snapshot)
{
    cs_slot slot = snapshot->slot;
    if (!differs(log, snapshot)) {
        return slot > log->length ? PAXOS_LOG_BEGINS_ANEW : PAXOS_LOG_STAYS;
    }
    bool is_decided = slot <= log->decided || slot <= log->decided_whole;
    return is_decided ? PAXOS_LOG_DIVERGED : PAXOS_LOG_BEGINS_ANEW;
}

/* ---- sending offers ---- */

void offer_send(struct paxos_core *core, const struct paxos_message *fetch)
{
    struct paxos_message *out = core_send_now(core, PAXOS_OFFER, fetch->from);
    out->ballot = fetch->ballot;
    out->offer.slot = core->log.cut;
    out->offer.chain = core->log.cut_chain;
}

/* ---- receiving offers ---- */

/* True if this node can neither fetch nor apply the entries before the slot. */
static bool is_needed(const struct paxos_core *core, cs_slot slot)
{
    return slot > core->log.decided || core->is_behind;
}

void offer_tell_pull(struct paxos_core *core)
{
    if (core->pull.slot != 0 && !is_needed(core, core->pull.slot)) {
        core->pull = (struct paxos_pull){}; // the slots arrived another way
    }
    core->effects->pull = core->pull;
}

/* The offered slot is decided. If this log has it with the same chain, no snapshot is needed. */
static void compare_own(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_offer *offer = &message->offer;
    struct slot_log *log = &core->log;
    if (offer->slot < log->base || offer->slot > log->length) {
        return;
    }
    bool is_same = digest_equal(log_chain_at(log, offer->slot), offer->chain);
    if (!is_same && offer->slot <= log->decided) {
        core_halt(core, PAXOS_HALT_DIVERGED, message->from);
    }
    if (is_same && offer->slot > log->decided && core->role == PAXOS_FOLLOWER) {
        log->decided = offer->slot;
        core_trace(core, PAXOS_TRACE_FETCHED, message->from, core->accepted, offer->slot);
        fetch_go_on(core, message->from);
    }
}

void offer_receive(struct paxos_core *core, const struct paxos_message *message)
{
    const struct paxos_offer *offer = &message->offer;
    bool is_candidate = core->role == PAXOS_PREPARING || core->role == PAXOS_LEADER;
    bool is_phase_1 = core->role == PAXOS_PREPARING &&
                      ballot_equal(message->ballot, core->proposer.ballot);
    if (offer->slot > SLOT_MAX || (is_candidate && !is_phase_1 && !core->is_behind)) {
        return;
    }
    if (is_phase_1) {
        // The best log begins too late for this node: another node must lead.
        proposer_step_down(core, core->proposer.ballot, PAXOS_TRACE_STEP_DOWN);
    }
    compare_own(core, message);
    if (core->pull.slot == 0 && is_needed(core, offer->slot)) {
        core->pull = (struct paxos_pull){.slot = offer->slot, .from = message->from};
        core_trace(core, PAXOS_TRACE_PULL, message->from, core->promised, offer->slot);
    }
}
