#include "engine/paxos/core.h"

#include "base/level.h"

#include <string.h>

enum { ALIGN_BYTES = 16 };

static size_t aligned(size_t bytes)
{
    return (bytes + ALIGN_BYTES - 1) / ALIGN_BYTES * ALIGN_BYTES;
}

size_t paxos_core_bytes(const struct paxos_settings *settings)
{
    return aligned(sizeof(struct paxos_core)) +
           aligned(settings->ring_entries * sizeof(struct slot_record)) +
           2 * aligned(settings->ring_entries * sizeof(struct paxos_entry));
}

static void check_settings(const struct paxos_settings *settings)
{
    CHECK(settings->member_count >= 1);
    CHECK(settings->member_count <= PAXOS_MEMBERS_MAX);
    CHECK(settings->member_index < settings->member_count);
    CHECK(settings->ring_entries >= 4 * settings->window_entries);
    CHECK((settings->ring_entries & (settings->ring_entries - 1)) == 0);
    CHECK(settings->window_entries >= 1);
    CHECK(settings->message_entries >= 1);
    CHECK(settings->heartbeat_ms >= 1);
    CHECK(settings->nonce != 0);
}

static void recover_state(struct paxos_core *core,
                          const struct paxos_recovered *recovered)
{
    core->config = recovered->config;
    uint32_t count = core->config.member_count;
    core->index_count =
        count > core->settings.member_count ? count : core->settings.member_count;
    memcpy(core->lives, recovered->lives, sizeof core->lives);
    core->promised = core->promised_durable = recovered->promised;
    core->accepted = core->accepted_durable = recovered->accepted;
    core->last_promised = recovered->promised;
    core->last_accepted = recovered->accepted;
    core->last_decided = recovered->decided;
    core->last_token = core->durable_token = recovered->token;
    core->promise_token = core->accepted_token = recovered->token;
    core->disk.block = recovered->block;
    for (uint32_t member = 0; member < core->index_count; member++) {
        // No peer counts as silent before this node has listened (Z6).
        core->peers[member].heard_ms = core->peers[member].replied_ms = core->now_ms;
        // With --adopt the directories may date from different times, so their watermarks of each
        // other are not evidence (G2).
        if (!core->settings.adopts) {
            core->peers[member].seen = recovered->watermarks[member];
            core->watermarks[member] = recovered->watermarks[member];
        }
    }
}

static void start_role(struct paxos_core *core)
{
    core->config_is_durable = !id_is_none(core->config.cluster_id);
    core->is_start_durable = core->config.started != 0;
    core->role = PAXOS_FORMING;
    if (core->is_start_durable) {
        core->role = startup_check_is_needed(core) ? PAXOS_RECOVERING : PAXOS_FOLLOWER;
        core->election.fast_rounds = FAST_ROUNDS;
    }
    core->election.round = PAXOS_ROUND_OF_LEVEL(LEVEL_OWN);
    // With a ballot of round 0 (E0) the node cannot resume an old leadership (E7).
    core->election.my_ballot.epoch = core->config.epoch;
    core->election.my_ballot.node = core->settings.member_index + 1;
    core->election.leader = core->election.my_ballot;
    core->election.leader.node = 0;
}

struct paxos_core *paxos_init(void *memory,
                              const struct paxos_settings *settings,
                              const struct paxos_recovered *recovered)
{
    check_settings(settings);
    CHECK(id_is_none(recovered->config.cluster_id) ||
          paxos_config_fits(settings, &recovered->config));
    uint8_t *bytes = memory;
    struct paxos_core *core = memory;
    memset(core, 0, sizeof *core);
    core->settings = *settings;
    core->now_ms = settings->now_ms;
    core->random = settings->seed | 1;
    // A rolled-back disk may start with the same boot number again. A reply to the earlier process
    // must not match a read request of this one (R3).
    core->reads.counter_base = settings->nonce >> 2;
    bytes += aligned(sizeof *core);
    void *ring = bytes;
    bytes += aligned(settings->ring_entries * sizeof(struct slot_record));
    void *staged = bytes;
    core->staging.entries = staged;
    bytes += aligned(settings->ring_entries * sizeof(struct paxos_entry));
    void *rest = bytes;
    core->repair.rest = rest;
    log_init(&core->log, ring, settings->ring_entries, recovered);
    recover_state(core, recovered);
    repair_init(core, recovered);
    core->proposer.handover_target = NO_MEMBER;
    start_role(core);
    core->next_resend_ms = settings->now_ms;
    core->next_hello_ms = settings->now_ms;
    // All members count as heard until this node has listened for a while.
    core->election.heard_last = core->election.heard_before = (1u << HEARD_VOTERS) - 1u;
    core->election.round_end_ms = settings->now_ms;
    return core;
}

