#include "engine/replica/budget.h"

#include "base/extremes.h"
#include "base/limits.h"
#include "engine/replica/inspect.h"
#include "engine/wal/spares.h"

enum {
    MEBIBYTE = 1048576,
    // The log needs one segment to write to, one that a snapshot frees meanwhile, and one in
    // reserve: a snapshot replaces the log only once its slot is durable there (S4).
    WORKING_SEGMENTS = 2,
    LOG_SEGMENTS = WORKING_SEGMENTS + 1,
    // A snapshot pads each chunk of 1 MiB or more to 4 KiB, indexes it, and adds a parity chunk of
    // up to 2 MiB to each 64: less than 1/27 of its records.
    OVERHEAD_PART = 27,
    ENDS_BYTES = 2 * MEBIBYTE + 256 * 1024, // its headers and its last parity chunk
    SESSION_BYTES = 64 + LIMIT_SESSION_RESULTS * 48, // of a record, at most
    // A snapshot can hold this much beyond the state's limit, because no limit refuses it.
    UNREFUSED_BYTES = LIMIT_SESSIONS * SESSION_BYTES + LIMIT_DELETIONS_BYTES +
                      2 * REPLICA_ANSWERS_BYTES,
    SMALL_STATE_BYTES = 4 * MEBIBYTE, // the limit if the volume is too small for that
    // The reserve lets the state grow by a part and a fixed size. Overwrites in flight count as
    // growth, so the fixed size is that of several large values.
    GROWTH_PART = 4,
    GROWTH_BYTES = 16 * MEBIBYTE,
    RESERVE_STEP_BYTES = 4 * MEBIBYTE,
    OTHERS_PART = 10,      // of the capacity: less may be the file system's own data
    STEP_BYTES = MEBIBYTE, // the limit is rounded to this, to keep reports rare
};

static uint64_t file_bytes_of(uint64_t record_bytes)
{
    return record_bytes + record_bytes / OVERHEAD_PART + ENDS_BYTES;
}

static uint64_t record_bytes_in(uint64_t file_bytes)
{
    return minus(file_bytes, ENDS_BYTES) / (OVERHEAD_PART + 1) * OVERHEAD_PART;
}

/* The size of the records that kv_bytes() does not count. */
static uint64_t uncounted_bytes(const struct budget_facts *facts)
{
    return facts->session_count * SESSION_BYTES + facts->deletion_bytes;
}

static uint64_t find_base_bytes(const struct budget_facts *facts)
{
    return larger(facts->base_bytes, facts->base_file_bytes);
}

static bool is_confined(const struct budget_facts *facts)
{
    uint64_t owned = facts->log_bytes + facts->ready_bytes + facts->snapshot_file_bytes;
    return facts->capacity_bytes < owned + facts->segment_bytes &&
           facts->other_bytes > facts->capacity_bytes / OTHERS_PART;
}

/*
 * The largest snapshot that the volume allows. Beside two of them, the log gets half the state's
 * size more than it needs. Otherwise every segment would cost a full snapshot. But space that
 * the log or the snapshots already own stays theirs (W9).
 */
static uint64_t find_snapshot_max(const struct budget_facts *facts)
{
    uint64_t shared = minus(facts->capacity_bytes, LOG_SEGMENTS * facts->segment_bytes);
    uint64_t bytes = shared / 5 * 2 + file_bytes_of(UNREFUSED_BYTES) / 5;
    bytes = is_confined(facts) ? larger(bytes, facts->snapshot_file_bytes / 2) : bytes;
    shared = smaller(shared,
                     minus(facts->capacity_bytes, facts->log_bytes + facts->ready_bytes));
    return smaller(smaller(bytes, shared / 2), minus(shared, find_base_bytes(facts)));
}

/* The snapshot's share of a volume that allows the state to grow by a quarter (W9). */
static uint64_t find_reserve_bytes(const struct budget_facts *facts)
{
    uint64_t state = facts->state_bytes + facts->state_bytes / GROWTH_PART + GROWTH_BYTES;
    // Operators size a per-user quota, which the node cannot see, by the memory limit (S1).
    if (facts->memory_bytes > 0 && state > facts->memory_bytes) {
        state = larger(facts->memory_bytes, facts->state_bytes);
    }
    return (file_bytes_of(state + UNREFUSED_BYTES) / RESERVE_STEP_BYTES + 1) *
           RESERVE_STEP_BYTES;
}

static uint64_t find_state_max(const struct budget_facts *facts)
{
    uint64_t records = record_bytes_in(find_snapshot_max(facts));
    uint64_t small = smaller(SMALL_STATE_BYTES, minus(records, uncounted_bytes(facts)));
    return larger(minus(records, UNREFUSED_BYTES) / STEP_BYTES * STEP_BYTES, small);
}

/*
 * A crowded node keeps its prepared segments, because the program that fills the volume would take
 * their space, too. It releases them if its own start created them, or after deletes.
 */
