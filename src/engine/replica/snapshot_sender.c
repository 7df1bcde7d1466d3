/*
 * snapshot_sender.c - reads snapshots range by range, for peers that need one (S6) and for backups.
 * One range at a time is read for each peer. A request that arrives meanwhile is dropped, and the
 * peer repeats it.
 */
#include "base/check.h"
#include "engine/kv/records/backup.h"
#include "engine/replica/internal.h"

// A backup's read has this cookie plus its request id. A peer's read has its index.
#define BACKUP_COOKIE ((uint64_t)1 << 32)

/* ---- damage (S7) ---- */

/*
 * Has the worker verify the current snapshot from this chunk on. Ranges are sent unchecked, and a
 * reader that finds damage does not report it, so this node would keep serving a damaged file.
 */
static void verify_from(struct replica *replica, uint64_t chunk)
{
    const struct snapshot_order order = {.kind = ORDER_VERIFY,
                                         .slot = replica->saving.base.slot,
                                         .offset = chunk};
    if (!replica->sender.is_verifying && order.slot > 0) {
        replica->sender.is_verifying = true;
        replica->callbacks.order_snapshot(replica->callbacks.context, &order);
    }
}

/*
 * Takes the result of verify_from(). Any damage (`bytes` counts the places) marks the snapshot for
 * replacement. The check goes on at chunk `offset`, which is 0 at the end of the file.
 */
void sender_take_verdict(struct replica *replica, const struct snapshot_notice *notice)
{
    struct saving *saving = &replica->saving;
    replica->sender.is_verifying = false;
    if (notice->slot != saving->base.slot) {
        return;
    }
    saving->is_flawed |= notice->bytes > 0;
    if (notice->message[0] != '\0') {
        memcpy(saving->damage, notice->message, sizeof saving->damage);
    }
    if (notice->offset > 0) {
        verify_from(replica, notice->offset);
    }
}

/* ---- peers ---- */

static void send_part(struct replica *replica, struct wire_snapshot_part *part)
{
    part->from = replica->settings.core.member_index;
    part->cluster_id = paxos_config_of(replica->core)->cluster_id;
    wire_pack_snapshot_part(&replica->output.frame, part);
    output_send_frame(replica, part->to);
}

/* The last snapshot that is durable. It may still wait to replace the log. */
static cs_slot find_newest(const struct saving *saving)
{
    bool is_durable = saving->stage == SAVE_DURABLE || saving->stage == SAVE_COMPACTING;
    return is_durable ? saving->head.slot : saving->base.slot;
}

static uint64_t file_bytes_of(const struct saving *saving, cs_slot slot)
{
    return slot == saving->base.slot ? saving->base_bytes : saving->head.file_bytes;
}

static void
read_for(struct replica *replica, const struct wire_snapshot_ask *ask, cs_slot slot)
{
    CHECK(slot > 0);
    CHECK(replica_has_state(replica)); // or the snapshot is known to be lost
    uint64_t bytes = replica->settings.snapshot_part_bytes;
    const struct snapshot_order read = {
        .kind = ORDER_READ,
        .slot = slot,
        .offset = ask->offset,
        .bytes = bytes > 0 ? bytes : WIRE_SNAPSHOT_BYTES_MAX,
        .cookie = ask->from,
        .head.file_bytes = file_bytes_of(&replica->saving, slot),
    };
    replica->sender.reading_members |= 1u << ask->from;
    saves_hold(replica);
    replica->callbacks.order_snapshot(replica->callbacks.context, &read);
}

