/*
 * write_quota.c - refuses writes for which the disk has no space, that would take the state past
 * the smallest limit among the nodes (S9), or a team past its share or its quota (S15).
 *
 * The leader decides this before it queues a write. Applying never depends on a limit, or the
 * nodes' states would differ. Each write is charged with its growth until it is applied, so that
 * many cannot pass a limit together. No write is credited with what it frees, because an undecided
 * write may put that back (S18).
 */
#include "base/extremes.h"
#include "engine/kv/txn/growth.h"
#include "engine/kv/txn/renewal.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/internal.h"

enum {
    STORING_BYTES_MIN = 7, // of an operation in a txn that stores a value
    RESPONSE_BYTES = 128,  // a guess for a stored response, without its key
    ROOM_PART = 16,        // of a small limit: less room than that counts as none
    EXPIRE_MS = 1000,      // between the slots that let stored responses expire
};

struct estimate {
    uint64_t bytes;       // that the write may add to the state
    bool is_rough;        // an upper bound, far below all limits; the team is then empty
    struct cs_view team;  // of its user
    uint64_t quota_bytes; // of that team; 0: none
    uint64_t
        team_bytes; // `bytes`, and under a quota the keys that it takes from other teams
};

const struct store_shares *replica_shares(const struct replica *replica)
{
    return &replica->growth.shares;
}

/* The token that is named like the command's team. Most writes get there without a name. */
static const struct user *find_team_token(const struct kv *kv,
                                          const struct command *command)
{
    if (command->user == 0) {
        return nullptr;
    }
    if (command->generation != 0) { // an account
        const struct cs_view team = kv_team_of(kv, command);
        return team.bytes > 0 ? kv_user_by_name(kv, team) : nullptr;
    }
    const struct user *user = kv_user_by_id(kv, command->user);
    return user != nullptr && user->parent != nullptr ? user->parent : user;
}

/* A quota is for keys and leases: a team that has used it up can still replace its child tokens. */
static uint64_t find_quota(const struct kv *kv, const struct command *command)
{
    const struct user *user = find_team_token(kv, command);
    const uint32_t right = op_row_of(command->op.number)->right;
    const bool is_counted = right == NEEDS_WRITE || right == NEEDS_BRANCHES ||
                            command->op.number == OP_LEASE_GRANT;
    return user != nullptr && is_counted ? user->quota_bytes : 0;
}

/*
 * The rough estimate looks up no key, so it counts an overwrite as growth. Such estimates take at
 * most half of the room, and therefore never keep another write out.
 */
static struct estimate estimate_growth(const struct replica *replica,
                                       const struct command *command)
{
    const struct kv *kv = replica->kv;
    const uint64_t quota_bytes = find_quota(kv, command);
    const uint64_t start = store_shares_reserve_start(reports_least_limit(replica));
    const uint64_t bytes_max = kv_growth_max(
        1 + command->branches.bytes / STORING_BYTES_MIN,
        command->op.key.bytes + command->op.value.bytes + command->branches.bytes);
    if (quota_bytes == 0 && replica->growth.shares.pending_bytes + bytes_max <=
                                minus(start, kv_bytes(kv)) / 2) {
        return (struct estimate){.bytes = bytes_max,
                                 .is_rough = true,
                                 .team_bytes = bytes_max};
    }
    const struct cs_view team = kv_team_of(kv, command);
    const uint64_t bytes = kv_growth(kv, command);
    return (struct estimate){bytes, false, team, quota_bytes,
                             quota_bytes > 0 ? growth_of_team(kv, command, team) : bytes};
}

static struct growth_charge charge(struct replica *replica, const struct command *command)
{
    const struct estimate growth = estimate_growth(replica, command);
    const uint64_t response_bytes =
        command->once.bytes > 0 ? kv_growth_max(1, command->once.bytes + RESPONSE_BYTES)
                                : 0;
    return store_shares_charge(&replica->growth.shares, growth.team,
                               growth.team_bytes + response_bytes);
}