static uint64_t find_crowded_log_max(const struct budget_facts *facts,
                                     const struct replica_budget *budget)
{
    uint64_t left =
        minus(facts->capacity_bytes, find_base_bytes(facts) + budget->snapshot_bytes);
    bool has_shrunk = budget->snapshot_bytes < facts->base_bytes;
    if ((facts->is_starting || has_shrunk) && facts->log_bytes <= left) {
        return smaller(budget->log_bytes_max, left);
    }
    return facts->log_bytes + facts->ready_bytes;
}

uint64_t budget_snapshot_bytes(const struct budget_facts *facts)
{
    return file_bytes_of(facts->state_bytes + uncounted_bytes(facts));
}

/* The log keeps ready what it grows by during two snapshots (S1). */
static void plan_reserve(const struct budget_facts *facts, struct replica_budget *budget)
{
    uint64_t reserve = find_reserve_bytes(facts);
    uint64_t room = find_snapshot_max(facts) / STEP_BYTES * STEP_BYTES;
    budget->reserve_bytes = budget->is_short ? 0 : smaller(reserve, room);
    budget->ready_count =
        WORKING_SEGMENTS + facts->state_bytes / 3 * 2 / larger(facts->segment_bytes, 1);
    budget->is_confined = is_confined(facts);
    // A confined node cannot get space back, so it keeps enough for the state to double.
    uint64_t factor = budget->is_confined ? 2 : 1;
    budget->reserve_bytes_max = factor * reserve;
    budget->ready_max =
        factor * (budget->ready_count + budget->ready_count / GROWTH_PART);
}

/* The history gets the space that the next snapshot and the log's next segments leave (S16). */
static uint64_t find_history_max(const struct budget_facts *facts,
                                 const struct replica_budget *budget)
{
    uint64_t files = facts->log_bytes + facts->ready_bytes;
    uint64_t ahead =
        larger(facts->ready_bytes, budget->ready_count * facts->segment_bytes);
    uint64_t log =
        smaller(facts->log_bytes + ahead, budget->log_bytes_max) + facts->segment_bytes;
    uint64_t snapshots = larger(facts->snapshot_file_bytes,
                                find_base_bytes(facts) + budget->snapshot_bytes);
    return minus(facts->capacity_bytes, larger(log, files) + snapshots);
}

struct replica_budget budget_of(const struct budget_facts *facts)
{
    uint64_t capacity = facts->capacity_bytes;
    uint64_t segment = facts->segment_bytes;
    uint64_t base = find_base_bytes(facts);
    uint64_t files = facts->log_bytes + facts->ready_bytes;
    uint64_t next = budget_snapshot_bytes(facts);
    uint64_t largest = larger(next, find_snapshot_max(facts));
    uint64_t for_snapshots =
        larger(largest + larger(base, largest), facts->snapshot_file_bytes);
    uint64_t for_log = minus(capacity, for_snapshots);
    bool can_cycle = for_log >= WORKING_SEGMENTS * segment;
    struct replica_budget budget = {
        .log_bytes_max =
            can_cycle ? larger(for_log - segment, WORKING_SEGMENTS * segment) : files,
        .snapshot_bytes = next,
        .needed_bytes = LOG_SEGMENTS * segment + next + larger(base, next),
        .is_crowded = files + base + next > capacity,
    };
    if (budget.is_crowded) {
        budget.log_bytes_max = find_crowded_log_max(facts, &budget);
    }
    uint64_t kept = larger(facts->log_bytes, smaller(files, budget.log_bytes_max));
    budget.is_stuck = !can_cycle || kept + base + next > capacity;
    budget.is_short = budget.is_stuck || capacity < budget.needed_bytes;
    budget.state_bytes_max = budget.is_short ? UINT64_MAX : find_state_max(facts);
    bool is_log_long =
        facts->log_count > 1 && facts->log_bytes > budget.log_bytes_max / 2;
    plan_reserve(facts, &budget);
    budget.history_bytes_max = find_history_max(facts, &budget);
    budget.wants_snapshot = is_log_long || facts->base_bytes > largest ||
                            facts->base_bytes / 2 > next ||
                            spares_is_excess(facts->base_bytes, budget.reserve_bytes_max);
    // On a confined node, another program would take a released segment.
    bool releases = budget.is_crowded || (budget.is_short && !budget.is_confined);
    budget.owned_log_bytes = releases ? 0 : larger(for_log, files);
    return budget;
}

uint64_t budget_capacity_min(uint64_t segment_bytes)
{
    // The inverse of find_snapshot_max().
    uint64_t snapshot = file_bytes_of(UNREFUSED_BYTES + SMALL_STATE_BYTES);
    uint64_t shared = (5 * snapshot - file_bytes_of(UNREFUSED_BYTES)) / 2 + STEP_BYTES;
    return LOG_SEGMENTS * segment_bytes + shared;
}
