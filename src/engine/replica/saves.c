/*
 * saves.c - takes snapshots of this node's state, so that the log can be compacted.
 *
 * A walk through the state runs in slices, one per turn (engine/kv/records/save.h). The snapshot
 * worker writes the file (engine/snapshot/worker.h). Once that and the history's file are durable
 * (history_chain.h), the log is compacted up to it (wal_set_base()).
 */
#include "base/check.h"
#include "base/extremes.h"
#include "base/limits/memory.h"
#include "engine/kv/erasure.h"
#include "engine/kv/history/history.h"
#include "engine/kv/records/save.h"
#include "engine/paxos/member_health.h"
#include "engine/replica/inspect.h"
#include "engine/replica/internal.h"

enum {
    SLICE_BYTES = 64 * 1024,               // of one turn: takes about 0.2 ms
    SLICE_BYTES_MIN = 16 * 1024,           // ... while requests wait
    SLICE_BYTES_MAX = 256 * 1024,          // ... while the log grows quickly
    WALK_BYTES_PER_MS = 16 * 1024,         // takes a twentieth of the time
    WALK_PER_LOG_BYTE = 3,                 // so that the log does not outgrow the walk
    ORDER_BYTES = 1024 * 1024,             // of one order
    HISTORY_BLOCK_BYTES = 512 * 1024,      // packed in one turn
    UNWRITTEN_BYTES_MAX = 4 * 1024 * 1024, // the walk waits for the disk
    RETRY_MS = 10 * 1000,                  // after a full disk
    RETRY_SOON_MS = 1000,         // ... if a peer or the log is blocked without it
    HOLD_MS = 30 * 1000,          // after a range was read
    BACKUPS_MS_MAX = 3600 * 1000, // for backups that read the same snapshot
    AUDIT_GRACE_MS = 2000, // for the audit log, although a newer snapshot is wanted
    LOG_PER_STATE = 2,     // snapshots then write at most half as much as the log
    HELD_LOGS = 5,         // the log may grow so many times for a lagging peer
    ABSENT_LOG_BYTES = 1024 * 1024 * 1024, // kept for a member that restarts ...
    ABSENT_LOG_SHARE = 4, // ... and at most this part of the log's disk space
    MEMBER_SHARES = 8,    // member k waits k/8 longer than member 0
    TURN_SHARES = 4,      // ... and up to 4/8 more for its turn
    IDLE_MS = 1000,       // without a write, the node is idle
    IDLE_SHARE = 8,       // see idle_log_bytes()
};

enum {
    // The log after the last snapshot ends at this many states and snapshot_log_bytes (S1).
    END_PER_STATE = 6,
    END_LOGS = 16,
    ROOM_STEPS = 4096, // the log's room during a snapshot comes in these ...
    ROOM_STEPS_AHEAD = ROOM_STEPS / 8, // ... and these at its beginning
};

enum {
    PENDING_BYTES_MIN = 16 * 1024 * 1024, // see pending_bytes_max()
    PENDING_SHARE = 4,
    PACE_MS = 5,     // between turns while writes may wait for a peer (S14)
    STUCK_MS = 2000, // without progress; writes then no longer wait for the worker
};

enum {
    // Erasures cause a snapshot only so long after the last one, and later the more it writes.
    ERASURE_PAUSE_MS = 5000,
    ERASURE_BYTES_PER_MS = 32 * 1024,
};

/* The number distinguishes this file's notices from late ones of an aborted file. */
static void send_order(struct replica *replica, struct snapshot_order order)
{
    order.slot = replica->saving.head.slot;
    order.cookie = replica->saving.number;
    replica->callbacks.order_snapshot(replica->callbacks.context, &order);
}

/* ---- when ---- */

/* A snapshot of an idle node delays no request, and shortens the next replay. */
static bool is_idle(const struct replica *replica)
{
    uint64_t idle_ms = IDLE_MS * (uint64_t)(1 + replica->settings.core.member_index);
    return replica->now_ms - replica->saving.applied_ms >= idle_ms;
}