/* ---- shared helpers ---- */

uint32_t core_own_node(const struct paxos_core *core)
{
    return core->config.node[core->settings.member_index];
}

uint32_t core_member_of(const struct paxos_core *core, struct paxos_ballot ballot)
{
    if (ballot.round == 0 || ballot.node == 0) {
        return NO_MEMBER;
    }
    for (uint32_t member = 0; member < core->index_count; member++) {
        if (known_members_at(core, member)->node[member] == ballot.node) {
            return member;
        }
    }
    return NO_MEMBER;
}

uint32_t core_draw(struct paxos_core *core, uint32_t below)
{
    // xorshift64*: good enough for jitter.
    core->random ^= core->random >> 12;
    core->random ^= core->random << 25;
    core->random ^= core->random >> 27;
    return below == 0 ? 0
                      : (uint32_t)((core->random * 2685821657736338717u) >> 33) % below;
}

/* ---- events ---- */

static void receive_persisted(struct paxos_core *core, const struct paxos_event *event)
{
    if (event->token > core->durable_token && event->token <= core->last_token) {
        core->durable_token = event->token;
    }
    core->disk.block = event->block > core->disk.block ? event->block : core->disk.block;
    sync_times_note_finished(core, event->sync_us);
    while (core->unsynced_count > 0 &&
           core->unsynced[core->unsynced_first].token <= core->durable_token) {
        const struct unsynced *record = &core->unsynced[core->unsynced_first];
        core->log.durable =
            record->length > core->log.durable ? record->length : core->log.durable;
        core->promised_durable = record->promised;
        core->accepted_durable = record->accepted;
        core->unsynced_first = (core->unsynced_first + 1) % UNSYNCED_MAX;
        core->unsynced_count--;
    }
    // Each change in memory has been submitted, so the disk has it all after the last record (D2).
    CHECK((core->unsynced_count == 0) == (core->durable_token == core->last_token));
    if (core->unsynced_count == 0) {
        CHECK(core->log.durable == core->log.length);
        CHECK(ballot_equal(core->promised_durable, core->promised));
        CHECK(ballot_equal(core->accepted_durable, core->accepted));
    }
    forming_persisted(core);
    proposer_persisted(core);
    acceptor_persisted(core);
    fetch_persisted(core);
    repair_persisted(core);
}

static void receive_log_message(struct paxos_core *core,
                                const struct paxos_message *message)
{
    if (message->type == PAXOS_ENTRIES && !ballot_is_none(message->ballot)) {
        proposer_receive_entries(core, message);
        sync_receive_entries(core, message);
        return;
    }
    // Nothing may be written before the startup check passes. If the disk was rolled back, peers
    // would mistake the new blocks for the lost ones (G2).
    if (message->type == PAXOS_ENTRIES && core->role < PAXOS_FOLLOWER) {
        return;
    }
    if (message->type == PAXOS_ENTRIES) {
        core->effects->has_entries = true;
    }
    if (message->type == PAXOS_ENTRIES && core->repair.is_active) {
        repair_receive_entries(core, message);
    } else if (message->type == PAXOS_ENTRIES) {
        fetch_receive_entries(core, message);
    } else {
        fetch_receive(core, message);
    }
}

/* These messages are handled even before the node votes (G2). */
static bool receive_without_vote(struct paxos_core *core,
                                 const struct paxos_message *message)
{
    switch ((int)message->type) {
    case PAXOS_HEARTBEAT:
        election_receive_heartbeat(core, message);
        return true;
    case PAXOS_HEARTBEAT_REPLY:
        election_receive_reply(core, message);
        return true;
    case PAXOS_FETCH:
    case PAXOS_ENTRIES:
        receive_log_message(core, message);
        return true;
    default:
        return false;
    }
}

