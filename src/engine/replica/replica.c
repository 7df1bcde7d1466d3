#include "engine/replica/replica.h"

#include "base/alloc.h"
#include "base/check.h"
#include "base/work.h"
#include "engine/kv/history/history.h"
#include "engine/kv/memory/compact.h"
#include "engine/replica/internal.h"
#include "engine/replica/old_cluster_calls.h"
#include "engine/wal/superblock.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    COMPACT_WORK = WORK_OF_TURN / 5, // of a slice (Q7): about 1 ms
    COMPACT_IDLE_MS = 2,             // between slices
    COMPACT_BUSY_MS = 8,             // ... while requests wait
};

static void check_settings(const struct replica_settings *settings)
{
    CHECK(settings->core.member_count >= 1);
    CHECK(settings->core.member_count <= PAXOS_MEMBERS_MAX);
    CHECK(settings->core.member_index < settings->core.member_count);
    CHECK(settings->core.message_entries <= LIMIT_MESSAGE_ENTRIES);
    CHECK(settings->core.message_bytes <= LIMIT_MESSAGE_BYTES);
    CHECK(settings->requests_waiting_max > 0);
    CHECK(settings->batch_commands_max > 0);
    CHECK(settings->batch_commands_max <= LIMIT_BATCH_COMMANDS);
    CHECK(settings->batch_bytes_max <= LIMIT_ENTRY_BYTES);
    CHECK(settings->address_book != nullptr);
}

static void make_core(struct replica *replica, const struct paxos_recovered *recovered)
{
    const struct paxos_settings *settings = &replica->settings.core;
    size_t core_bytes = (paxos_core_bytes(settings) + 15) / 16 * 16;
    replica->core_memory = alloc_aligned(16, core_bytes);
    replica->core = paxos_init(replica->core_memory, settings, recovered);
    replica->view = paxos_view_of(replica->core);
    if (replica->callbacks.begun != nullptr) {
        replica->callbacks.begun(replica->callbacks.context, settings, recovered,
                                 replica->core);
    }
}

static void keep_history(struct replica *replica)
{
    const struct replica_settings *settings = &replica->settings;
    const struct history_limits limits = {
        .bytes_max =
            settings->history_bytes > 0 ? settings->history_bytes : LIMIT_HISTORY_BYTES,
        .bytes_min = settings->history_min_bytes,
        .retention_ms = settings->history_retention_ms,
        .retention_revisions = settings->history_retention_revisions};
    kv_keep_history(replica->kv, limits);
}

void replica_hold_history(struct replica *replica,
                          uint64_t revision,
                          uint64_t extra_bytes)
{
    kv_hold_history(replica->kv, revision, extra_bytes);
}

void replica_hold_changes(struct replica *replica,
                          uint64_t revision,
                          uint64_t extra_bytes)
{
    kv_hold_changes(replica->kv, revision, extra_bytes);
}

struct replica *replica_new(const struct replica_settings *settings,
                            const struct replica_callbacks *callbacks,
                            const struct wal_recovery *recovery)
{
    const struct paxos_recovered *recovered = &recovery->core;
    check_settings(settings);
    struct replica *replica = alloc_zeroed(1, sizeof *replica);
    replica->settings = *settings;
    replica->settings.core.probes = true; // see replica_flush_writes()
    replica->callbacks = *callbacks;
    members_init(replica);
    replica->has_space = true;
    replica->now_ms = settings->core.now_ms;
    replica->liveness.quorum_ms = settings->core.now_ms;
    replica->liveness.missed_leader = NO_MEMBER;
    replica->liveness.awaited_leader = NO_MEMBER;
    replica->forwarding.promised_at_start = recovered->promised;
    inflight_init(&replica->inflight, recovered);
    output_init(&replica->output, &settings->core);
    payloads_init(&replica->payloads, settings->core.ring_entries, recovered->base);
    write_queue_init(&replica->writes);
    replica->renewals.queue_limit_ms = UINT64_MAX;
    replica->kv = kv_new();
    CHECK(replica->kv != nullptr);
    keep_history(replica);
    apply_init(replica);

    if (settings->sessions_max > 0) {
        kv_limit_sessions(replica->kv, settings->sessions_max, settings->session_idle_ms);
    }
    replica->saving.base = recovery->base;
    replica->saving.log_bytes = recovery->log_bytes;
    replica->saving.compacted = recovered->cut;
    replica->saving.first_slot = recovery->first_slot;
    make_core(replica, recovered);
    liveness_note_freshness(replica);
    reports_init(replica);
    return replica;
}

