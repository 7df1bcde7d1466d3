/*
 * write_quota.c - refuses writes for which the disk has no space, or that would take the state past
 * the smallest limit among the nodes (S9).
 *
 * The leader decides this before it queues a write. Applying never depends on a limit, or the
 * nodes' states would differ. Each write in flight counts as a new key, so that many small ones
 * cannot pass the limit together.
 */
#include "engine/kv/txn/renewal.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/internal.h"

enum {
    STORING_BYTES_MIN = 7, // of an operation in a txn that stores a value
    ROOM_PART = 16,        // of a small limit: less room than that counts as none
    EXPIRE_MS = 1000,      // between the slots that let stored responses expire
};

/*
 * There are two counters, so that one can be dropped whenever all of its slots are applied. Their
 * sum covers the writes in flight, and at most twice that.
 */
static void drop_applied(struct replica *replica)
{
    struct growth *growth = &replica->growth;
    if (replica->applied >= growth->older_last) {
        growth->older_bytes = growth->newer_bytes;
        growth->older_last = replica->view.length;
        growth->newer_bytes = 0;
    }
    if (replica->applied >= growth->older_last) {
        growth->older_bytes = 0;
    }
}

void write_quota_note_proposed(struct replica *replica, uint32_t count, uint64_t bytes)
{
    drop_applied(replica);
    replica->growth.newer_bytes += kv_growth_max(count, bytes);
    catch_up_note_proposed(&replica->saving.catch_up, bytes);
}

/*
 * Each write with an idempotency key stores its response, which enlarges the snapshot (S10).
 * `bytes` is the size of the state including the writes in flight.
 */
static bool has_too_many_responses(const struct replica *replica,
                                   const struct command *command,
                                   uint64_t bytes,
                                   uint64_t bytes_max)
{
    uint64_t allowed = REPLICA_ANSWERS_BYTES;
    allowed *= kv_deletes(replica->kv, command) ? 2 : 1;
    uint64_t in_flight = bytes - kv_bytes(replica->kv);
    return bytes > bytes_max + allowed &&
           kv_idempotency_bytes(replica->kv) + in_flight > allowed;
}

/* Stored responses expire only when a slot is applied, and refused writes create no slot. */
static void let_responses_expire(struct replica *replica)
{
    if (kv_idempotency_bytes(replica->kv) > 0 &&
        replica->now_ms >= replica->growth.expire_at_ms) {
        replica->growth.expire_at_ms = replica->now_ms + EXPIRE_MS;
        replica->inflight.slot_members |= 1u << replica->settings.core.member_index;
    }
}

static bool passes_limit(struct replica *replica, const struct command *command)
{
    struct state_limit limit = replica_state_limit(replica);
    uint64_t bytes_max = limit.bytes_max;
    if (bytes_max == UINT64_MAX) {
        return false;
    }
    drop_applied(replica);
    const struct growth *growth = &replica->growth;
    const struct write_queue *queue = &replica->writes;
    uint64_t queued = (uint64_t)queue->own_count + queue->foreign_count;
    uint64_t bytes = kv_bytes(replica->kv) + growth->older_bytes + growth->newer_bytes +
                     kv_growth_max(queued, queue->bytes);
    uint64_t keys = 1 + command->branches.bytes / STORING_BYTES_MIN;
    uint64_t request_bytes =
        command->op.key.bytes + command->op.value.bytes + command->branches.bytes;
    if (bytes + kv_growth_max(keys, request_bytes) <= bytes_max) {
        return false; // no key has to be looked up
    }
    if (limit.is_for_disk && command->once.bytes > 0 &&
        has_too_many_responses(replica, command, bytes, bytes_max)) {
        return true;
    }
    uint64_t more = kv_growth(replica->kv, command);
    bool passes = more > 0 && bytes + more > bytes_max;
    replica->growth.refused_bytes = passes ? more : growth->refused_bytes;
    return passes;
}

/*
 * Decides the alarm NOSPACE: true if the largest value no longer fits, which every node can tell. A
 * very small limit would always raise it, so there a fraction of the limit counts instead, or the
 * size of the write that the leader last refused.
 */
bool replica_lacks_room(const struct replica *replica)
{
    uint64_t bytes_max = replica_state_limit(replica).bytes_max;
    uint64_t largest = kv_growth_max(1, LIMIT_VALUE_BYTES);
    uint64_t needed = bytes_max / ROOM_PART < largest ? bytes_max / ROOM_PART : largest;
    uint64_t refused = replica->growth.refused_bytes;
    needed = refused > needed && refused < bytes_max / 2 ? refused : needed;
    return kv_bytes(replica->kv) + needed > bytes_max;
}

/* True for a write of keys with a TTL that needs no more space. */
static bool only_renews(const struct kv *kv, const struct command *command)
{
    return kv_renewal_of(kv, command).deadline_ms != UINT64_MAX &&
           kv_growth(kv, command) == 0;
}

/* True if the command would make the log grow, and a disk that it needs is full. */
static bool lacks_disk(const struct replica *replica, const struct command *command)
{
    // Without a snapshot the last segment is the only space for deletes, and for the sessions
    // that libconsens opens for them (W6).
    if (replica_is_candidate(replica) && space_is_for_deletes(replica) &&
        op_row_of(command->op.number)->kind == OP_IS_WRITE) {
        return command->op.number != OP_SESSION && !kv_deletes(replica->kv, command);
    }
    return paxos_lacks_space(replica->core) && kv_stores(replica->kv, command) &&
           !only_renews(replica->kv, command);
}

enum cs_status replica_check_space(struct replica *replica, const struct command *command)
{
    if (lacks_disk(replica, command)) {
        return CS_DISK_FULL;
    }
    if (replica_is_candidate(replica) && passes_limit(replica, command)) {
        let_responses_expire(replica);
        return CS_MEMORY_FULL;
    }
    return CS_OK;
}
