/*
 * verdict.c - the whole history: it goes to the judges of lincheck, and each revision must be some
 * write's.
 */
#include "sim/world.h"

#include "base/check.h"
#include "lincheck/fast.h"
#include "lincheck/implied.h"

#include <stdlib.h>

#define NOBODY UINT32_MAX

enum {
    SEARCH_STEPS_MAX = 40000000, // of one key: past it "undecided", which is a failure
};

/* ---- operations as lincheck knows them ----------------------------------------------- */

static uint32_t outcome_of(enum cs_status status)
{
    static const uint32_t outcomes[CS_STATUS_COUNT] = {
        [CS_OK] = LINCHECK_FOUND,         [CS_CREATED] = LINCHECK_CREATED,
        [CS_UPDATED] = LINCHECK_UPDATED,  [CS_DELETED] = LINCHECK_DELETED,
        [CS_NOT_FOUND] = LINCHECK_ABSENT, [CS_PRECONDITION] = LINCHECK_REFUSED,
    };
    return outcomes[status];
}

static uint32_t condition_of(const struct sim_operation *operation)
{
    switch ((enum command_condition)operation->condition) {
    case COMMAND_IF_ABSENT:
        return LINCHECK_IF_ABSENT;
    case COMMAND_IF_EXISTS:
        return LINCHECK_IF_EXISTS;
    case COMMAND_IF_REVISION:
        return LINCHECK_IF_REVISION;
    case COMMAND_ALWAYS:
    case COMMAND_CONDITIONS:
        return LINCHECK_ALWAYS;
    }
    return LINCHECK_ALWAYS;
}

static void add(struct history *history, const struct lincheck_operation *entry)
{
    if (2 * history->linear_count + 2 > history->linear_capacity) { // for implied_add()
        history->linear_capacity = history->linear_capacity * 2 + 2048;
        history->linear =
            realloc(history->linear, history->linear_capacity * sizeof *history->linear);
        CHECK(history->linear != NULL);
    }
    history->linear[history->linear_count++] = *entry;
}

/* What every entry of an operation has. Local reads may see any earlier state. */
static struct lincheck_operation
begin_entry(const struct sim_operation *operation, uint32_t index, uint32_t key)
{
    bool is_local =
        !op_is_write(operation->operation) && operation->consistency == REQUEST_LOCAL;
    return (struct lincheck_operation){
        .id = index,
        .key = key,
        .invoked = is_local ? 0 : operation->invoked,
        .returned = is_local ? UINT64_MAX : operation->returned,
        .value = index,
        .seen = operation->revision,
    };
}

/* A key that was found. Another answer may say which put has written it: then this is a read. */
static void add_found(struct history *history,
                      struct lincheck_operation *entry,
                      uint64_t revision,
                      uint64_t version)
{
    const struct key_fact *fact = history_fact(history, revision, (uint32_t)entry->key);
    entry->revision = revision;
    entry->version = version;
    if (fact != NULL && fact->operation != NOBODY && entry->kind == LINCHECK_GET) {
        entry->outcome = LINCHECK_FOUND;
        entry->value = fact->operation;
    } else {
        entry->kind = LINCHECK_TOUCH;
        entry->condition = LINCHECK_IF_ABSENT;
        entry->outcome = LINCHECK_REFUSED;
    }
    add(history, entry);
}

/* The last that was told of the key is a put, and nobody was told of a delete. */
static bool has_expired(const struct world *world, const struct sim_operation *read)
{
    const struct history *history = &world->history;
    const struct key_fact *fact = NULL;
    for (uint64_t i = read->revision; i > 0 && fact == NULL; i--) {
        fact = history_fact(history, i, read->key);
    }
    return fact != NULL && fact->operation != NOBODY &&
           history->operations[fact->operation].options.ttl_ms > 0;
}

static void
add_read(struct world *world, const struct sim_operation *operation, uint32_t index)
{
    bool is_touch = operation->operation == OP_TOUCH;
    struct lincheck_operation entry = begin_entry(operation, index, operation->key);
    entry.kind = is_touch ? LINCHECK_TOUCH : LINCHECK_GET;
    if (operation->status == CS_OK) {
        bool has_life = is_touch && operation->parts.number > 0;
        uint64_t until_ms = operation->earliest_ms + operation->parts.number;
        entry.expires = has_life ? times_point(world, until_ms) : 0;
        add_found(&world->history, &entry, operation->item_revision, operation->version);
    } else if (operation->status == CS_NOT_FOUND) {
        entry.outcome = LINCHECK_ABSENT;
        world->stats->workload.asks[ASK_GONE] += has_expired(world, operation);
        add(&world->history, &entry);
    }
}

