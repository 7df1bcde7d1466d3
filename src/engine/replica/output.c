/*
 * output.c - sends frames to peers and appends records to the log.
 *
 * The core names entries by their slots. This file joins their identities (from the core) with
 * their payloads (from payloads.c) and packs them.
 */
#include "base/alloc.h"
#include "base/check.h"
#include "engine/replica/internal.h"
#include "engine/replica/origin.h"

#include <stdlib.h>

enum {
    NOTE_EVERY_MS = 10 * 1000, // between writes of the peers' watermarks (G3)
};

void output_init(struct replica_output *output, const struct paxos_settings *settings)
{
    size_t count = settings->ring_entries;
    count = count < LIMIT_MESSAGE_ENTRIES ? LIMIT_MESSAGE_ENTRIES : count;
    output->held = alloc_zeroed(HELD_FRAMES_MAX, sizeof *output->held);
    output->entries = alloc_zeroed(count, sizeof *output->entries);
    output->payloads = alloc_zeroed(count, sizeof(struct shared *));
}

void output_fini(struct replica_output *output)
{
    for (uint32_t i = 0; i < HELD_FRAMES_MAX; i++) {
        buffer_fini(&output->held[i].bytes);
    }
    buffer_fini(&output->frame);
    free(output->held);
    free(output->entries);
    free(output->payloads);
}

/* Fills the scratch arrays with `count` slots from `first` on. */
static void collect(struct replica *replica, cs_slot first, uint32_t count)
{
    struct replica_output *output = &replica->output;
    for (uint32_t i = 0; i < count; i++) {
        output->entries[i] = *paxos_entry_at(replica->core, first + i);
        output->payloads[i] = payloads_get(&replica->payloads, &output->entries[i]);
    }
}

/* ---- frames ---- */

void output_send_frame(struct replica *replica, uint32_t member)
{
    replica->callbacks.send_peer(replica->callbacks.context, member,
                                 &replica->output.frame);
}

/* The slot that the message's entries follow. */
static cs_slot entries_follow(const struct paxos_message *message)
{
    if (message->type == PAXOS_ACCEPT_SYNC) {
        return message->accept_sync.from;
    }
    if (message->type == PAXOS_ACCEPT) {
        return message->accept.previous;
    }
    CHECK(message->type == PAXOS_ENTRIES || message->entry_count == 0);
    return message->entry_count == 0 ? 0 : message->log.from;
}

static void
pack(struct replica *replica, const struct paxos_message *message, struct cs_buffer *out)
{
    struct replica_output *output = &replica->output;
    CHECK(message->to != replica->settings.core.member_index);
    CHECK(message->to < PAXOS_MEMBERS_MAX);
    CHECK(message->entry_count <= LIMIT_MESSAGE_ENTRIES);
    collect(replica, entries_follow(message) + 1, message->entry_count);
    for (uint32_t i = 0; i < message->entry_count; i++) {
        output->views[i] = shared_view(output->payloads[i]);
    }
    if (message->type == PAXOS_FORM) {
        struct paxos_message form = *message;
        form.form.has_new_id = origin_has_family(form.form.config.cluster_id);
        wire_pack_core(out, &form, nullptr, nullptr);
        return;
    }
    wire_pack_core(out, message, output->entries, output->views);
}

/*
 * Sends the payload without copying it, if the transport wants that. A follower that keeps up gets
 * each slot in a message of its own, so messages with several entries are rare.
 */
static bool maybe_send_attached(struct replica *replica,
                                const struct paxos_message *message)
{
    const struct replica_callbacks *callbacks = &replica->callbacks;
    if (message->entry_count != 1 || callbacks->should_attach == nullptr) {
        return false;
    }
    const struct paxos_entry *entry =
        paxos_entry_at(replica->core, entries_follow(message) + 1);
    if (!callbacks->should_attach(entry->payload_bytes)) {
        return false;
    }
    wire_pack_head(&replica->output.frame, message, entry);
    callbacks->send_attached(callbacks->context, message->to, &replica->output.frame,
                             payloads_get(&replica->payloads, entry));
    return true;
}

void output_send(struct replica *replica, const struct paxos_message *message)
{
    const struct replica_callbacks *callbacks = &replica->callbacks;
    struct cs_buffer *frame = &replica->output.frame;
    // A process that proves stale on trial must not be reached there as a learner (Z9).
    if (message->type == PAXOS_MEMBERS && members_is_on_trial(replica, message->to)) {
        return;
    }
    peer_stats_note_sent(replica, message);
    if (maybe_send_attached(replica, message)) {
        return;
    }
    if (message->type == PAXOS_CONFIG) {
        struct paxos_message config_message = *message;
        config_message.config_message.ticket = learner_admission_choose(replica, message);
        wire_pack_config_message(frame, &config_message,
                                 members_pack_infos(replica, message->to));
    } else {
        pack(replica, message, frame);
    }
    if (paxos_is_reply(message)) {
        if (callbacks->reply_peer != nullptr) {
            callbacks->reply_peer(callbacks->context, view_of_buffer(frame));
        }
    } else if (paxos_is_urgent(message) && callbacks->send_urgent != nullptr) {
        callbacks->send_urgent(callbacks->context, message->to, view_of_buffer(frame));
    } else {
        output_send_frame(replica, message->to);
    }
}

