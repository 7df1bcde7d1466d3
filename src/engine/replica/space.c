/*
 * space.c - keeps the node within its disk budget (S10). Without space for the next snapshot the
 * log could never be compacted again, and the disk would stay full.
 *
 * Measuring can block, so the snapshot worker does it. budget.c divides the volume. This file
 * passes the state's limit to the other nodes (S9), and the log's limit to the log.
 */
#include "base/extremes.h"
#include "engine/replica/internal.h"

enum {
    ASK_MS = 1000,
    ASK_TIGHT_MS = 100,
    CONFIRM_MS = 200,
    ASK_GROWTH_BYTES = 4 * 1024 * 1024, // of the state, so that the reserve keeps up (W9)
    TIGHT_SEGMENTS = 4,                 // the log is this close to its limit
};

/* True if no snapshot can begin before the log has taken more records. */
static bool has_nothing_to_save(const struct replica *replica)
{
    return replica->applied <= replica->saving.base.slot || replica_is_behind(replica) ||
           replica_is_receiving(replica);
}

/* The log's limit while a commit waits. It gets its reserve only if waiting would not help. */
static uint64_t find_waiting_bytes(const struct replica *replica)
{
    const struct space *space = &replica->space;
    const struct saving *saving = &replica->saving;
    uint64_t bytes = space->budget.log_bytes_max;
    uint64_t segment_bytes = replica->settings.segment_bytes;
    bool is_idle = saving->stage == SAVE_NONE;
    if (saving->stage == SAVE_DURABLE && replica->view.durable < saving->head.slot) {
        return UINT64_MAX; // the snapshot has its space, and waits for the log
    }
    if (is_idle && space->budget.is_stuck) {
        return UINT64_MAX; // for deletes
    }
    if (space->usage.log_count == 1 && bytes < space->usage.log_bytes + segment_bytes) {
        return space->usage.log_bytes + segment_bytes; // a single segment is never freed
    }
    // Only readers keep a durable snapshot from freeing space, and the reserve ends their hold.
    bool takes_reserve =
        is_idle ? has_nothing_to_save(replica) : saving->stage == SAVE_DURABLE;
    return bytes + (takes_reserve ? segment_bytes : 0);
}

/* False while the state is missing or about to be replaced, so that its size says nothing. */
static bool may_free_reserve(const struct replica *replica)
{
    return replica_has_state(replica) && !replica_is_receiving(replica);
}

/* Each measurement frees one segment, because removing many at once would stall commits (W8). */
static uint64_t find_ready_max(const struct replica *replica)
{
    const struct space *space = &replica->space;
    uint64_t count =
        space->usage.ready_bytes / larger(replica->settings.segment_bytes, 1);
    return may_free_reserve(replica) ? larger(space->budget.ready_max, minus(count, 1))
                                     : 0;
}

static void limit_log(struct replica *replica)
{
    struct space *space = &replica->space;
    const struct replica_budget *budget = &space->budget;
    const struct wal_limit limit = {
        .bytes = budget->log_bytes_max,
        .waiting_bytes = find_waiting_bytes(replica),
        .owned_bytes = budget->owned_log_bytes,
        .ready_count = budget->ready_count,
        .ready_max = find_ready_max(replica),
        .early_count = replica->chores.prepares_early ? 1 : 0,
        .snapshot_bytes = budget->is_short ? budget->snapshot_bytes : 0,
    };
    if (memcmp(&limit, &space->log_limit, sizeof limit) != 0) {
        space->log_limit = limit;
        replica->callbacks.limit_log(replica->callbacks.context, &limit);
    }
}

uint64_t replica_reserve_bytes(const struct replica *replica)
{
    bool is_full = !replica->has_space || replica->snapshot_error[0] != '\0';
    uint64_t snapshot_bytes = budget_snapshot_bytes(
        &(struct budget_facts){.state_bytes = kv_bytes(replica->kv),
                               .session_count = kv_session_count(replica->kv),
                               .deletion_bytes = kv_deletion_bytes(replica->kv)});
    const struct snapshot_usage *usage = &replica->space.usage;
    uint64_t owned_bytes = minus(usage->snapshot_bytes, usage->base_bytes);
    return is_full ? UINT64_MAX
                   : minus(snapshot_bytes, owned_bytes) +
                         minus(replica->settings.segment_bytes, usage->ready_bytes);
}

void space_flush(struct replica *replica)
{
    struct space *space = &replica->space;
    if (replica->callbacks.order_snapshot != nullptr && !space->is_asking &&
        (replica->now_ms >= space->ask_at_ms ||
         kv_bytes(replica->kv) > space->asked_bytes + ASK_GROWTH_BYTES)) {
        const struct snapshot_order measure = {
            .kind = ORDER_MEASURE,
            .slot = replica->saving.base.slot,
            .reserve_bytes = space->budget.reserve_bytes,
            .reserve_bytes_max =
                may_free_reserve(replica) ? space->budget.reserve_bytes_max : 0,
        };
        space->is_asking = true;
        space->asked_bytes = kv_bytes(replica->kv);
        space->ask_at_ms = replica->now_ms + ASK_MS;
        replica->callbacks.order_snapshot(replica->callbacks.context, &measure);
    }
    if (space->capacity_bytes > 0 && replica->callbacks.limit_log != nullptr) {
        limit_log(replica);
    }
}