/* A list is one read of each key in its range. */
static void
add_list(struct world *world, const struct sim_operation *operation, uint32_t index)
{
    struct history *history = &world->history;
    const struct request_parts *parts = &operation->parts;
    const struct seen_item *seen = &history->seen[parts->seen_first];
    char first_name[KEY_NAME_BYTES];
    char last_name[KEY_NAME_BYTES];
    char name[KEY_NAME_BYTES];
    struct cs_view first = options_key_name(operation->options.other_key, first_name);
    bool is_cut = parts->has_more && parts->seen_count > 0;
    uint32_t last_key = is_cut ? seen[parts->seen_count - 1].key : 0;
    struct cs_view last = options_key_name(last_key, last_name);
    uint32_t found = 0;
    for (uint32_t i = 0; i < parts->seen_count; i++) {
        struct lincheck_operation entry = begin_entry(operation, index, seen[i].key);
        entry.kind = LINCHECK_GET;
        add_found(history, &entry, seen[i].revision, seen[i].version);
    }
    for (uint32_t key = 0; key < world->swarm.key_count; key++) {
        struct cs_view own = options_key_name(key, name);
        bool is_outside =
            (operation->options.has_after && view_compare(own, first) <= 0) ||
            (is_cut && view_compare(own, last) > 0);
        bool is_found = false;
        for (uint32_t i = 0; i < parts->seen_count; i++) {
            is_found = is_found || seen[i].key == key;
        }
        found += is_found && !is_outside;
        if (!is_found && !is_outside) {
            struct lincheck_operation entry = begin_entry(operation, index, key);
            entry.kind = LINCHECK_GET;
            entry.outcome = LINCHECK_ABSENT;
            add(history, &entry);
        }
    }
    if (found != parts->seen_count || (parts->has_more && found == 0)) {
        report_fail(world, "answer", NULL, 0, NO_BALLOT,
                    "#%u lists %u keys, of which %u lie in its range", index,
                    parts->seen_count, found);
    }
}

/* When the key may go by itself, as a point of the world's order; 0: never. */
static uint64_t expiry_of(const struct world *world,
                          const struct sim_operation *operation)
{
    const struct request_options *options = &operation->options;
    bool has_life = options->ttl_ms > 0 || options->keeps; // it keeps any life time
    return has_life ? times_point(world, operation->earliest_ms + options->ttl_ms) : 0;
}

static void
add_write(struct world *world, const struct sim_operation *operation, uint32_t index)
{
    struct history *history = &world->history;
    bool is_told = history_is_executed(operation);
    bool is_delete = operation->operation == OP_DELETE;
    struct lincheck_operation entry = begin_entry(operation, index, operation->key);
    entry.kind = is_delete ? LINCHECK_DELETE : LINCHECK_PUT;
    entry.condition = condition_of(operation);
    entry.condition_revision = operation->condition_revision;
    entry.outcome = is_told ? outcome_of(operation->status) : LINCHECK_UNKNOWN;
    entry.revision =
        operation->status == CS_DELETED ? operation->revision : operation->item_revision;
    entry.version = operation->version;
    entry.expires = is_delete ? 0 : expiry_of(world, operation);
    add(history, &entry);
    if (operation->operation != OP_TXN || entry.outcome == LINCHECK_REFUSED) {
        return;
    }
    bool deletes = operation->options.other_operation == OP_DELETE;
    entry.key = operation->options.other_key;
    entry.kind = deletes ? LINCHECK_DELETE : LINCHECK_PUT;
    entry.condition = LINCHECK_ALWAYS;
    entry.outcome =
        is_told ? outcome_of(operation->parts.other_status) : LINCHECK_UNKNOWN;
    entry.revision = operation->revision;
    entry.version = operation->parts.other_version;
    entry.expires = 0;
    add(history, &entry);
}

static void add_to_history(struct world *world, uint32_t index)
{
    struct sim_operation *first = &world->history.operations[index];
    bool has_attempts = first->session != 0 || first->options.is_once;
    if (first->is_again || first->operation == OP_SESSION || first->key >= KEYS_MAX ||
        history_is_void(world, first)) {
        return; // its first attempt stands for it; no key; nothing was done
    }
    const struct sim_operation whole = has_attempts ? sessions_fold(first) : *first;
    if (options_is_vague(&whole)) {
        return;
    }
    if (options_is_write(&whole)) {
        add_write(world, &whole, index);
    } else if (!history_is_executed(&whole)) {
        return;
    } else if (whole.operation == OP_LIST) {
        add_list(world, &whole, index);
    } else {
        add_read(world, &whole, index);
    }
}