void replica_destroy(struct replica **replica_slot)
{
    struct replica *replica = *replica_slot;
    if (replica == nullptr) {
        return;
    }
    CHECK(replica->writes.own_count + replica->inflight.count == 0);
    store_shares_note_applied(&replica->growth.shares, UINT64_MAX);
    CHECK(replica->growth.shares.pending_bytes == 0 || replica->writes.foreign_count > 0);
    write_queue_fini(&replica->writes);
    store_shares_fini(&replica->growth.shares);
    apply_fini(replica);
    payloads_fini(&replica->payloads);
    kv_destroy(&replica->kv);
    buffer_fini(&replica->saving.records);
    history_chain_fini(&replica->saving.history);
    output_fini(&replica->output);
    members_fini(&replica->members);
    free(replica->core_memory);
    free(replica);
    *replica_slot = nullptr;
}

void replica_observe(struct replica *replica, const struct replica_observer *observer)
{
    replica->observer = *observer;
    kv_observe(replica->kv, observer->key_changed, observer->context);
}

void replica_load(struct replica *replica, struct kv **kv)
{
    CHECK(replica->applied == 0);
    kv_destroy(&replica->kv);
    replica->kv = *kv;
    keep_history(replica);
    *kv = nullptr;
    kv_observe(replica->kv, replica->observer.key_changed, replica->observer.context);
    replica->saving.base_revision = kv_revision(replica->kv);
    replica->applied = replica->saving.base.slot;
    replica->applied_time_ms = replica->saving.base.time_ms;
    replica->applied_at_ms = replica->now_ms;
    checkpoints_begin(&replica->reports.checkpoints, replica->applied);
    replica->awaits_cluster = has_restored_base(replica);
    apply_enter_cluster(replica);
}

struct kv *replica_loaded_state(struct replica *replica)
{
    bool is_loaded =
        replica->applied > 0 && replica->applied == replica->saving.base.slot;
    return is_loaded && !has_restored_base(replica) ? replica->kv : nullptr;
}

struct history_chain *replica_loaded_chain(struct replica *replica)
{
    return &replica->saving.history;
}

void replica_note_snapshot(struct replica *replica,
                           uint64_t file_bytes,
                           uint64_t repaired_count)
{
    replica->saving.is_flawed = repaired_count > 0;
    replica->saving.base_bytes = file_bytes;
}

bool replica_replay(struct replica *replica,
                    const struct paxos_entry *entry,
                    struct cs_view payload)
{
    bool is_next =
        entry->slot <= replica->view.decided && entry->slot == replica->applied + 1;
    if (is_next && !apply_entry(replica, entry, payload)) {
        return false;
    }
    struct shared *copy = shared_copy(payload);
    payloads_put(&replica->payloads, entry, &copy, nullptr);
    return true;
}

cs_slot replica_replay_past(struct replica *replica, const struct wal_fault *fault)
{
    // Later slots cannot be applied until these are repaired. But the core refers to the slots
    // above its base, so their payloads are needed.
    cs_slot last = fault->last < replica->view.base ? replica->view.base : fault->last;
    return last + 1;
}

/* Steps the core with an event that has no entries. */
static void step(struct replica *replica, struct paxos_event event, uint64_t now_ms)
{
    replica->now_ms = now_ms;
    event.now_ms = now_ms;
    effects_step(replica, &event, nullptr);
}

static bool is_for_us(const struct replica *replica,
                      uint32_t from,
                      uint32_t to,
                      struct paxos_id cluster_id)
{
    struct paxos_id own = paxos_config_of(replica->core)->cluster_id;
    bool has_cluster = !id_is_none(own);
    bool is_snapshot = replica->frame.kind == WIRE_SNAPSHOT_ASK ||
                       replica->frame.kind == WIRE_SNAPSHOT_PART;
    return (has_cluster || (is_snapshot && replica->settings.rank != nullptr)) &&
           id_equal(cluster_id, own) && to == replica->settings.core.member_index &&
           mask_has(replica->view.peers & ~replica->members.too_old, from);
}

static void receive_core(struct replica *replica, struct shared *attachment)
{
    struct paxos_message *message = &replica->frame.core;
    struct paxos_event event = {
        .type = PAXOS_EVENT_MESSAGE,
        .now_ms = replica->now_ms,
        .message = message,
    };
    if (mask_has(replica->members.too_old, message->from) ||
        !peer_addresses_admit(replica, message) ||
        !old_cluster_calls_admit(replica, message) ||
        !learner_admission_admit(replica, message) ||
        !takeover_order_admit(replica, message) ||
        !rejoin_admits(&replica->settings.rejoin, replica->core, message,
                       replica->now_ms)) {
        return;
    }
    if (message->type == PAXOS_FETCH && message->fetch.first <= replica->view.base &&
        is_for_us(replica, message->from, message->to, message->cluster_id)) {
        saves_hold_for_fetch(replica, message->from);
    }
    const struct event_payloads payloads = {replica->frame.payloads, attachment};
    effects_step(replica, &event, &payloads);
    peer_addresses_note_message(replica, message);
    if (replica->halt == PAXOS_HALT_NONE && replica->effects.has_entries) {
        log_repair_receive(replica, message, replica->frame.payloads);
    }
}