static void note_applied(struct replica *replica)
{
    if (replica->saving.applied != replica->applied) {
        replica->saving.applied = replica->applied;
        replica->saving.applied_ms = replica->now_ms;
    }
}

/*
 * The size of the log at which a busy node takes a snapshot (S1). It is at most half of the largest
 * state allowed: operators size a per-user quota, which the node cannot see, by that state.
 */
static uint64_t busy_log_bytes(const struct replica *replica)
{
    const struct replica_settings *settings = &replica->settings;
    uint64_t state_bytes = kv_bytes(replica->kv);
    uint64_t bytes = LOG_PER_STATE * state_bytes;
    if (settings->state_bytes_max > 0 && bytes > settings->state_bytes_max / 2) {
        bytes = settings->state_bytes_max / 2;
    }
    return settings->snapshot_log_bytes + bytes;
}

static uint64_t idle_log_bytes(const struct replica *replica)
{
    return (replica->settings.snapshot_log_bytes + kv_bytes(replica->kv) / 2) /
           IDLE_SHARE;
}

/* Each member has a different limit, so that not all disks are busy at once (S1). */
static bool has_log_grown(const struct replica *replica)
{
    const struct replica_settings *settings = &replica->settings;
    const struct saving *saving = &replica->saving;
    uint64_t limit = is_idle(replica) ? idle_log_bytes(replica) : busy_log_bytes(replica);
    limit += limit / MEMBER_SHARES * settings->core.member_index;
    return settings->snapshot_log_bytes > 0 && saving->log_bytes > limit;
}

/* True if a snapshot should wait for this node's turn, and the log has room for that (S13). */
static bool awaits_turn(const struct replica *replica)
{
    uint64_t limit = busy_log_bytes(replica);
    limit += limit / MEMBER_SHARES * (replica->settings.core.member_index + TURN_SHARES);
    return replica->chores.delays_snapshot && !is_idle(replica) &&
           replica->saving.log_bytes <= limit && space_allows_delay(replica);
}

/* The log has all slots after the snapshot, so this also covers a snapshot that is too old. */
bool replica_owes_erasure(const struct replica *replica)
{
    const cs_slot erased = kv_erased_slot(replica->kv);
    return erased > 0 && replica->saving.first_slot <= erased;
}

bool saves_is_erasure_due(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    const uint64_t bytes = kv_bytes(replica->kv) + kv_history(replica->kv)->used_bytes;
    const uint64_t pause_ms = ERASURE_PAUSE_MS + bytes / ERASURE_BYTES_PER_MS;
    return replica_owes_erasure(replica) &&
           (saving->base_ms == 0 || replica->now_ms >= saving->base_ms + pause_ms);
}

static bool is_due(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    uint64_t slots_max = replica->settings.snapshot_slots;
    return saving->is_wanted || saving->is_flawed ||
           (slots_max > 0 && replica->applied - saving->base.slot >= slots_max) ||
           ((replica->space.budget.wants_snapshot || has_log_grown(replica) ||
             saves_is_erasure_due(replica)) &&
            !awaits_turn(replica));
}

static bool is_time(const struct replica *replica)
{
    return replica->callbacks.order_snapshot != nullptr && !replica->is_stopping &&
           !replica_is_receiving(replica) && !replica_is_behind(replica) &&
           !replica->backlog.is_begun && replica->applied > replica->saving.base.slot &&
           replica->now_ms >= replica->saving.retry_at_ms && is_due(replica);
}

/* ---- the walk ---- */

