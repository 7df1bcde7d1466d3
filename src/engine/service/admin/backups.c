/*
 * backups.c - sends snapshots to clients, in parts (config/docs/protocol.md, "Backup").
 *
 * A backup begins with a linearizable read (barrier.h), unless it is local. It then waits for a
 * snapshot that includes the slot confirmed for that read (R5). Slots are compared instead of
 * revisions, because a TTL renewal has no revision. The latest snapshot is reused if no slot was
 * decided after it; otherwise the replica creates one. Later requests name the snapshot, so the
 * node keeps no state for its readers. The snapshot worker reads one part at a time.
 */
#include "engine/service/admin/backups.h"

#include "base/error.h"
#include "engine/paxos/member_health.h"

enum { REPEAT_MS = 2000 }; // a client retries a timed-out request within this time

/* ---- requests ---- */

/* The backup that this connection has started and is still waiting for, or NULL. */
static struct backup_start *find_start(struct backups *backups, uint64_t connection)
{
    for (uint32_t i = 0; i < LIMIT_BACKUPS; i++) {
        struct backup_start *start = &backups->starts[i];
        if (start->connection == connection &&
            replica_now_ms(backups->replica) < start->until_ms) {
            return start;
        }
    }
    return nullptr;
}

static void forget_start(struct backups *backups, uint64_t connection)
{
    struct backup_start *start = find_start(backups, connection);
    if (start != nullptr) {
        start->until_ms = 0;
    }
}

/*
 * A snapshot can take longer than a request's timeout. If the retry had to start over, every
 * snapshot of a busy store would be too old for it by the time it is complete.
 */
static void
remember_start(struct backups *backups, const struct waiter *waiter, bool is_local)
{
    forget_start(backups, waiter->connection);
    struct backup_start *oldest = &backups->starts[0];
    for (uint32_t i = 1; i < LIMIT_BACKUPS; i++) {
        struct backup_start *start = &backups->starts[i];
        oldest = start->until_ms < oldest->until_ms ? start : oldest;
    }
    *oldest = (struct backup_start){
        .connection = waiter->connection,
        .slot = waiter->min_slot,
        .until_ms = replica_now_ms(backups->replica) + waiter->timeout_ms + REPEAT_MS,
        .is_local = is_local,
    };
}

static void enqueue(struct backups *backups, struct waiter *waiter, bool is_local)
{
    waiter->state = WAITER_BACKUP;
    if (waiter->slot != 0) {
        waiter_list_push(&backups->reading, waiter);
    } else if (backups->new.count >= LIMIT_BACKUPS) {
        struct error why = {};
        (void)error_set(
            &why,
            "%u backups are already waiting for a snapshot of %s. Retry shortly, or "
            "use another node",
            (unsigned)LIMIT_BACKUPS, replica_own_name(backups->replica));
        (void)limit_count_refusal(RESOURCE_BACKUPS);
        responder_finish_text(backups->responder, waiter, CS_OVERLOADED, why.text);
    } else {
        remember_start(backups, waiter, is_local);
        waiter_list_push(&backups->new, waiter);
    }
}

void backups_confirm(struct backups *backups, struct waiter *waiter)
{
    waiter->min_slot = waiter->slot;
    waiter->slot = 0;
    enqueue(backups, waiter, false);
}

void backups_add(struct backups *backups,
                 const struct requester *from,
                 const struct request *request)
{
    bool is_local = request->consistency == REQUEST_LOCAL;
    const struct backup_start *start = find_start(backups, request->connection);
    bool is_first = request->snapshot_slot == 0;
    bool is_repeated =
        start != nullptr && request->min_revision != 0 && start->is_local == is_local;
    bool needs_barrier = is_first && !is_repeated && !is_local;
    if (needs_barrier) {
        forget_start(backups, request->connection);
    } else if (replica_view(backups->replica)->role == PAXOS_FORMING) {
        // The revision of a restored state would appear to be the newest.
        responder_refuse(backups->responder, from, CS_STARTING);
        return;
    }
    struct waiter *waiter = responder_await(backups->responder, from, request);
    if (waiter == nullptr) {
        return;
    }
    if (needs_barrier) {
        barrier_add(backups->barrier, waiter);
        return;
    }
    // Writes of a partly applied slot may already be acknowledged.
    waiter->min_slot = is_repeated ? start->slot : replica_newest_slot(backups->replica);
    waiter->slot = request->snapshot_slot;
    waiter->offset = request->offset;
    enqueue(backups, waiter, is_local);
}