static void receive_voting(struct paxos_core *core, const struct paxos_message *message)
{
    switch ((enum paxos_message_type)message->type) {
    case PAXOS_PREPARE:
        acceptor_receive_prepare(core, message);
        break;
    case PAXOS_PROMISE:
        proposer_receive_promise(core, message);
        break;
    case PAXOS_NACK:
        proposer_receive_nack(core, message);
        break;
    case PAXOS_PREPARE_REQUEST:
        proposer_receive_prepare_request(core, message);
        break;
    case PAXOS_ACCEPT_SYNC:
        sync_receive(core, message);
        break;
    case PAXOS_ACCEPT:
        acceptor_receive_accept(core, message);
        break;
    case PAXOS_ACCEPTED:
        votes_receive(core, message);
        leader_receive_accepted(core, message);
        break;
    case PAXOS_ROUND_ACK:
        reads_receive_round_ack(core, message);
        break;
    case PAXOS_READ:
        reads_receive(core, message);
        break;
    case PAXOS_READ_REPLY:
        reads_receive_reply(core, message);
        break;
    case PAXOS_HANDOVER:
        leader_receive_handover(core, message);
        break;
    case PAXOS_OFFER:
        offer_receive(core, message);
        break;
    case PAXOS_CHANGE:
    case PAXOS_CHANGE_REPLY:
        changes_receive(core, message);
        break;
    case PAXOS_HELLO: // handled earlier
    case PAXOS_HELLO_REPLY:
    case PAXOS_FORM:
    case PAXOS_FORM_REPLY:
    case PAXOS_START:
    case PAXOS_HEARTBEAT:
    case PAXOS_HEARTBEAT_REPLY:
    case PAXOS_FETCH:
    case PAXOS_ENTRIES:
    case PAXOS_MEMBERS:
    case PAXOS_CONFIG:
    case PAXOS_UNUSED:
    case PAXOS_MESSAGE_TYPES:
        break;
    }
}

/* These messages establish which nodes may vote. A node without a Config handles them too. */
static bool receive_identity(struct paxos_core *core, const struct paxos_message *message)
{
    switch ((int)message->type) {
    case PAXOS_HELLO:
        startup_check_receive_hello(core, message);
        return true;
    case PAXOS_HELLO_REPLY:
        startup_check_receive_hello_reply(core, message);
        return true;
    case PAXOS_FORM:
        forming_receive_form(core, message);
        return true;
    case PAXOS_FORM_REPLY:
        forming_receive_form_reply(core, message);
        return true;
    case PAXOS_START:
        forming_receive_start(core, message);
        return true;
    case PAXOS_MEMBERS:
        members_receive(core, message);
        return true;
    default:
        return false;
    }
}

static bool entries_are_sound(const struct paxos_message *message)
{
    cs_slot from = message->type == PAXOS_ACCEPT_SYNC ? message->accept_sync.from
                   : message->type == PAXOS_ACCEPT    ? message->accept.previous
                                                      : message->log.from;
    if (from > SLOT_MAX || message->entry_count > UINT32_MAX / 4) {
        return false;
    }
    for (uint32_t i = 0; i < message->entry_count; i++) {
        if (message->entries[i].slot != from + 1 + i) {
            return false;
        }
    }
    return true;
}

/*
 * A ballot with the highest possible round would leave no larger one for any node, so a round far
 * above all known rounds is rejected (T1).
 */
static bool is_credible(const struct paxos_core *core, struct paxos_ballot ballot)
{
    uint32_t promised = core->promised.round;
    uint32_t followed = core->election.leader.round;
    uint64_t known = promised > followed ? promised : followed;
    return ballot.round <= known + ROUND_LEAP_MAX;
}

static bool ballots_are_sound(const struct paxos_core *core,
                              const struct paxos_message *message)
{
    if (message->type == PAXOS_HEARTBEAT_REPLY) {
        const struct paxos_heartbeat_reply *reply = &message->heartbeat_reply;
        return is_credible(core, reply->my_ballot) && is_credible(core, reply->leader) &&
               is_credible(core, reply->promised);
    }
    bool raises_round = message->type == PAXOS_PREPARE || message->type == PAXOS_CONFIG;
    return !raises_round || is_credible(core, message->ballot);
}

/* A Config that a node may adopt or count in must list the sender. */
static bool config_is_sound(const struct paxos_core *core,
                            const struct paxos_message *message)
{
    if (message->type != PAXOS_PROMISE && message->type != PAXOS_ACCEPT_SYNC) {
        return true;
    }
    bool is_sync = message->type == PAXOS_ACCEPT_SYNC;
    const struct paxos_config *config =
        is_sync ? &message->accept_sync.config : &message->promise.config;
    return config->generation == 0 ||
           (paxos_config_is_valid(config) &&
            id_equal(config->cluster_id, core->config.cluster_id) &&
            config_lists(config, message->from, message->from_incarnation) &&
            (!is_sync || config_lists(config, message->to, core->settings.incarnation)));
}