static void begin(struct replica *replica)
{
    struct saving *saving = &replica->saving;
    // A snapshot has the state between two slots, and the worker writes one file at a time.
    CHECK(!replica->backlog.is_begun);
    CHECK(saving->stage == SAVE_NONE);
    CHECK(!replica_is_receiving(replica));
    saving->stage = SAVE_WALKING;
    saving->is_wanted = false;
    saving->number++;
    saving->begun_ms = replica->now_ms;
    saving->state_bytes = kv_bytes(replica->kv);
    saving->walked_bytes = 0;
    saving->ordered_bytes = 0;
    saving->log_bytes_at_begin = saving->log_bytes;
    saving->head = (struct snapshot_head){
        .cluster_id = paxos_config_of(replica->core)->cluster_id,
        .slot = replica->applied,
        .chain = replica->backlog.applied_chain,
        .time_ms = replica->applied_time_ms,
        .revision = kv_revision(replica->kv),
        .state = kv_digest(replica->kv),
        .level = kv_level(replica->kv),
    };
    send_order(replica, (struct snapshot_order){.kind = ORDER_BEGIN,
                                                .bytes = kv_bytes(replica->kv)});
    kv_save_begin(replica->kv, &saving->records);
}

static void send_records(struct replica *replica)
{
    struct saving *saving = &replica->saving;
    CHECK(saving->stage == SAVE_WALKING);
    if (saving->unwritten_bytes == 0) {
        saving->written_ms = replica->now_ms;
    }
    saving->unwritten_bytes += saving->records.bytes;
    saving->ordered_bytes += saving->records.bytes;
    send_order(replica,
               (struct snapshot_order){.kind = ORDER_RECORDS,
                                       .data = view_of_buffer(&saving->records)});
    saving->records.bytes = 0;
}

static void finish(struct replica *replica)
{
    struct saving *saving = &replica->saving;
    CHECK(saving->records.bytes == 0); // all were sent
    send_order(replica,
               (struct snapshot_order){.kind = ORDER_FINISH, .head = saving->head});
    buffer_fini(&saving->records);
    saving->stage = SAVE_WRITING;
}

/* Also false while the walk waits for the disk. */
static bool can_walk(const struct saving *saving)
{
    return saving->stage == SAVE_WALKING && saving->unwritten_bytes < UNWRITTEN_BYTES_MAX;
}

/*
 * What the log may grow by during this snapshot, if the volume has room (S1). A third of its room
 * is left for the next snapshot, which may have to follow at once.
 */
static uint64_t find_room_bytes(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    uint64_t end_bytes = smaller(space_log_room(replica),
                                 END_PER_STATE * saving->state_bytes +
                                     END_LOGS * replica->settings.snapshot_log_bytes);
    return minus(end_bytes, saving->log_bytes_at_begin) / 3 * 2;
}

/*
 * The log gets its room in step with the snapshot, so that writers who are too fast wait often and
 * briefly. It gets none unless the ready segments can hold what it may grow by without room: a
 * per-user quota shows only in segments that cannot be created.
 */
static uint64_t find_earned_bytes(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    uint64_t left_bytes =
        minus(saving->state_bytes, saving->ordered_bytes - saving->unwritten_bytes);
    if (replica->space.usage.ready_bytes <= left_bytes / WALK_PER_LOG_BYTE) {
        return 0;
    }
    uint64_t left_steps =
        left_bytes * (ROOM_STEPS - ROOM_STEPS_AHEAD) / larger(saving->state_bytes, 1);
    return find_room_bytes(replica) / ROOM_STEPS * (ROOM_STEPS - left_steps);
}

bool saves_is_outrun(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    uint64_t grown_bytes = saving->log_bytes - saving->log_bytes_at_begin;
    bool writes_history = history_chain_is_writing(&saving->history);
    uint64_t done_bytes =
        saving->ordered_bytes + (writes_history ? saving->history.written_bytes : 0);
    uint64_t allowed_bytes =
        replica->settings.snapshot_log_bytes / 2 + done_bytes / WALK_PER_LOG_BYTE;
    return (saving->stage == SAVE_WALKING || saving->unwritten_bytes > 0 ||
            writes_history) &&
           grown_bytes > allowed_bytes && grown_bytes > find_earned_bytes(replica);
}

