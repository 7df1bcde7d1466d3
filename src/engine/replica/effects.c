/*
 * effects.c - passes events to the core and carries out its effects, in the order that the top of
 * include/consens/paxos.h prescribes.
 */
#include "base/check.h"
#include "base/level.h"
#include "engine/replica/internal.h"

/* The digest of the log's entry at a slot, whose payload must never be evicted. */
static const struct paxos_digest *digest_in_log(const struct replica *replica,
                                                cs_slot slot)
{
    bool is_in_memory = slot > replica->view.base && slot <= replica->view.length;
    return is_in_memory ? &paxos_entry_at(replica->core, slot)->digest : nullptr;
}

static void keep_payloads(struct replica *replica,
                          const struct paxos_event *event,
                          const struct event_payloads *given)
{
    const struct paxos_effects *effects = &replica->effects;
    if (event->type == PAXOS_EVENT_PROPOSE && effects->proposed_slot != 0) {
        const struct paxos_entry *entry =
            paxos_entry_at(replica->core, effects->proposed_slot);
        struct shared *payload = shared_retain(given->owner);
        payloads_put(&replica->payloads, entry, &payload, &entry->digest);
        return;
    }
    for (uint32_t i = 0; i < effects->taken_count; i++) {
        CHECK(event->message != nullptr);
        uint32_t at = effects->taken_first + i;
        const struct paxos_entry *entry = &event->message->entries[at];
        const struct paxos_digest *in_log = digest_in_log(replica, entry->slot);
        struct shared *payload = given->owner != nullptr ? shared_retain(given->owner)
                                                         : shared_copy(given->views[at]);
        payloads_put(&replica->payloads, entry, &payload, in_log);
    }
}

/* The record replaces the old entries from its first slot on. */
static void note_replaced(struct replica *replica, cs_slot length_before)
{
    const struct paxos_persist *record = &replica->effects.persist;
    bool has_entries =
        record->kind == PAXOS_PERSIST_SYNC || record->kind == PAXOS_PERSIST_FETCHED;
    if (has_entries && record->first_slot <= length_before) {
        replica->stats.entries_replaced += length_before - record->first_slot + 1;
        replica->stats.replaced_first = record->first_slot;
        replica->stats.replaced_last = length_before;
    }
}

static void persist(struct replica *replica)
{
    const struct paxos_persist *record = &replica->effects.persist;
    if (record->kind == PAXOS_PERSIST_FETCHED) {
        // A Promise that waits for the disk describes the log before this record. A lost
        // Promise does no harm, a wrong one does (I10).
        output_drop_held(replica);
    }
    if (record->kind != PAXOS_PERSIST_NONE) {
        CHECK(record->token == replica->view.last_token); // records go in order (D2)
        output_append(replica, record);
    }
}

static void send_all(struct replica *replica)
{
    const struct paxos_effects *effects = &replica->effects;
    for (uint32_t i = 0; i < effects->now_count; i++) {
        output_send(replica, &effects->messages_now[i]);
    }
    uint64_t token = effects->after_sync_token;
    bool is_durable = token <= replica->view.durable_token;
    for (uint32_t i = 0; i < effects->after_sync_count; i++) {
        const struct paxos_message *message = &effects->messages_after_sync[i];
        if (is_durable) {
            output_send(replica, message);
        } else {
            output_hold(replica, message, token);
        }
    }
}

/* Resets all that was known about the directories that have left these member indexes. */
static void forget_members(struct replica *replica, uint32_t members)
{
    for (uint32_t member = 0; members >> member != 0; member++) {
        if (mask_has(members, member)) {
            replica->saving.fetching_until_ms[member] = 0;
            replica->stats.peers[member] = (struct peer_stats){};
            replica->closed_ms[member] = 0;
            reports_forget(replica, member);
            receiver_forget(replica, member);
        }
    }
}

static void trace_and_halt(struct replica *replica)
{
    const struct paxos_effects *effects = &replica->effects;
    for (uint32_t i = 0; i < effects->trace_count; i++) {
        members_trace(replica, &effects->traces[i]);
    }
    if (effects->halt != PAXOS_HALT_NONE) {
        set_halt(replica, effects->halt, effects->halt_peer);
    }
}

void effects_step(struct replica *replica,
                  const struct paxos_event *given,
                  const struct event_payloads *payloads)
{
    struct paxos_effects *effects = &replica->effects;
    if (replica->halt != PAXOS_HALT_NONE) {
        effects->proposed_slot = 0;
        return;
    }
    cs_slot decided_before = replica->view.decided;
    cs_slot length_before = replica->view.length;
    struct paxos_event completed = *given;
    completed.time_limit_ms = renewals_time_limit_ms(replica);
    const struct paxos_event *event = &completed;
    paxos_step(replica->core, event, effects);
    replica->view = paxos_view_of(replica->core);
    liveness_note_step(replica, decided_before, length_before);
    if (replica->callbacks.stepped != nullptr) {
        replica->callbacks.stepped(replica->callbacks.context, replica->core, event,
                                   effects, &replica->view);
    }
    inflight_note_step(&replica->inflight, &replica->view, event, decided_before);
    keep_payloads(replica, event, payloads);
    note_replaced(replica, length_before);
    persist(replica);
    forget_members(replica, members_note_step(replica, event));
    send_all(replica);
    apply_decided(replica);
    if (replica->halt != PAXOS_HALT_NONE) {
        effects->proposed_slot = 0;
        return; // nothing more is sent or reported
    }
    payloads_drop(&replica->payloads, replica->view.base);
    liveness_note_freshness(replica);
    peer_stats_note_leader(replica);
    const struct read_barriers barriers = {
        .asked_id = event->type == PAXOS_EVENT_READ ? effects->read_id : 0,
        .ready_id = effects->read_ready_id,
        .ready_slot = effects->read_ready_slot,
    };
    replica->observer.advanced(replica->observer.context, &barriers);
    if (effects->answer.id != 0 && replica->observer.change_judged != nullptr) {
        replica->observer.change_judged(replica->observer.context, &effects->answer);
    }
    if (effects->serve.wanted) {
        serve_fetch(replica, &effects->serve);
    }
    trace_and_halt(replica);
}

cs_slot
effects_propose(struct replica *replica, struct cs_buffer *batch, uint32_t members)
{
    struct shared *owner = shared_take_buffer(batch);
    const struct cs_view payload = shared_view(owner);
    CHECK(payload.bytes <= LIMIT_ENTRY_BYTES);
    const struct paxos_event event = {
        .type = PAXOS_EVENT_PROPOSE,
        .now_ms = replica->now_ms,
        .entry = {.type = PAXOS_ENTRY_BATCH,
                  .payload_bytes = (uint32_t)payload.bytes,
                  .digest = wire_digest_payload(payload)},
        .waiting_members = members,
    };
    effects_step(replica, &event, &(struct event_payloads){&payload, owner});
    shared_release(&owner);
    return replica->effects.proposed_slot;
}

cs_slot effects_propose_level(struct replica *replica, uint32_t level)
{
    struct cs_buffer payload = {};
    level_pack(&payload, level);
    return effects_propose(replica, &payload, 0);
}