/* Validates each message before a handler sees it: peers are not trusted (B1). */
static bool is_sound(const struct paxos_core *core, const struct paxos_message *message)
{
    uint32_t members = core->index_count;
    if (message->from >= members || message->to != core->settings.member_index ||
        message->from == core->settings.member_index ||
        !ballots_are_sound(core, message) || !config_is_sound(core, message)) {
        return false;
    }
    bool carries_log = message->type == PAXOS_ACCEPT_SYNC ||
                       message->type == PAXOS_ACCEPT || message->type == PAXOS_ENTRIES;
    return carries_log ? entries_are_sound(message) : message->entry_count == 0;
}

static void receive_message(struct paxos_core *core, const struct paxos_message *message)
{
    // A stranger may have any idea of the member indexes.
    if (message->from >= PAXOS_MEMBERS_MAX) {
        return;
    }
    if (message->type == PAXOS_CONFIG) {
        if (ballots_are_sound(core, message) && unconfirmed_admit(core, message)) {
            config_exchange_receive(core, message);
        }
        return;
    }
    config_exchange_answer_stranger(core, message);
    if (!is_sound(core, message) || !unconfirmed_admit(core, message) ||
        receive_identity(core, message) || !core->is_start_durable ||
        !startup_check_admit(core, message)) {
        return;
    }
    if (!receive_without_vote(core, message) && core->role >= PAXOS_FOLLOWER) {
        receive_voting(core, message);
    }
}

/* Timers run in no other step, so they cannot outdate the effects of an event (T7). */
static void receive_tick(struct paxos_core *core)
{
    if (core->now_ms >= core->next_hello_ms) {
        startup_check_tick(core);
    }
    if (core->now_ms >= core->exchange.next_ms) {
        config_exchange_tick(core);
    }
    // A step has one record. After a new Config, the other timers stay due for the next tick.
    if (core->role == PAXOS_FORMING ||
        core->effects->persist.kind != PAXOS_PERSIST_NONE) {
        return;
    }
    if (core->now_ms >= core->election.round_end_ms) {
        election_tick(core);
    }
    if (core->now_ms >= core->next_resend_ms) {
        core->next_resend_ms =
            core->now_ms + core->settings.resend_ms / RESEND_DIVISOR + 1;
        member_health_tick(core);
        repair_tick(core);
        proposer_tick(core);
        sync_tick(core);
        leader_tick(core);
    }
}

/* True for all but ticks, finished syncs, Hello, Config messages and heartbeats. */
static bool is_activity(const struct paxos_event *event)
{
    if (event->type == PAXOS_EVENT_MESSAGE) {
        uint32_t type = event->message->type;
        return type > PAXOS_HEARTBEAT_REPLY && type != PAXOS_CONFIG;
    }
    return event->type != PAXOS_EVENT_TICK && event->type != PAXOS_EVENT_PERSISTED;
}

static void receive_event(struct paxos_core *core, const struct paxos_event *event)
{
    log_time_limit(core, event->time_limit_ms);
    if (is_activity(event)) {
        election_note_activity(core, event);
    }
    switch ((enum paxos_event_type)event->type) {
    case PAXOS_EVENT_TICK:
        receive_tick(core);
        break;
    case PAXOS_EVENT_MESSAGE:
        receive_message(core, event->message);
        break;
    case PAXOS_EVENT_PERSISTED:
        receive_persisted(core, event);
        break;
    case PAXOS_EVENT_PROPOSE:
        leader_propose(core, event);
        break;
    case PAXOS_EVENT_READ:
        reads_add(core);
        break;
    case PAXOS_EVENT_PEER_LOST:
        if (event->peer < core->index_count) {
            election_peer_lost(core, event->peer);
        }
        break;
    case PAXOS_EVENT_DISK_SLOW:
        sync_times_note_running(core, event->sync_us);
        break;
    case PAXOS_EVENT_DISK_ROOM:
        core->disk.is_full = event->has_room == 0;
        break;
    case PAXOS_EVENT_RESIGN:
        core->election.is_resigning = true;
        leader_resign(core);
        break;
    case PAXOS_EVENT_HAND_OVER:
        leader_hand_over(core, event->peer);
        break;
    case PAXOS_EVENT_BEHIND:
        core->is_behind = event->is_behind;
        core->is_too_small = event->is_too_small;
        break;
    case PAXOS_EVENT_CUT:
        core->log.cut = event->cut;
        core->log.cut_chain = event->cut_chain;
        break;
    case PAXOS_EVENT_PULL_FAILED:
        core->pull = (struct paxos_pull){};
        break;
    case PAXOS_EVENT_CHANGE:
        changes_request(core, &event->change);
        break;
    case PAXOS_EVENT_FOUND:
        forming_found(core, event->cluster_id);
        break;
    case PAXOS_EVENT_CONNECTED: // the last Hello, Config or reply may have been dropped
        core->next_hello_ms = core->exchange.next_ms = core->now_ms;
        break;
    }
}