/* The memory of records that are not written yet, beyond which writes wait. */
static uint64_t pending_bytes_max(void)
{
    uint64_t bytes = memory_for_clients() / PENDING_SHARE;
    return bytes > PENDING_BYTES_MIN ? bytes : PENDING_BYTES_MIN;
}

static uint64_t pending_bytes(const struct saving *saving)
{
    return saving->stage == SAVE_WALKING ? saving->unwritten_bytes + saving->records.bytes
                                         : 0;
}

bool saves_is_congested(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    return pending_bytes(saving) > PENDING_BYTES_MIN &&
           pending_bytes(saving) > pending_bytes_max() &&
           (saving->unwritten_bytes == 0 ||
            replica->now_ms < saving->written_ms + STUCK_MS);
}

/*
 * The size of this turn's slice, or 0. While requests wait, the walk takes a small share of the
 * time. It takes more only if the log grows so quickly that the disk would fill up.
 */
static size_t slice_bytes(const struct replica *replica, bool is_busy)
{
    const struct saving *saving = &replica->saving;
    if (!can_walk(saving)) {
        return 0;
    }
    if (saves_is_outrun(replica)) {
        return SLICE_BYTES_MAX;
    }
    if (!is_busy) {
        return SLICE_BYTES;
    }
    uint64_t due_bytes =
        (replica->now_ms - saving->begun_ms) * WALK_BYTES_PER_MS +
        (saving->log_bytes - saving->log_bytes_at_begin) * WALK_PER_LOG_BYTE;
    if (due_bytes < saving->walked_bytes + SLICE_BYTES_MIN) {
        return 0;
    }
    uint64_t left_bytes = due_bytes - saving->walked_bytes;
    return left_bytes < SLICE_BYTES_MAX ? (size_t)left_bytes : SLICE_BYTES_MAX;
}

static void walk(struct replica *replica, size_t bytes)
{
    struct saving *saving = &replica->saving;
    enum kv_save_step step = kv_save_next(replica->kv, bytes);
    saving->walked_bytes += bytes;
    if (step == KV_SAVE_DAMAGED) {
        // The state in memory is corrupt. The file must never get its final name, so that the next
        // start rebuilds the state from disk.
        send_order(replica, (struct snapshot_order){.kind = ORDER_ABANDON});
        set_halt(replica, PAXOS_HALT_STATE, replica->settings.core.member_index);
        return;
    }
    bool is_done = step == KV_SAVE_DONE;
    if (saving->records.bytes >= ORDER_BYTES || (is_done && saving->records.bytes > 0)) {
        send_records(replica);
    }
    if (is_done) {
        finish(replica);
    }
}

uint64_t saves_next_ms(const struct replica *replica, bool is_busy)
{
    const struct saving *saving = &replica->saving;
    if (saving->sync_until_ms != 0 && !saves_is_outrun(replica)) {
        return replica->now_ms;
    }
    if (!can_walk(saving) && saving->catch_up.ahead_bytes > 0) {
        return replica->now_ms + PACE_MS;
    }
    if (!can_walk(saving)) {
        return saving->sync_until_ms != 0 ? saving->sync_until_ms : UINT64_MAX;
    }
    return replica->now_ms + (slice_bytes(replica, is_busy) > 0 ? 0 : 1);
}

/* ---- the history ---- */

static void plan_history(struct replica *replica)
{
    const struct snapshot_head *head = &replica->saving.head;
    const struct history_anchor anchor = {head->cluster_id, head->slot, head->chain,
                                          head->revision};
    history_chain_extend(&replica->saving.history, kv_history(replica->kv), &anchor);
}