/* An unknown version or kind points to a peer of another release, which the status reports. */
static void drop_unreadable(struct replica *replica, enum wire_status status)
{
    replica->stats.frames_dropped++;
    if (status == WIRE_BAD_VERSION || status == WIRE_BAD_KIND) {
        replica->other_release = status;
        replica->other_release_ms = replica->now_ms;
    }
}

void replica_on_frame(struct replica *replica,
                      struct cs_view bytes,
                      struct shared *attachment,
                      uint64_t now_ms)
{
    replica->now_ms = now_ms;
    replica->members.sender = (struct frame_sender){};
    struct wire_frame *frame = &replica->frame;
    if (replica->halt != PAXOS_HALT_NONE) {
        return;
    }
    struct cs_view attached =
        attachment != nullptr ? shared_view(attachment) : view_of(nullptr, 0);
    enum wire_status status = attachment != nullptr
                                  ? wire_unpack_head(bytes, attached, frame)
                                  : wire_unpack(bytes, frame);
    if (status != WIRE_OK) {
        drop_unreadable(replica, status);
        return;
    }
    peer_stats_note_received(replica, bytes.bytes + attached.bytes);
    if (frame->kind == WIRE_CORE) {
        receive_core(replica, attachment);
        return;
    }
    const struct wire_forward *forward = &frame->forward;
    const struct wire_refused *refused = &frame->refused;
    const struct wire_renewed *renewed = &frame->renewed;
    const struct wire_snapshot_ask *ask = &frame->snapshot_ask;
    const struct wire_snapshot_part *part = &frame->snapshot_part;
    const struct wire_report *report = &frame->report;
    if (frame->kind == WIRE_FORWARD &&
        is_for_us(replica, forward->from, forward->to, forward->cluster_id)) {
        forward_receive(replica, forward);
    } else if (frame->kind == WIRE_REFUSED &&
               is_for_us(replica, refused->from, refused->to, refused->cluster_id)) {
        forward_receive_refusal(replica, refused);
    } else if (frame->kind == WIRE_RENEWED &&
               is_for_us(replica, renewed->from, renewed->to, renewed->cluster_id)) {
        renewal_results_receive(replica, renewed);
    } else if (frame->kind == WIRE_SNAPSHOT_ASK &&
               is_for_us(replica, ask->from, ask->to, ask->cluster_id)) {
        sender_take_ask(replica, ask);
    } else if (frame->kind == WIRE_SNAPSHOT_PART &&
               is_for_us(replica, part->from, part->to, part->cluster_id)) {
        receiver_take_part(replica, part);
    } else if (frame->kind == WIRE_REPORT &&
               is_for_us(replica, report->from, report->to, report->cluster_id)) {
        reports_receive(replica, report);
    } else if (frame->kind == WIRE_RANK) {
        takeover_order_receive(replica, &frame->rank);
    } else {
        replica->stats.frames_dropped++;
    }
}

/*
 * Back-pressure (S1): while the log outruns a snapshot, syncs are reported to the core late. The
 * core then behaves as with a slow disk: a leader proposes less, and a follower is sent less.
 */
static void maybe_report_sync(struct replica *replica, uint64_t now_ms)
{
    struct saving *saving = &replica->saving;
    if (saving->sync_until_ms == 0 ||
        (now_ms < saving->sync_until_ms && saves_is_outrun(replica))) {
        return;
    }
    saving->sync_until_ms = 0;
    step(replica, saving->sync, now_ms);
    if (replica->halt == PAXOS_HALT_NONE) {
        output_send_held(replica);
    }
}

void replica_on_durable(struct replica *replica,
                        const struct wal_commit *done,
                        uint64_t sync_us,
                        uint64_t now_ms)
{
    struct saving *saving = &replica->saving;
    timings_add(&replica->stats.syncs, sync_us);
    replica->stats.log_bytes += done->bytes;
    saving->log_bytes += done->bytes;
    saving->sync = (struct paxos_event){.type = PAXOS_EVENT_PERSISTED,
                                        .token = done->token,
                                        .block = done->block,
                                        .sync_us = sync_us};
    if (saving->sync_until_ms == 0) { // well before a leader counts as stalled (E6)
        saving->sync_until_ms = now_ms + replica->settings.core.stall_ms / 2;
    }
    maybe_report_sync(replica, now_ms);
}