static void begin_effects(struct paxos_core *core, struct paxos_effects *effects)
{
    // No memset: the message arrays are large, and their counts delimit the valid part.
    effects->persist = (struct paxos_persist){};
    effects->taken_first = effects->taken_count = 0;
    effects->now_count = effects->after_sync_count = 0;
    effects->read_id = effects->read_ready_id = effects->read_ready_slot = 0;
    effects->proposed_slot = 0;
    effects->refusal = PAXOS_REFUSED_NOT;
    effects->serve = (struct paxos_serve){};
    effects->answer = (struct paxos_change){};
    effects->has_entries = false;
    effects->trace_count = 0;
    core->effects = effects;
    core->drop_limit = core->log.decided;
    if (core->staging.is_active && core->staging.from < core->drop_limit) {
        core->drop_limit = core->staging.from;
    }
    // Evict now, not at the end of the step: the caller still reads the entries that the step's
    // messages refer to. A cluster of one has no lagging peers to keep entries for.
    uint64_t kept_bytes = known_members_peers(core) != 0 ? core->settings.ring_bytes : 0;
    log_trim_bytes(&core->log, kept_bytes, core->drop_limit);
}

/* Invariants that a node can check locally, some against the previous step. */
static void check_invariants(struct paxos_core *core)
{
    const struct slot_log *log = &core->log;
    // accepted <= promised, and neither ever decreases (I4).
    CHECK(!ballot_less(core->promised, core->accepted));
    CHECK(!ballot_less(core->promised, core->last_promised));
    CHECK(!ballot_less(core->accepted, core->last_accepted));
    // A decided slot stays decided (I7).
    CHECK(log->decided >= core->last_decided);
    CHECK(log->decided <= log->length);
    CHECK(log->durable <= log->length);
    CHECK(log->base <= log->decided);
    CHECK(log->base <= log->durable);
    // Only decided slots that a snapshot covers are compacted (S5).
    CHECK(log->cut <= log->decided);
    CHECK(log->length - log->base <= log->mask + 1);
    CHECK(core->durable_token <= core->last_token);
    if (core->role == PAXOS_LEADER) {
        CHECK(ballot_equal(core->accepted, core->proposer.ballot));
        CHECK(ballot_equal(core->promised, core->proposer.ballot));
        CHECK(log->length >= core->proposer.sync_length);
        CHECK(known_members_has_vote(core));
    }
    if (core->role == PAXOS_PREPARING) {
        // A candidate has promised its ballot, and accepts it only as phase 1 ends (P3).
        CHECK(ballot_equal(core->promised, core->proposer.ballot));
        CHECK(ballot_less(core->accepted, core->proposer.ballot));
    }
    if (core->staging.is_active) { // its entries follow a slot that is still in memory
        CHECK(core->staging.from >= log->base);
        CHECK(core->staging.from <= log->length);
    }
    core->last_promised = core->promised;
    core->last_accepted = core->accepted;
    core->last_decided = log->decided;
}

void paxos_step(struct paxos_core *core,
                const struct paxos_event *event,
                struct paxos_effects *effects)
{
    begin_effects(core, effects);
    // The core's time is monotonic even if the caller's clock is not.
    core->now_ms = event->now_ms > core->now_ms ? event->now_ms : core->now_ms;
    core->started_ms = core->started_ms != 0 ? core->started_ms : core->now_ms;
    if (core->halt == PAXOS_HALT_NONE) {
        receive_event(core, event);
        leader_pump(core);
        reads_pump(core);
        adoption_maybe_end(core);
    }
    offer_tell_pull(core);
    effects->after_sync_token = core->last_token;
    // The record carries the decided slot after this step: after a restart at most one window of
    // entries may be undecided.
    effects->persist.decided = core->log.decided;
    effects->decided = core->log.decided;
    effects->halt = core->halt;
    effects->halt_peer = core->halt_peer;
    if (core->halt != PAXOS_HALT_NONE) {
        effects->now_count = effects->after_sync_count = 0;
    }
    check_invariants(core);
    core->effects = nullptr;
}