/* Tests that send snapshots in small parts get small blocks, too. */
static void save_history(struct replica *replica)
{
    const uint64_t part_bytes = replica->settings.snapshot_part_bytes;
    const struct chain_limits limits = {
        .disk_bytes = space_history_room(replica),
        .block_bytes = part_bytes > 0 ? part_bytes / 8 : HISTORY_BLOCK_BYTES};
    struct snapshot_order order;
    if (history_chain_is_writing(&replica->saving.history)) {
        replica->saving.durable_ms = replica->now_ms;
    }
    while (history_chain_next_order(&replica->saving.history, kv_history(replica->kv),
                                    &limits, &order)) {
        replica->callbacks.order_snapshot(replica->callbacks.context, &order);
    }
}

/* ---- peers that catch up ---- */

/* The size of the log at which it no longer waits for a lagging peer (S11). */
static uint64_t held_log_bytes(const struct replica *replica)
{
    return replica->settings.snapshot_log_bytes > 0 ? HELD_LOGS * busy_log_bytes(replica)
                                                    : UINT64_MAX;
}

/* Slower writes do not help a member that follows again, or that cannot store the log. */
static void
add_member(const struct replica *replica, uint32_t member, struct catch_up_facts *facts)
{
    bool has_left = !mask_has(replica->view.peers, member);
    uint32_t problem =
        has_left ? PAXOS_PROBLEM_DOWN : paxos_problem_of(replica->core, member);
    bool is_fetching = problem != PAXOS_PROBLEM_DOWN &&
                       problem != PAXOS_PROBLEM_SNAPSHOT &&
                       problem != PAXOS_PROBLEM_STOPPING;
    bool follows = is_fetching &&
                   paxos_member_of(replica->core, member).decided >= replica->view.base;
    bool is_done = has_left || follows || problem == PAXOS_PROBLEM_FULL;
    facts->fetching_members |= (uint32_t)is_fetching << member;
    facts->done_members |= (uint32_t)is_done << member;
}

static struct catch_up_facts find_catch_up_facts(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    uint64_t room_bytes =
        smaller(held_log_bytes(replica),
                replica->space.capacity_bytes > 0 ? space_log_room(replica) : UINT64_MAX);
    struct catch_up_facts facts = {.now_ms = replica->now_ms,
                                   .state_bytes = kv_bytes(replica->kv),
                                   .is_log_long = saving->log_bytes >= room_bytes / 2};
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if (catch_up_is_awaited(&saving->catch_up, member, replica->now_ms)) {
            add_member(replica, member, &facts);
        }
    }
    return facts;
}

void saves_note_copied(struct replica *replica, uint32_t member)
{
    const struct catch_up_facts facts = find_catch_up_facts(replica);
    catch_up_note_copied(&replica->saving.catch_up, member, &facts);
}

/* ---- compaction ---- */

void saves_want(struct replica *replica)
{
    replica->saving.is_wanted = true;
}

void saves_hurry(struct replica *replica)
{
    struct saving *saving = &replica->saving;
    uint64_t soon_ms = replica->now_ms + RETRY_SOON_MS;
    saving->is_wanted = true;
    saving->is_hurried = true;
    saving->held_until_ms = 0;
    saving->backup_until_ms = 0;
    saving->retry_at_ms = saving->retry_at_ms < soon_ms ? saving->retry_at_ms : soon_ms;
}

void saves_hold(struct replica *replica)
{
    replica->saving.held_until_ms = replica->now_ms + HOLD_MS;
}

void saves_hold_for_fetch(struct replica *replica, uint32_t member)
{
    replica->saving.fetching_until_ms[member] = replica->now_ms + HOLD_MS;
}

void saves_hold_for_backup(struct replica *replica)
{
    struct saving *saving = &replica->saving;
    if (replica->now_ms >= saving->backup_until_ms) {
        if (saving->stage == SAVE_DURABLE) {
            return; // their hold has expired, and a new snapshot waits
        }
        saving->backup_from_ms = replica->now_ms;
    }
    if (replica->now_ms - saving->backup_from_ms < BACKUPS_MS_MAX) {
        saving->backup_until_ms = replica->now_ms + HOLD_MS;
    }
}