void output_send_marker(struct replica *replica, uint32_t member, uint64_t round)
{
    struct paxos_message marker = {};
    paxos_stamp(replica->core, PAXOS_HEARTBEAT, member, &marker);
    marker.heartbeat.round = round;
    output_send(replica, &marker);
}

bool output_is_overdue(struct replica *replica, uint32_t member, uint64_t due_ms)
{
    if (replica->now_ms < due_ms) {
        return false;
    }
    if (paxos_is_drained(replica->core, member, due_ms)) {
        return true;
    }
    output_send_marker(replica, member, PAXOS_ROUND_MARKER | replica->now_ms);
    return false;
}

void output_hold(struct replica *replica,
                 const struct paxos_message *message,
                 uint64_t token)
{
    struct replica_output *output = &replica->output;
    // The frame's claims are not on disk yet, and it waits until they are (D1).
    CHECK(token > replica->view.durable_token);
    CHECK(token <= replica->view.last_token);
    if (output->held_count == HELD_FRAMES_MAX) {
        return; // any frame may be lost; the core resends it
    }
    uint32_t at = (output->held_first + output->held_count) % HELD_FRAMES_MAX;
    struct held_frame *held = &output->held[at];
    pack(replica, message, &held->bytes);
    held->token = token;
    held->member_index = message->to;
    output->held_count++;
}

void output_send_held(struct replica *replica)
{
    struct replica_output *output = &replica->output;
    while (output->held_count > 0) {
        struct held_frame *held = &output->held[output->held_first];
        if (held->token > replica->view.durable_token) {
            return;
        }
        replica->callbacks.send_peer(replica->callbacks.context, held->member_index,
                                     &held->bytes);
        output->held_first = (output->held_first + 1) % HELD_FRAMES_MAX;
        output->held_count--;
    }
}

void output_drop_held(struct replica *replica)
{
    replica->output.held_count = 0;
}

/* ---- records ---- */

/* The record's payloads are in output.payloads. */
static void append(struct replica *replica,
                   const struct paxos_persist *record,
                   const struct paxos_entry *entries)
{
    struct queued_record *queued = queued_record_new(
        record, entries, replica->output.payloads, paxos_config_of(replica->core),
        paxos_watermarks_of(replica->core));
    replica->callbacks.append_log(replica->callbacks.context, &queued);
}

void output_append(struct replica *replica, const struct paxos_persist *record)
{
    collect(replica, record->first_slot, record->entry_count);
    append(replica, record, replica->output.entries);
}

void output_append_slots(struct replica *replica,
                         const struct paxos_persist *record,
                         const struct paxos_entry *entries,
                         const struct cs_view *payloads)
{
    CHECK(record->entry_count <= LIMIT_MESSAGE_ENTRIES);
    for (uint32_t i = 0; i < record->entry_count; i++) {
        replica->output.payloads[i] = shared_copy(payloads[i]);
        shared_charge(replica->output.payloads[i]);
    }
    append(replica, record, entries);
    for (uint32_t i = 0; i < record->entry_count; i++) {
        shared_release(&replica->output.payloads[i]);
    }
}

void replica_note_decided(struct replica *replica)
{
    const struct paxos_persist record = {.kind = PAXOS_PERSIST_NOTE,
                                         .decided = replica->view.decided};
    if (replica->view.role >= PAXOS_FOLLOWER && replica->halt == PAXOS_HALT_NONE) {
        output_append(replica, &record);
    }
}

/* After a restart, a member without a watermark could not be told from its clone (G5). */
static bool has_new_boot(const struct noted_watermarks *noted,
                         const struct paxos_watermark *now)
{
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (noted->members[member].boot != now[member].boot) {
            return true;
        }
    }
    return false;
}

void output_note_watermarks(struct replica *replica)
{
    static const struct paxos_persist RECORD = {.kind = PAXOS_PERSIST_NOTE};
    struct noted_watermarks *noted = &replica->output.noted;
    const struct paxos_watermark *now = paxos_watermarks_of(replica->core);
    // A disk that went back in time has lost blocks that peers remember (G2). Nothing is written
    // before the startup check has passed, or peers would mistake new blocks for the lost ones.
    bool is_open = replica->view.role >= PAXOS_FOLLOWER;
    bool is_due =
        replica->now_ms >= noted->at_ms + NOTE_EVERY_MS || has_new_boot(noted, now);
    if (!is_open || !is_due || memcmp(now, noted->members, sizeof noted->members) == 0) {
        return;
    }
    noted->at_ms = replica->now_ms;
    memcpy(noted->members, now, sizeof noted->members);
    output_append(replica, &RECORD);
}