void replica_on_slice(struct replica *replica,
                      uint64_t cookie,
                      const struct wal_slice *slice,
                      uint64_t now_ms)
{
    replica->now_ms = now_ms;
    if (replica->halt != PAXOS_HALT_NONE) {
        return;
    }
    if (slice != nullptr && slice->fault.first != 0 &&
        slice->fault.first <= replica->view.decided) {
        log_repair_begin(replica, &slice->fault);
    }
    if (cookie == LOG_REPAIR_COOKIE) {
        log_repair_take_slice(replica, slice);
    } else {
        serve_slice(replica, cookie, slice);
    }
}

static void note_snapshot_error(struct replica *replica,
                                const struct snapshot_notice *notice)
{
    if (notice->kind == NOTICE_ABORTED) {
        memcpy(replica->snapshot_error, notice->message, sizeof replica->snapshot_error);
    } else if (notice->kind == NOTICE_FINISHED) {
        replica->snapshot_error[0] = '\0';
    }
}

void replica_on_snapshot(struct replica *replica,
                         const struct snapshot_notice *notice,
                         uint64_t now_ms)
{
    replica->now_ms = now_ms;
    if (replica->halt != PAXOS_HALT_NONE) {
        return;
    }
    note_snapshot_error(replica, notice);
    if (notice->kind == NOTICE_BYTES) {
        sender_take_bytes(replica, notice);
    } else if (notice->kind == NOTICE_VERIFIED) {
        sender_take_verdict(replica, notice);
    } else if (notice->kind == NOTICE_SPACE) {
        space_take_notice(replica, notice);
    } else if (notice->kind == NOTICE_HISTORY) {
        history_chain_take_notice(&replica->saving.history, notice);
    } else if (notice->cookie != 0) {
        saves_take_notice(replica, notice);
    } else {
        receiver_take_notice(replica, notice);
    }
}

void replica_on_compacted(struct replica *replica,
                          cs_slot slot,
                          struct paxos_digest chain,
                          cs_slot first_slot,
                          uint64_t now_ms)
{
    replica->saving.first_slot = first_slot;
    saves_note_compacted(replica);
    log_repair_note_compacted(replica);
    replica_on_truncated(replica, slot, chain, now_ms);
}

void replica_on_truncated(struct replica *replica,
                          cs_slot slot,
                          struct paxos_digest chain,
                          uint64_t now_ms)
{
    const struct paxos_event event = {.type = PAXOS_EVENT_CUT,
                                      .cut = slot,
                                      .cut_chain = chain};
    replica->saving.compacted = slot;
    step(replica, event, now_ms);
}

void replica_on_peer_lost(struct replica *replica, uint32_t member, uint64_t now_ms)
{
    replica->closed_ms[member] = now_ms;
    const struct paxos_event event = {.type = PAXOS_EVENT_PEER_LOST, .peer = member};
    receiver_note_lost(replica, member);
    step(replica, event, now_ms);
}

void replica_on_connected(struct replica *replica, uint64_t now_ms)
{
    step(replica, (struct paxos_event){.type = PAXOS_EVENT_CONNECTED}, now_ms);
}

void replica_on_vanished(struct replica *replica, const char *name)
{
    (void)snprintf(replica->vanished, sizeof replica->vanished, "%s", name);
    if (name[0] != '\0' && strcmp(name, SUPERBLOCK_NAME) != 0) {
        saves_want(replica); // a new snapshot may make that file unnecessary
        replica->saving.is_flawed = true;
    }
}

void replica_on_space(struct replica *replica, const char *error)
{
    replica->has_space = error == nullptr;
    (void)snprintf(replica->space_error, sizeof replica->space_error, "%s",
                   error == nullptr ? "" : error);
    if (error != nullptr) {
        saves_want(replica); // compaction may free log files
    }
    const struct paxos_event event = {.type = PAXOS_EVENT_DISK_ROOM,
                                      .has_room = replica->has_space};
    step(replica, event, replica->now_ms);
}

void replica_on_disk_slow(struct replica *replica, uint64_t sync_us, uint64_t now_ms)
{
    const struct paxos_event event = {.type = PAXOS_EVENT_DISK_SLOW, .sync_us = sync_us};
    step(replica, event, now_ms);
}

/* ---- a turn ---- */

void replica_set_time(struct replica *replica, uint64_t now_ms)
{
    replica->now_ms = now_ms;
}