/* ---- the judges ---------------------------------------------------------------------- */

static void note_steps(struct world *world, uint64_t steps)
{
    struct stats *stats = world->stats;
    stats->search_steps += steps;
    if (steps > stats->search_steps_most) {
        stats->search_steps_most = steps;
        stats->search_seed = world->seed;
    }
}

/* In the order that the answers tell. */
static void replay(struct world *world)
{
    struct fast_result result;
    const struct lincheck_operation *operations = world->history.linear;
    if (fast_check(operations, world->history.linear_count, &result)) {
        return;
    }
    uint64_t first = operations[result.operations[0]].id;
    uint64_t last = operations[result.operations[result.operation_count - 1]].id;
    report_fail(world, "lincheck-I12", NULL, 0, NO_BALLOT,
                "linearizability of k%llu: #%llu after #%llu: %s (revision %llu)",
                (unsigned long long)operations[result.operations[0]].key,
                (unsigned long long)last, (unsigned long long)first, result.sentence,
                (unsigned long long)result.revision);
}

static void search(struct world *world)
{
    struct history *history = &world->history;
    struct lincheck_result result;
    for (size_t i = 0; i < history->linear_count; i++) {
        bool is_local = history->linear[i].returned == UINT64_MAX;
        if (!is_local) {
            lincheck_add(history->lincheck, &history->linear[i]);
        }
    }
    enum lincheck_verdict verdict =
        lincheck_run(history->lincheck, SEARCH_STEPS_MAX, &result);
    note_steps(world, result.step_count);
    if (verdict != LINCHECK_PASSED) {
        report_fail(world, "lincheck-I12", NULL, 0, NO_BALLOT,
                    "linearizability of k%llu %s: no order explains #%llu (%u of %u "
                    "operations in order before it)",
                    (unsigned long long)result.key, lincheck_verdict_name(verdict),
                    (unsigned long long)result.stuck_id, result.explained,
                    result.operation_count);
    }
}

/* ---- each revision is a write's ------------------------------------------------------ */

/* How many revisions it may have made that nobody was told of: its own, and its key's expiry. */
static uint32_t count_untold(const struct world *world,
                             const struct sim_operation *operation)
{
    bool is_write = op_is_write(operation->operation) && !operation->is_again &&
                    operation->operation != OP_SESSION &&
                    operation->operation != OP_TOUCH;
    if (!is_write || history_is_void(world, operation)) {
        return 0;
    }
    bool has_attempts = operation->session != 0 || operation->options.is_once;
    bool is_told = has_attempts ? operation->is_told : history_is_executed(operation);
    bool may_expire = operation->options.ttl_ms > 0 || operation->options.keeps;
    bool is_untold = !is_told && operation->made_revision == 0;
    return (uint32_t)is_untold + (uint32_t)may_expire;
}

static bool is_told(const struct history *history, uint64_t revision)
{
    for (uint32_t key = 0; key < KEYS_ALL; key++) {
        if (history_fact(history, revision, key) != NULL) {
            return true;
        }
    }
    return false;
}

/*
 * I15 without a reader: a write that was refused for certain, took effect all the same and was
 * overwritten unread leaves a gap that no other write explains.
 */
static void judge_gaps(struct world *world)
{
    const struct history *history = &world->history;
    uint64_t last = history->fact_count == 0 ? 0 : history->fact_count - 1;
    uint64_t told = 0;
    uint64_t untold = 0;
    for (uint64_t revision = 1; revision < history->fact_count; revision++) {
        told += is_told(history, revision);
    }
    for (uint32_t i = 0; i < history->count; i++) {
        const struct sim_operation *operation = &history->operations[i];
        last = history_is_executed(operation) && operation->revision > last
                   ? operation->revision
                   : last;
        untold += count_untold(world, operation);
    }
    if (last - told > untold) {
        report_fail(world, "I15", NULL, 0, NO_BALLOT,
                    "of %llu revisions %llu were told; only %llu writes may have made "
                    "the others",
                    (unsigned long long)last, (unsigned long long)told,
                    (unsigned long long)untold);
    }
}

void history_judge(struct world *world)
{
    struct history *history = &world->history;
    if (world->swarm.has_etcd) {
        etcd_judge(world);                   // its writes are not in this history
    } else if (world->promises == nullptr) { // nor are those of that world
        judge_gaps(world);
    }
    folders_judge(world);
    history->linear_count = 0;
    for (uint32_t i = 0; i < history->count; i++) {
        add_to_history(world, i);
    }
    history->linear_count = implied_add(history->linear, history->linear_count);
    replay(world);
    search(world);
}