struct write_item *write_quota_new_item(struct replica *replica,
                                        const struct command_origin *origin,
                                        const struct command *command)
{
    struct write_item *item = write_item_new(&replica->writes, origin, command);
    item->charge = charge(replica, command);
    item->is_admitted = replica_is_candidate(replica); // by replica_check_space()
    return item;
}

void write_quota_end_item(struct replica *replica, struct write_item **item)
{
    store_shares_release(&replica->growth.shares, &(*item)->charge);
    write_item_destroy(&replica->writes, item);
}

void write_quota_flush(struct replica *replica)
{
    store_shares_note_applied(&replica->growth.shares, replica->applied);
    if (replica_lag_ms(replica) != UINT64_MAX) {
        store_shares_update(&replica->growth.shares, replica->kv,
                            replica_state_limit(replica).bytes_max);
    }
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

/* A team's refusal comes first, because it must not raise the alarm NOSPACE. */
static enum cs_status check_growth(struct replica *replica, const struct command *command)
{
    const struct store_shares *shares = &replica->growth.shares;
    const struct kv *kv = replica->kv;
    store_shares_note_applied(&replica->growth.shares, replica->applied);
    const struct estimate more = estimate_growth(replica, command);
    if (more.is_rough) {
        return CS_OK;
    }
    const struct state_limit limit = replica_state_limit(replica);
    const uint64_t bytes = kv_bytes(kv) + shares->pending_bytes;
    if (limit.is_for_disk && command->once.bytes > 0 &&
        has_too_many_responses(replica, command, bytes, limit.bytes_max)) {
        return CS_MEMORY_FULL;
    }
    if (more.quota_bytes > 0 && more.team_bytes > 0 &&
        store_shares_bytes_of(shares, kv, more.team) + more.team_bytes >
            more.quota_bytes) {
        return CS_QUOTA_EXCEEDED;
    }
    if (more.bytes == 0) {
        return CS_OK;
    }
    if (!store_shares_allow(shares, kv, limit.bytes_max, more.team, more.bytes)) {
        return CS_MEMORY_FULL;
    }
    if (bytes + more.bytes > limit.bytes_max) {
        replica->growth.refused_bytes = more.bytes;
        return CS_MEMORY_FULL;
    }
    return CS_OK;
}

/* A refused write is not in flight, so it is certainly not applied. */
static void admit(struct replica *replica, struct write_item *item)
{
    const struct command command = write_item_command(item);
    store_shares_release(&replica->growth.shares, &item->charge);
    const enum cs_status status = check_growth(replica, &command);
    if (status == CS_OK) {
        item->charge = charge(replica, &command);
        item->is_admitted = true;
        return;
    }
    write_queue_remove(&replica->writes, item);
    replica->observer.write_refused(replica->observer.context, item->origin.request_id,
                                    status);
}

void write_quota_admit_queued(struct replica *replica)
{
    while (replica->writes.may_have_unadmitted) {
        replica->writes.may_have_unadmitted = false;
        struct write_item *next = TAILQ_FIRST(&replica->writes.items);
        while (next != nullptr) {
            struct write_item *item = next;
            next = TAILQ_NEXT(item, in_queue);
            if (!item->is_admitted) {
                admit(replica, item);
            }
        }
    }
}

/*
 * Decides the alarm NOSPACE: true if the largest value no longer fits, which every node can tell. A
 * very small limit would always raise it, so there a fraction of the limit counts instead, or the
 * size of the write that the leader last refused. A reserve is room while it has a team's step.
 */
bool replica_lacks_room(const struct replica *replica)
{
    uint64_t bytes_max = replica_state_limit(replica).bytes_max;
    uint64_t largest = kv_growth_max(1, LIMIT_VALUE_BYTES);
    uint64_t needed = bytes_max / ROOM_PART < largest ? bytes_max / ROOM_PART : largest;
    if (replica->growth.shares.is_shared) {
        needed = smaller(needed, store_shares_step(bytes_max));
    }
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
    enum cs_status status =
        replica_is_candidate(replica) ? check_growth(replica, command) : CS_OK;
    if (status == CS_MEMORY_FULL) {
        let_responses_expire(replica);
    }
    return status;
}