/*
 * True if a lagging peer still needs slots that the new snapshot would replace (S11). Its link may
 * be too slow for it ever to catch up, so the growth of the log is bounded.
 */
static bool is_awaited(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    bool is_too_long = saving->log_bytes > held_log_bytes(replica);
    if (saving->is_hurried || space_ends_holds(replica) || is_too_long) {
        return false;
    }
    for (uint32_t member = 0; member < PAXOS_MEMBERS_MAX; member++) {
        if ((replica->now_ms < saving->fetching_until_ms[member] ||
             catch_up_is_awaited(&saving->catch_up, member, replica->now_ms)) &&
            paxos_member_of(replica->core, member).decided < saving->head.slot) {
            return true;
        }
    }
    return false;
}

/*
 * True if the audit log has yet to write lines that only the log could produce again after a crash
 * (U30). Its reader may be stuck, so it must not fill the disk, nor block a backup or a peer.
 */
static bool awaits_audit(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    const struct replica_callbacks *callbacks = &replica->callbacks;
    bool is_needed = (saving->is_wanted || saving->is_hurried || saving->is_flawed ||
                      replica_owes_erasure(replica)) &&
                     replica->now_ms >= saving->durable_ms + AUDIT_GRACE_MS;
    if (callbacks->first_unaudited == nullptr || is_needed || space_ends_holds(replica) ||
        saving->log_bytes > held_log_bytes(replica)) {
        return false;
    }
    cs_slot first = callbacks->first_unaudited(callbacks->context);
    return first != 0 && first <= saving->head.slot;
}

/* A member that had to install a snapshot after its restart would lose its history (S12). */
static struct wal_keep find_keep(const struct replica *replica)
{
    const struct space *space = &replica->space;
    struct wal_keep keep = {.slot = replica->saving.head.slot,
                            .bytes_max = ABSENT_LOG_BYTES};
    for (uint32_t member_index = 0; member_index < PAXOS_MEMBERS_MAX; member_index++) {
        const struct paxos_member member = paxos_member_of(replica->core, member_index);
        cs_slot held = member.durable < member.decided ? member.durable : member.decided;
        if (mask_has(replica->view.peers, member_index) && member.is_known &&
            replica->now_ms < member.heard_ms + replica->settings.absence_ms &&
            held >= replica->saving.compacted && held < keep.slot) {
            keep.slot = held;
        }
    }
    uint64_t share_bytes = space->budget.log_bytes_max / ABSENT_LOG_SHARE;
    if (space->capacity_bytes > 0 && share_bytes < keep.bytes_max) {
        keep.bytes_max = share_bytes;
    }
    bool is_affordable =
        replica->has_space && !space->budget.is_short && !space->budget.is_crowded;
    return replica->settings.absence_ms > 0 && is_affordable ? keep : (struct wal_keep){};
}

/* The snapshot's slot may be decided by the other nodes and not yet be durable here. */
static void compact_log(struct replica *replica)
{
    struct saving *saving = &replica->saving;
    // Writes take priority over readers (S10), and so does the ability to restart.
    if (space_ends_holds(replica) || saving->damage[0] != '\0') {
        saving->held_until_ms = 0;
        saving->backup_until_ms = 0;
    }
    if (replica->now_ms < saving->backup_until_ms) {
        return; // a backup reads the previous snapshot
    }
    if (is_awaited(replica)) {
        return;
    }
    if (awaits_audit(replica)) {
        return;
    }
    if (replica->view.durable < saving->head.slot ||
        replica->now_ms < saving->held_until_ms) {
        return;
    }
    // The log is compacted only up to a durable snapshot of decided and applied slots (S5).
    CHECK(saving->stage == SAVE_DURABLE);
    CHECK(saving->head.slot > saving->base.slot);
    CHECK(saving->head.slot <= replica->applied);
    CHECK(saving->head.slot <= replica->view.decided);
    struct wal_base base = snapshot_base_of(&saving->head);
    base.keep = replica_owes_erasure(replica)
                    ? (struct wal_keep){.erased_slot = kv_erased_slot(replica->kv)}
                    : find_keep(replica);
    saving->stage = SAVE_COMPACTING;
    replica->callbacks.set_base(replica->callbacks.context, &base);
}