void replica_on_tick(struct replica *replica, uint64_t now_ms)
{
    replica->now_ms = now_ms;
    if (!replica->has_ticked) {
        // The node was not listening during replay.
        replica->liveness.quorum_ms = replica->liveness.progress_ms = now_ms;
        replica->liveness.fed_ms = now_ms;
    }
    if (!replica->has_ticked || now_ms >= replica->view.next_tick_ms) {
        replica->has_ticked = true;
        step(replica, (struct paxos_event){.type = PAXOS_EVENT_TICK}, now_ms);
        log_repair_tick(replica);
        takeover_order_tick(replica);
        receiver_tick(replica);
        output_note_watermarks(replica);
    }
}

bool replica_flush_slots(struct replica *replica, uint64_t now_ms)
{
    replica->now_ms = now_ms;
    maybe_report_sync(replica, now_ms);
    apply_flush(replica);
    return replica->halt == PAXOS_HALT_NONE;
}

void replica_ask_barrier(struct replica *replica)
{
    step(replica, (struct paxos_event){.type = PAXOS_EVENT_READ}, replica->now_ms);
}

void replica_found(struct replica *replica, struct paxos_id cluster_id)
{
    const struct paxos_event event = {.type = PAXOS_EVENT_FOUND,
                                      .cluster_id = cluster_id};
    step(replica, event, replica->now_ms);
}

void replica_hand_over(struct replica *replica, uint32_t member)
{
    const struct paxos_event event = {.type = PAXOS_EVENT_HAND_OVER, .peer = member};
    step(replica, event, replica->now_ms);
}

void replica_change(struct replica *replica, const struct paxos_change *change)
{
    const struct paxos_event event = {.type = PAXOS_EVENT_CHANGE, .change = *change};
    step(replica, event, replica->now_ms);
}

/* UINT64_MAX: the state needs no compaction. */
static uint64_t next_compaction_ms(const struct replica *replica, bool is_busy)
{
    return kv_needs_compaction(replica->kv)
               ? replica->compacted_ms + (is_busy ? COMPACT_BUSY_MS : COMPACT_IDLE_MS)
               : UINT64_MAX;
}

/* An idle cluster logs no time, but its history ages all the same. */
static uint64_t history_time_ms(const struct replica *replica)
{
    return replica->applied_time_ms + (replica->now_ms - replica->applied_at_ms);
}

void replica_flush_background(struct replica *replica, bool is_busy)
{
    if (replica->now_ms >= next_compaction_ms(replica, is_busy)) {
        replica->compacted_ms = replica->now_ms;
        kv_compact(replica->kv, COMPACT_WORK);
    }
    kv_trim_history(replica->kv, history_time_ms(replica), WORK_OF_TURN / 5);
    replica->chores = chores_plan(&(struct chores_facts){
        .member_index = replica->settings.core.member_index,
        .voters = replica->view.voters,
        .log_time_ms = history_time_ms(replica),
        .peer_saving_ms = replica->now_ms - replica->reports.peer_saving_ms});
    saves_flush(replica, is_busy);
    space_flush(replica);
    reports_flush(replica);
    log_repair_notify_core(replica); // before the next heartbeat reports this node as fit
}

uint64_t replica_next_tick_ms(const struct replica *replica, bool is_busy)
{
    if (replica->backlog.count > 0 ||
        history_needs_trim(kv_history(replica->kv), history_time_ms(replica))) {
        return replica->now_ms + (saves_is_congested(replica) ? 1 : 0);
    }
    uint64_t next_ms = replica->view.next_tick_ms;
    uint64_t save_ms = saves_next_ms(replica, is_busy);
    next_ms = save_ms < next_ms ? save_ms : next_ms;
    uint64_t compaction_ms = next_compaction_ms(replica, is_busy);
    next_ms = compaction_ms < next_ms ? compaction_ms : next_ms;
    uint64_t expiry_ms = proposals_next_expiry_ms(replica);
    next_ms = expiry_ms < next_ms ? expiry_ms : next_ms;
    uint64_t batch_ms = proposals_next_batch_ms(replica);
    next_ms = batch_ms < next_ms ? batch_ms : next_ms;
    uint64_t hold_ms = replica->forwarding.hold_until_ms;
    if (!TAILQ_EMPTY(&replica->writes.items) && hold_ms > replica->now_ms &&
        hold_ms < next_ms) {
        next_ms = hold_ms;
    }
    return next_ms;
}

void replica_stop(struct replica *replica, uint64_t now_ms)
{
    replica->is_stopping = true;
    step(replica, (struct paxos_event){.type = PAXOS_EVENT_RESIGN}, now_ms);
}