/*
 * A measurement comes out too low if a file grows or is removed meanwhile. So a lower capacity
 * counts only when a later measurement confirms it. One that follows at once could meet the same
 * removal, whose space the volume shows as another program's.
 */
static void
note_usage(struct space *space, const struct snapshot_notice *notice, uint64_t now_ms)
{
    uint64_t bytes = notice->bytes + snapshot_usage_sum(&notice->usage);
    if (now_ms >= space->confirm_at_ms) {
        space->capacity_bytes = space->measured_bytes;
        space->measured_bytes = 0;
        space->confirm_at_ms = now_ms + CONFIRM_MS;
    }
    space->measured_bytes = larger(space->measured_bytes, bytes);
    space->capacity_bytes = larger(space->capacity_bytes, bytes);
    space->usage = notice->usage;
    space->free_bytes = notice->bytes;
    space->usage.other_bytes =
        minus(notice->usage.other_bytes, space->capacity_bytes - bytes);
}

static bool is_tight(const struct replica *replica)
{
    const struct space *space = &replica->space;
    uint64_t segment_bytes = replica->settings.segment_bytes;
    return space->budget.is_short ||
           space->measured_bytes + segment_bytes <= space->capacity_bytes ||
           space->usage.log_bytes + TIGHT_SEGMENTS * segment_bytes >
               space->budget.log_bytes_max;
}

void space_take_notice(struct replica *replica, const struct snapshot_notice *notice)
{
    struct space *space = &replica->space;
    space->is_asking = false;
    if (notice->bytes == UINT64_MAX) {
        return; // not known
    }
    note_usage(space, notice, replica->now_ms);
    const struct budget_facts facts = {
        .capacity_bytes = space->capacity_bytes,
        .segment_bytes = replica->settings.segment_bytes,
        .log_bytes = space->usage.log_bytes,
        .log_count = space->usage.log_count,
        .ready_bytes = space->usage.ready_bytes,
        .base_bytes = replica->saving.base_bytes,
        .base_file_bytes = space->usage.base_bytes,
        .snapshot_file_bytes = space->usage.snapshot_bytes,
        .other_bytes = space->usage.other_bytes,
        .memory_bytes = replica->settings.state_bytes_max,
        .state_bytes = kv_bytes(replica->kv),
        .session_count = kv_session_count(replica->kv),
        .deletion_bytes = kv_deletion_bytes(replica->kv),
        .is_starting = !space->has_fitted,
    };
    bool was_crowded = space->budget.is_crowded;
    uint64_t reserved_bytes = space->budget.reserve_bytes;
    space->budget = budget_of(&facts);
    if (space->budget.reserve_bytes > reserved_bytes) {
        space->ask_at_ms = 0; // the next order reserves the space
    }
    space->has_fitted = space->has_fitted || !space->budget.is_crowded;
    if (was_crowded && !space->budget.is_crowded) {
        replica->saving.retry_at_ms = 0; // an aborted snapshot fits now
    }
    if (is_tight(replica) && space->ask_at_ms > replica->now_ms + ASK_TIGHT_MS) {
        space->ask_at_ms = replica->now_ms + ASK_TIGHT_MS;
    }
    reports_set_disk(replica, space->budget.state_bytes_max);
}

void space_note_compacted(struct replica *replica)
{
    replica->space.budget.wants_snapshot = false;
    replica->space.ask_at_ms = 0;
}

bool space_fits_snapshot(const struct replica *replica, uint64_t bytes)
{
    const struct space *space = &replica->space;
    const struct snapshot_usage *usage = &space->usage;
    return space->capacity_bytes == 0 ||
           usage->log_bytes + usage->ready_bytes + usage->base_bytes + bytes <=
               space->capacity_bytes;
}

uint64_t space_log_room(const struct replica *replica)
{
    // The log's first and last segments are only partly in use.
    return minus(replica->space.budget.log_bytes_max,
                 2 * replica->settings.segment_bytes);
}

/* A per-user quota shows only in a snapshot or a segment that fails within the budget. */
uint64_t space_history_room(const struct replica *replica)
{
    const struct space *space = &replica->space;
    bool is_log_refused =
        !replica->has_space && space->usage.log_bytes + replica->settings.segment_bytes <=
                                   space->budget.log_bytes_max;
    if (is_log_refused || replica->snapshot_error[0] != '\0') {
        return 0;
    }
    return space->capacity_bytes > 0 ? space->budget.history_bytes_max : UINT64_MAX;
}

bool space_allows_delay(const struct replica *replica)
{
    const struct space *space = &replica->space;
    return space->capacity_bytes == 0 ||
           (!is_tight(replica) && space->usage.ready_bytes > 0 &&
            space->usage.log_bytes < space->budget.log_bytes_max / 3 * 2);
}

bool space_ends_holds(const struct replica *replica)
{
    const struct space *space = &replica->space;
    bool is_in_reserve = space->usage.log_bytes > space->budget.log_bytes_max;
    bool has_next = space->usage.ready_bytes > 0 &&
                    space->usage.log_bytes + replica->settings.segment_bytes <=
                        space->budget.log_bytes_max;
    return space->usage.log_count > 1 && !has_next &&
           (is_in_reserve || !replica->has_space);
}

bool space_is_for_deletes(const struct replica *replica)
{
    return replica->space.budget.is_stuck && replica->space.usage.ready_bytes == 0;
}