struct wal_base replica_next_base(const struct replica *replica)
{
    const struct saving *saving = &replica->saving;
    return saving->stage == SAVE_COMPACTING ? snapshot_base_of(&saving->head)
                                            : saving->base;
}

void saves_note_compacted(struct replica *replica)
{
    struct saving *saving = &replica->saving;
    CHECK(saving->stage == SAVE_COMPACTING);
    CHECK(saving->log_bytes >= saving->log_bytes_at_begin);
    saving->stage = SAVE_NONE;
    saving->is_hurried = saving->is_flawed = false;
    saving->damage[0] = '\0';
    saving->base = snapshot_base_of(&saving->head);
    saving->base_revision = saving->head.revision;
    saving->base_bytes = saving->head.file_bytes;
    saving->base_ms = replica->now_ms;
    saving->log_bytes -= saving->log_bytes_at_begin;
    replica->stats.snapshots++;
    history_chain_note_compacted(&saving->history);
    space_note_compacted(replica);
}

bool saves_is_writing(const struct saving *saving)
{
    return saving->stage == SAVE_WALKING || saving->stage == SAVE_WRITING;
}

static void stop(struct replica *replica)
{
    struct saving *saving = &replica->saving;
    kv_save_abandon(replica->kv);
    buffer_fini(&saving->records);
    saving->unwritten_bytes = 0;
    saving->stage = SAVE_NONE;
    saving->is_wanted = true; // it is still needed
}

void saves_abandon(struct replica *replica)
{
    if (saves_is_writing(&replica->saving)) {
        send_order(replica, (struct snapshot_order){.kind = ORDER_ABANDON});
        stop(replica);
    }
}

void saves_take_notice(struct replica *replica, const struct snapshot_notice *notice)
{
    struct saving *saving = &replica->saving;
    if (!saves_is_writing(saving) || notice->cookie != saving->number) {
        return;
    }
    if (notice->kind == NOTICE_WRITTEN) {
        saving->unwritten_bytes -= notice->bytes;
        saving->written_ms = replica->now_ms;
    } else if (notice->kind == NOTICE_FINISHED) {
        saving->head = notice->head;
        saving->stage = SAVE_DURABLE;
        saving->durable_ms = replica->now_ms;
        plan_history(replica);
    } else if (notice->kind == NOTICE_ABORTED) {
        const struct replica_budget *budget = &replica->space.budget;
        bool is_urgent = budget->wants_snapshot && !budget->is_crowded;
        stop(replica);
        saving->retry_at_ms = replica->now_ms + (is_urgent ? RETRY_SOON_MS : RETRY_MS);
    }
}

void saves_flush(struct replica *replica, bool is_busy)
{
    const struct catch_up_facts facts = find_catch_up_facts(replica);
    catch_up_step(&replica->saving.catch_up, &facts);
    note_applied(replica);
    if (replica->saving.stage == SAVE_NONE && is_time(replica)) {
        begin(replica);
    }
    if (pending_bytes(&replica->saving) / 3 >
        pending_bytes_max()) { // writes could not wait
        saves_abandon(replica);
        replica->saving.retry_at_ms = replica->now_ms + RETRY_MS;
    }
    size_t bytes = slice_bytes(replica, is_busy);
    if (bytes > 0) {
        walk(replica, bytes);
    } else if (replica->saving.records.bytes >= ORDER_BYTES) {
        send_records(replica); // old values that writes have saved
    }
    save_history(replica);
    if (replica->saving.stage == SAVE_DURABLE &&
        !history_chain_is_writing(&replica->saving.history)) {
        compact_log(replica);
    }
}