/* ---- end of a turn ---- */

/* CS_OK if the node can create a snapshot now. */
static enum cs_status find_refusal(const struct replica *replica, struct error *out)
{
    const struct replica_storage storage = replica_storage_of(replica);
    const char *name = replica_own_name(replica);
    uint32_t member = replica_settings_of(replica)->core.member_index;
    if (storage.is_saving_paused) {
        (void)error_set(out, "%s could not create a snapshot: %s", name,
                        storage.snapshot_error != nullptr ? storage.snapshot_error : "");
        return CS_DISK_FULL;
    }
    if ((paxos_stuck_voters(replica_core(replica)) >> member & 1u) != 0) {
        (void)error_set(
            out,
            "%s cannot create a snapshot: its disk has been stalled for several "
            "seconds. Use another node",
            name);
        return CS_STARTING;
    }
    return CS_OK;
}

static void find_snapshot(struct backups *backups, struct waiter *waiter)
{
    struct error why = {};
    waiter->slot =
        replica_find_snapshot(backups->replica, waiter->min_slot, waiter->min_revision);
    waiter->offset = 0;
    enum cs_status refusal = find_refusal(backups->replica, &why);
    if (waiter->slot != 0) {
        forget_start(backups, waiter->connection);
        waiter_list_remove(waiter);
        waiter_list_push(&backups->reading, waiter);
    } else if (refusal != CS_OK) {
        forget_start(backups, waiter->connection);
        responder_finish_text(backups->responder, waiter, refusal, why.text);
    } else if (replica_applied(backups->replica) == 0 &&
               replica_lacks_quorum(backups->replica)) {
        // The log is empty, and only a quorum can decide the slot that the snapshot needs.
        responder_finish_error(backups->responder, waiter, CS_NO_QUORUM);
    }
}

void backups_flush(struct backups *backups)
{
    struct waiter *waiter = backups->new.first;
    while (waiter != nullptr) {
        struct waiter *next = waiter->list_next;
        find_snapshot(backups, waiter);
        waiter = next;
    }
    waiter = backups->reading.first;
    if (waiter != nullptr && !backups->is_reading) {
        backups->is_reading = true;
        replica_read_snapshot(backups->replica, waiter->slot, waiter->offset, waiter->id);
    }
}

bool backups_take_part(struct backups *backups,
                       uint64_t request_id,
                       const struct snapshot_notice *part,
                       uint64_t revision)
{
    struct waiter *waiter = waiters_find(&backups->responder->waiters, request_id);
    backups->is_reading = false;
    if (waiter == nullptr) {
        return false; // the request has timed out
    }
    if (part->data.bytes == 0) {
        struct error why = {};
        (void)error_set(
            &why,
            "%s cannot read offset %llu of the snapshot of slot %llu, which may have "
            "been replaced. Restart the backup",
            replica_own_name(backups->replica), (unsigned long long)part->offset,
            (unsigned long long)part->slot);
        responder_finish_text(backups->responder, waiter, CS_PRECONDITION, why.text);
        return true;
    }
    struct response response = {.result.status = CS_OK,
                                .revision = revision,
                                .result.value = part->data,
                                .snapshot_slot = part->slot,
                                .snapshot_bytes = part->bytes};
    responder_finish(backups->responder, waiter, &response);
    return true;
}