void sender_take_ask(struct replica *replica, const struct wire_snapshot_ask *ask)
{
    const struct wal_base *base = &replica->saving.base;
    bool is_reading = (replica->sender.reading_members >> ask->from & 1u) != 0;
    if (ask->slot == RANGE_COPIED) {
        saves_note_copied(replica, ask->from);
        return;
    }
    if (replica->callbacks.order_snapshot == nullptr || is_reading) {
        return;
    }
    // The newer the snapshot, the longer the log after it stays (S14).
    cs_slot newest = find_newest(&replica->saving);
    cs_slot slot = ask->slot == 0 ? newest : ask->slot;
    bool exists = slot > 0 && slot >= ask->least && replica_has_state(replica) &&
                  (slot == newest || slot == base->slot);
    if (exists) {
        read_for(replica, ask, slot);
        return;
    }
    if (newest < ask->least && replica->applied >= ask->least) {
        saves_hurry(replica); // it asks again
    } else if (ask->least == base->slot + 1) {
        verify_from(replica, 0); // the peer may have rejected this file
    }
    struct wire_snapshot_part none = {.to = ask->from, .offset = ask->offset};
    send_part(replica, &none);
}

static void send_to_peer(struct replica *replica, const struct snapshot_notice *notice)
{
    uint32_t member = (uint32_t)notice->cookie;
    struct wire_snapshot_part part = {
        .to = member,
        .slot = notice->data.bytes > 0 ? notice->slot : 0,
        .offset = notice->offset,
        .file_bytes = notice->bytes,
        .data = notice->data,
    };
    replica->sender.reading_members &= ~(1u << member);
    send_part(replica, &part);
}

/* ---- backups ---- */

cs_slot
replica_find_snapshot(struct replica *replica, cs_slot min_slot, uint64_t min_revision)
{
    const struct saving *saving = &replica->saving;
    cs_slot least = min_slot > 0 ? min_slot : 1;
    bool is_begun = saving->stage != SAVE_NONE && saving->head.slot >= least &&
                    saving->head.revision >= min_revision;
    if (is_begun && (saving->stage == SAVE_DURABLE || saving->stage == SAVE_COMPACTING)) {
        return saving->head.slot;
    }
    // Without a quorum there may be no slot for a new snapshot. The reader then reports the damage.
    bool is_usable = saving->damage[0] == '\0' || replica_lacks_quorum(replica);
    if (is_usable && saving->base.slot >= least &&
        saving->base_revision >= min_revision) {
        verify_from(replica, 0);
        return saving->base.slot;
    }
    if (!is_begun && kv_revision(replica->kv) >= min_revision) {
        saves_want(replica);
    }
    return 0;
}

void replica_read_snapshot(struct replica *replica,
                           cs_slot slot,
                           uint64_t offset,
                           uint64_t request_id)
{
    uint64_t file_bytes = file_bytes_of(&replica->saving, slot);
    const struct snapshot_order order = {.kind = ORDER_READ,
                                         .slot = slot,
                                         .offset = offset,
                                         .bytes = SNAPSHOT_RANGE_BYTES,
                                         .cookie = BACKUP_COOKIE + request_id,
                                         .head.file_bytes = file_bytes,
                                         .edit = kv_backup_edit};
    replica->callbacks.order_snapshot(replica->callbacks.context, &order);
}

/*
 * The snapshot and the log after it must stay until it is read. The hold ends with the last range,
 * so that the next snapshot need not wait. The hold of an abandoned backup expires.
 */
static void hold_for_backup(struct replica *replica, const struct snapshot_notice *part)
{
    struct sender *sender = &replica->sender;
    if (replica->now_ms >= replica->saving.backup_until_ms) {
        sender->backup_count = 0;
    }
    sender->backup_count += part->offset == 0;
    sender->backup_count -=
        part->offset + part->data.bytes == part->bytes && sender->backup_count > 0;
    if (sender->backup_count == 0) {
        replica->saving.backup_until_ms = 0;
    } else if (part->slot == replica->saving.base.slot) {
        saves_hold_for_backup(replica);
    }
}

void sender_take_bytes(struct replica *replica, const struct snapshot_notice *notice)
{
    if (notice->cookie < BACKUP_COOKIE) {
        send_to_peer(replica, notice);
        return;
    }
    const struct saving *saving = &replica->saving;
    uint64_t revision =
        notice->slot == saving->base.slot ? saving->base_revision : saving->head.revision;
    bool is_taken = replica->observer.snapshot_read(
        replica->observer.context, notice->cookie - BACKUP_COOKIE, notice, revision);
    if (is_taken && notice->data.bytes > 0) {
        hold_for_backup(replica, notice);
    }
}
