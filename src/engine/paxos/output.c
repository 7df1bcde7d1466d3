#include "engine/paxos/core.h"

#include <string.h>

/*
 * The effects of a step: messages with their headers, one record, traces, a halt. The arrays have a
 * fixed size. A message that does not fit is dropped; the protocol tolerates loss anyway.
 */

void paxos_stamp(const struct paxos_core *core,
                 uint32_t type,
                 uint32_t to,
                 struct paxos_message *out_message)
{
    memset(out_message, 0, sizeof *out_message);
    out_message->type = type;
    out_message->from = core->settings.member_index;
    out_message->to = to;
    out_message->epoch = core->config.epoch;
    out_message->cluster_id = core->config.cluster_id;
    out_message->from_incarnation = core->settings.incarnation;
    out_message->to_incarnation = known_members_at(core, to)->incarnation[to];
    out_message->boot = core->settings.boot;
}

static struct paxos_message *send_into(struct paxos_core *core,
                                       struct paxos_message *messages,
                                       uint32_t *count,
                                       uint32_t to)
{
    CHECK(to < core->index_count);
    CHECK(to != core->settings.member_index);
    if (*count == PAXOS_MESSAGES_MAX) {
        return &core->scratch;
    }
    return &messages[(*count)++];
}

struct paxos_message *core_send_now(struct paxos_core *core, uint32_t type, uint32_t to)
{
    struct paxos_effects *effects = core->effects;
    struct paxos_message *message =
        send_into(core, effects->messages_now, &effects->now_count, to);
    paxos_stamp(core, type, to, message);
    return message;
}

struct paxos_message *
core_send_after_sync(struct paxos_core *core, uint32_t type, uint32_t to)
{
    struct paxos_effects *effects = core->effects;
    struct paxos_message *message =
        send_into(core, effects->messages_after_sync, &effects->after_sync_count, to);
    paxos_stamp(core, type, to, message);
    return message;
}

struct paxos_message *core_reply_config(struct paxos_core *core, uint32_t to)
{
    struct paxos_effects *effects = core->effects;
    struct paxos_message *message = effects->now_count < PAXOS_MESSAGES_MAX
                                        ? &effects->messages_now[effects->now_count++]
                                        : &core->scratch;
    paxos_stamp(core, PAXOS_CONFIG, to, message);
    message->config_message.is_reply = 1;
    return message;
}

static void add_unsynced(struct paxos_core *core)
{
    if (core->unsynced_count == UNSYNCED_MAX) {
        core->unsynced_count--; // the last record counts as durable with this one
    }
    uint32_t at = (core->unsynced_first + core->unsynced_count) % UNSYNCED_MAX;
    core->unsynced_count++;
    core->unsynced[at] = (struct unsynced){.token = core->last_token,
                                           .length = core->log.length,
                                           .promised = core->promised,
                                           .accepted = core->accepted};
}

/* Slots after `length` are being replaced: older records no longer make them durable. */
static void clamp_unsynced(struct paxos_core *core, cs_slot length)
{
    for (uint32_t i = 0; i < core->unsynced_count; i++) {
        struct unsynced *record =
            &core->unsynced[(core->unsynced_first + i) % UNSYNCED_MAX];
        record->length = record->length < length ? record->length : length;
    }
}

void core_persist(struct paxos_core *core,
                  uint32_t kind,
                  cs_slot first_slot,
                  uint32_t entry_count)
{
    struct paxos_persist *persist = &core->effects->persist;
    CHECK(persist->kind == PAXOS_PERSIST_NONE);
    // Peers would mistake new blocks for those that a rolled-back disk has lost, so nothing but a
    // Config is written before the startup check has passed (G2).
    CHECK(core->role >= PAXOS_FOLLOWER || kind == PAXOS_PERSIST_CONFIG);
    CHECK(first_slot + entry_count <= core->log.length + 1);
    core->last_token++;
    persist->kind = kind;
    persist->token = core->last_token;
    persist->first_slot = first_slot;
    persist->entry_count = entry_count;
    persist->promised = core->promised;
    persist->accepted = core->accepted;
    persist->decided = core->log.decided;
    // With lost slots the record describes the original log, which repair must restore (P5).
    const struct repair *repair = &core->repair;
    persist->length = repair->is_active ? repair->length : core->log.length;
    persist->chain = repair->is_active ? repair->length_chain
                                       : log_chain_at(&core->log, core->log.length);
    if (kind == PAXOS_PERSIST_SYNC || kind == PAXOS_PERSIST_FETCHED) {
        clamp_unsynced(core, first_slot - 1);
    }
    add_unsynced(core);
}

void core_trace(struct paxos_core *core,
                uint32_t kind,
                uint32_t peer,
                struct paxos_ballot ballot,
                cs_slot slot)
{
    struct paxos_effects *effects = core->effects;
    if (effects->trace_count < PAXOS_TRACES_MAX) {
        effects->traces[effects->trace_count++] = (struct paxos_trace){.kind = kind,
                                                                       .peer = peer,
                                                                       .ballot = ballot,
                                                                       .slot = slot};
    }
}

void core_halt(struct paxos_core *core, uint32_t reason, uint32_t peer)
{
    if (core->halt == PAXOS_HALT_NONE) {
        core->halt = reason;
        core->halt_peer = peer;
    }
}

void core_take(struct paxos_core *core, uint32_t first, uint32_t count)
{
    CHECK(core->effects->taken_count == 0); // the effects hold one range
    core->effects->taken_first = first;
    core->effects->taken_count = count;
}
