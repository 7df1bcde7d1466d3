#include "sim/world.h"

#include "base/check.h"
#include "base/level.h"
#include "sim/forms.h"

#include <stdlib.h>

#define NOBODY UINT32_MAX

enum {
    REVISIONS_MAX = 1000000, // an answer above it is nonsense
    VALUE_MAGIC = 0x51,
};

void history_reset(struct history *history)
{
    history->count = 0;
    history->order = 0;
    history->acked_revision = 0;
    history->ack_count = 0;
    for (size_t i = 0; i < history->fact_count * KEYS_ALL; i++) {
        history->facts[i] = (struct key_fact){0};
    }
    history->seen_count = 0;
    history->fact_count = 0;
    for (uint32_t i = 0; i < KEYS_ALL; i++) {
        history->key_revision[i] = 0;
        history->key_created[i] = 0;
    }
    if (history->lincheck == NULL) {
        history->lincheck = lincheck_new();
    }
    lincheck_clear(history->lincheck);
}

void history_release(struct history *history)
{
    free(history->operations);
    free(history->acks);
    free(history->facts);
    free(history->seen);
    free(history->linear);
    lincheck_destroy(&history->lincheck);
    *history = (struct history){0};
}

uint32_t history_add(struct history *history, const struct sim_operation *operation)
{
    if (history->count == history->capacity) {
        history->capacity = history->capacity * 2 + 512;
        history->operations =
            realloc(history->operations, history->capacity * sizeof *history->operations);
        CHECK(history->operations != NULL);
    }
    history->operations[history->count] = *operation;
    return history->count++;
}

/*
 * ---- values
 * -------------------------------------------------------------------------------
 */

/* Value = number of its put (4 bytes), then a pattern that depends on it. */
void history_make_value(struct cs_buffer *out, uint32_t operation, uint32_t bytes)
{
    CHECK(bytes >= 4);
    uint8_t *at = buffer_extend(out, bytes);
    store_u32(at, operation);
    memset(at + 4, (int)(VALUE_MAGIC ^ (operation & 0x7f)), bytes - 4);
}

uint32_t history_put_of(const struct history *history, uint32_t key, struct cs_view value)
{
    if (value.bytes < 4) {
        return NOBODY;
    }
    uint32_t index = load_u32(value.data);
    if (index >= history->count) {
        return NOBODY;
    }
    const struct sim_operation *put = &history->operations[index];
    if (!options_is_put_of(put, key) || put->value_bytes != value.bytes) {
        return NOBODY;
    }
    for (size_t i = 4; i < value.bytes; i++) {
        if (value.data[i] != (VALUE_MAGIC ^ (index & 0x7f))) {
            return NOBODY;
        }
    }
    return index;
}

/*
 * ---- one answer
 * ---------------------------------------------------------------------------
 */

bool history_is_executed(const struct sim_operation *operation)
{
    enum cs_status status = operation->status;
    return operation->is_answered &&
           (status == CS_OK || status == CS_CREATED || status == CS_UPDATED ||
            status == CS_DELETED || status == CS_NOT_FOUND || status == CS_PRECONDITION);
}

bool history_is_void(const struct world *world, const struct sim_operation *operation)
{
    if (operation->session != 0 || operation->options.is_once) {
        return sessions_is_void(world, operation);
    }
    return operation->is_answered && !history_is_executed(operation) &&
           status_applied(operation->status) == CS_APPLIED_NO;
}

bool history_has_changed(const struct sim_operation *operation)
{
    bool is_empty = operation->operation == OP_CLEAR && operation->parts.number == 0;
    return operation->is_answered && !is_empty &&
           (operation->status == CS_CREATED || operation->status == CS_UPDATED ||
            operation->status == CS_DELETED);
}

/* I14: a put has one effect, however often it was sent. */
static void note_made(struct world *world, struct node *node, const struct key_fact *fact)
{
    if (fact->operation == NOBODY) {
        return; // a delete, or a put that a HEAD does not name
    }
    struct sim_operation *put = &world->history.operations[fact->operation];
    if (put->made_revision == 0) {
        put->made_revision = fact->revision;
    } else if (put->made_revision != fact->revision) {
        report_fail(world, "I14", node, 0, NO_BALLOT,
                    "#%u made revision %llu and revision %llu", fact->operation,
                    (unsigned long long)put->made_revision,
                    (unsigned long long)fact->revision);
    }
}

static void reserve_facts(struct history *history, size_t at)
{
    if (at >= history->fact_capacity) {
        size_t capacity = at * 2 + 1024;
        size_t old = history->fact_capacity * KEYS_ALL;
        size_t count = capacity * KEYS_ALL;
        history->facts = realloc(history->facts, count * sizeof *history->facts);
        CHECK(history->facts != NULL);
        memset(history->facts + old, 0, (count - old) * sizeof *history->facts);
        history->fact_capacity = capacity;
    }
    history->fact_count = at >= history->fact_count ? at + 1 : history->fact_count;
}

const struct key_fact *
history_fact(const struct history *history, uint64_t revision, uint32_t key)
{
    const struct key_fact *fact = &history->facts[revision * KEYS_ALL + key];
    return revision >= history->fact_count || fact->revision == 0 ? NULL : fact;
}

/* Everything ever told of a revision of a key must be one story. */
static void note_fact(struct world *world, struct node *node, const struct key_fact *fact)
{
    struct history *history = &world->history;
    if (fact->revision == 0 || fact->revision > REVISIONS_MAX) {
        report_fail(world, "I12", node, 0, NO_BALLOT, "an answer names revision %llu",
                    (unsigned long long)fact->revision);
        return;
    }
    reserve_facts(history, (size_t)fact->revision);
    note_made(world, node, fact);
    struct key_fact *known = &history->facts[fact->revision * KEYS_ALL + fact->key];
    bool is_named = known->operation != NOBODY && fact->operation != NOBODY;
    if (known->revision == 0) {
        *known = *fact;
    } else if (known->is_delete == fact->is_delete && known->version == fact->version &&
               (!is_named || known->operation == fact->operation)) {
        known->operation =
            known->operation != NOBODY ? known->operation : fact->operation;
    } else {
        report_fail(
            world, "I12", node, 0, NO_BALLOT,
            "revision %llu is k%u #%u version %llu in one answer, k%u #%u version "
            "%llu in another",
            (unsigned long long)fact->revision, known->key, known->operation,
            (unsigned long long)known->version, fact->key, fact->operation,
            (unsigned long long)fact->version);
    }
}

/* The put that wrote this value; NOBODY: there is none, or the value is not shown (NULL). */
static uint32_t note_item(struct world *world,
                          struct node *node,
                          uint32_t key,
                          const struct kv_item *item)
{
    struct history *history = &world->history;
    uint32_t put = NOBODY;
    if (item->value.data != NULL) {
        put = history_put_of(history, key, item->value);
        if (put == NOBODY) {
            report_fail(world, "I12", node, 0, NO_BALLOT,
                        "a read of k%u gives bytes that nobody wrote", key);
            return NOBODY;
        }
        struct sim_operation *writer = &history->operations[put];
        writer->was_seen = true;
        if (history_is_void(world, writer)) {
            report_fail(world, "I15", node, 0, NO_BALLOT,
                        "#%u was answered %s (not applied), and k%u holds its value", put,
                        status_word(writer->status), key);
        }
    }
    if (item->created_revision > history->key_created[key]) {
        history->key_created[key] = item->created_revision;
    }
    const struct key_fact fact = {.revision = item->modified_revision,
                                  .version = item->version,
                                  .key = key,
                                  .operation = put};
    note_fact(world, node, &fact);
    return put;
}

void history_take_list(struct world *world,
                       struct node *node,
                       struct sim_operation *operation,
                       const struct response *reply)
{
    struct history *history = &world->history;
    struct cs_view rest = reply->result.value;
    struct kv_change change;
    operation->parts.seen_first = history->seen_count;
    operation->parts.has_more = reply->has_more;
    while (forms_take_change(&rest, &change)) {
        const struct kv_item *item = &change.item;
        if (history->seen_count == history->seen_capacity) {
            history->seen_capacity = history->seen_capacity * 2 + 512;
            history->seen =
                realloc(history->seen, history->seen_capacity * sizeof *history->seen);
            CHECK(history->seen != NULL);
        }
        uint32_t key =
            operation->key == KEY_FOLDER ? KEY_FOLDER : options_key_number(item->key);
        uint32_t put = note_item(world, node, key, item);
        history->seen[history->seen_count++] =
            (struct seen_item){.key = key,
                               .put = put,
                               .revision = item->modified_revision,
                               .version = item->version};
    }
    operation->parts.seen_count = history->seen_count - operation->parts.seen_first;
    if (operation->parts.seen_count != reply->list_count || rest.bytes != 0) {
        report_fail(world, "answer", node, 0, NO_BALLOT, "a list of %u items has %u",
                    reply->list_count, operation->parts.seen_count);
    }
}

/* The second key of a txn. */
static void
note_other(struct world *world, struct node *node, const struct sim_operation *operation)
{
    enum cs_status status = operation->parts.other_status;
    bool is_delete = status == CS_DELETED;
    const struct key_fact fact = {.revision = operation->revision,
                                  .version =
                                      is_delete ? 0 : operation->parts.other_version,
                                  .key = operation->options.other_key,
                                  .operation = is_delete ? NOBODY : operation->first,
                                  .is_delete = is_delete};
    bool deletes = operation->options.other_operation == OP_DELETE;
    bool is_fit = deletes ? is_delete || status == CS_NOT_FOUND
                          : status == CS_CREATED || status == CS_UPDATED;
    if (!is_fit) {
        report_fail(world, "answer", node, 0, NO_BALLOT, "#%u is answered %s for k%u",
                    operation->first, status_word(status), fact.key);
    }
    if (status != CS_NOT_FOUND) {
        note_fact(world, node, &fact);
    }
}

static void
note_write(struct world *world, struct node *node, const struct sim_operation *operation)
{
    uint32_t index = operation->first;
    bool is_delete = operation->status == CS_DELETED;
    const struct key_fact fact = {.revision = is_delete ? operation->revision
                                                        : operation->item_revision,
                                  .version = is_delete ? 0 : operation->version,
                                  .key = operation->key,
                                  .operation = is_delete ? NOBODY : index,
                                  .is_delete = is_delete};
    note_fact(world, node, &fact);
    if (operation->operation == OP_TXN && operation->key != KEY_SEAT) {
        note_other(world, node, operation);
    }
    if (operation->created_revision > world->history.key_created[operation->key]) {
        world->history.key_created[operation->key] = operation->created_revision;
    }
    world->stats->operations_written++;
    judge_acked(world, node);
    if (!is_delete && operation->revision != operation->item_revision) {
        report_fail(world, "I12", node, 0, NO_BALLOT, "#%u made revision %llu and %llu",
                    index, (unsigned long long)operation->revision,
                    (unsigned long long)operation->item_revision);
    }
}

/* I13: what was acknowledged before is in what is seen now. */
static void
judge_floor(struct world *world, struct node *node, const struct sim_operation *operation)
{
    bool is_change = history_has_changed(operation);
    uint64_t least = operation->floor_revision + (is_change ? 1 : 0);
    if (operation->revision < least) {
        report_fail(world, "I13", node, 0, NO_BALLOT,
                    "#%u sees revision %llu; %llu was acknowledged before it was asked",
                    (uint32_t)(operation - world->history.operations),
                    (unsigned long long)operation->revision,
                    (unsigned long long)operation->floor_revision);
    }
    lag_note_acked(world, operation->revision);
}

static void
judge_local(struct world *world, struct node *node, const struct sim_operation *operation)
{
    world->stats->local_reads++;
    if (operation->revision < node->local_revision) {
        report_fail(world, "I8", node, 0, NO_BALLOT,
                    "the state went back from revision %llu",
                    (unsigned long long)node->local_revision);
    }
    node->local_revision = operation->revision;
    lag_judge(world, node, operation->revision, operation->lag_ms);
}

/* Refusals that say how it stands here: is it so? */
static bool
is_so(const struct world *world, const struct node *node, enum cs_status status)
{
    if (status == CS_STOPPING) {
        return node->is_stopping;
    }
    if (status == CS_NOT_UNDOABLE) {
        return world->swarm.history_bytes !=
               0; // such a history may be smaller than a value
    }
    if (status == CS_STARTING) {
        // Or it has no state, or needs a peer's: its own may lag far behind.
        bool may_lack_level = kv_level(replica_state(node->replica)) < LEVEL_OWN &&
                              replica_lag_ms(node->replica) == RESPONSE_LAG_UNKNOWN;
        return replica_view(node->replica)->role < PAXOS_FOLLOWER || may_lack_level ||
               !replica_has_caught_up(node->replica) || node->pulled_life == node->life ||
               replica_applied(node->replica) < node->beginning.base.slot;
    }
    bool was_full = false; // anywhere: the leader's word is passed on
    for (uint32_t i = 0; i < world->swarm.node_count; i++) {
        const struct log_thread *log = &world->nodes[i].log;
        was_full = was_full || log->is_disk_full || log->room_change > 0;
    }
    return status != CS_DISK_FULL || was_full;
}

#define STATUS(name) ((uint64_t)1 << CS_##name)

/* What an operation may answer once it was carried out. */
static const uint64_t results[OP_NUMBERS] = {
    [OP_GET] = STATUS(OK) | STATUS(NOT_FOUND),
    [OP_HEAD] = STATUS(OK) | STATUS(NOT_FOUND),
    [OP_LIST] = STATUS(OK),
    [OP_SESSION] = STATUS(OK),
    [OP_PUT] = STATUS(CREATED) | STATUS(UPDATED),
    [OP_DELETE] = STATUS(DELETED) | STATUS(NOT_FOUND),
    [OP_TXN] = STATUS(CREATED) | STATUS(UPDATED), // of its first key
    [OP_TOUCH] = STATUS(OK) | STATUS(NOT_FOUND),
    [OP_INCR] = STATUS(CREATED) | STATUS(UPDATED),
    [OP_ADD] = STATUS(CREATED),
    [OP_CLEAR] = STATUS(DELETED),
};

/* True if the node leads and has the key that this request deletes whatever it holds. */
static bool is_sure_delete(const struct node *node, const struct sim_operation *operation)
{
    char name[KEY_NAME_BYTES];
    struct kv_item item = {0};
    return operation->operation == OP_DELETE && node_is_leading(node) &&
           operation->condition == COMMAND_ALWAYS &&
           operation->options.fence_created == 0 &&
           kv_get(replica_state(node->replica), options_key_name(operation->key, name),
                  &item) == CS_OK;
}

/* Is this a status that this request may get? */
static bool is_plausible(const struct sim_operation *operation, bool removes_a_key)
{
    const uint64_t refusals = STATUS(OVERLOADED) | STATUS(NO_QUORUM) | STATUS(NO_LEADER) |
                              STATUS(STARTING) | STATUS(STOPPING) | STATUS(TIMED_OUT) |
                              STATUS(OLD_RELEASE);
    uint64_t possible = refusals | results[operation->operation];
    if (op_is_write(operation->operation)) {
        possible |= STATUS(UNKNOWN);
    }
    bool may_store = op_takes(operation->operation, TAKES_VALUE) ||
                     op_takes(operation->operation, TAKES_AMOUNT) ||
                     operation->operation == OP_TXN || operation->operation == OP_SESSION;
    if (may_store || (op_is_write(operation->operation) && !removes_a_key)) {
        possible |= STATUS(DISK_FULL); // the last segment is for deletes (W6)
    }
    if (operation->must_be_undoable) {
        possible |= STATUS(NOT_UNDOABLE);
    }
    if (operation->session != 0) {
        possible |= STATUS(SESSION_EXPIRED) | STATUS(SESSION_STALE);
    }
    if (operation->condition != COMMAND_ALWAYS || operation->options.fence_created != 0) {
        possible |= STATUS(PRECONDITION);
    }
    if (operation->key == KEY_SEAT) {
        possible |= STATUS(PRECONDITION);
    }
    if (operation->key == KEY_OWNED) {
        possible |= STATUS(NO_OWNER);
    }
    return (possible >> operation->status & 1) != 0;
}

static void count_answer(struct stats *stats, const struct sim_operation *operation)
{
    stats->operations_unknown += operation->status == CS_UNKNOWN;
    stats->operations_read += history_is_executed(operation) &&
                              !op_is_write(operation->operation) &&
                              operation->consistency == REQUEST_LINEARIZABLE;
    if (history_is_executed(operation) && operation->condition != COMMAND_ALWAYS) {
        stats->condition_failed += operation->status == CS_PRECONDITION;
        stats->condition_held += operation->status != CS_PRECONDITION;
    }
}

void history_judge_answer(struct world *world,
                          struct node *node,
                          struct sim_operation *operation,
                          struct cs_view value)
{
    uint32_t index = (uint32_t)(operation - world->history.operations);
    count_answer(world->stats, operation);
    const bool is_full =
        operation->status == CS_MEMORY_FULL && promises_state_limit(world) != 0;
    if (!(is_full || is_plausible(operation, is_sure_delete(node, operation))) ||
        !is_so(world, node, operation->status)) {
        report_fail(world, "answer", node, 0, NO_BALLOT, "#%u is answered %s", index,
                    status_word(operation->status));
        return;
    }
    if (history_is_void(world, operation) &&
        world->history.operations[operation->first].was_seen) {
        report_fail(world, "I15", node, 0, NO_BALLOT,
                    "#%u is answered %s (not applied), but its value was read", index,
                    status_word(operation->status));
    }
    if (!history_is_executed(operation)) {
        return;
    }
    if (operation->revision < operation->min_revision) {
        report_fail(world, "I13", node, 0, NO_BALLOT,
                    "#%u asked for revision %llu, got %llu", index,
                    (unsigned long long)operation->min_revision,
                    (unsigned long long)operation->revision);
    }
    bool is_found = operation->status == CS_OK && operation->operation != OP_LIST &&
                    operation->operation != OP_SESSION;
    if (is_found) { // a GET, HEAD or TOUCH
        const struct kv_item item = {
            .value = operation->operation == OP_GET ? value : view_of(NULL, 0),
            .modified_revision = operation->item_revision,
            .created_revision = operation->created_revision,
            .version = operation->version,
        };
        operation->value = note_item(world, node, operation->key, &item);
    } else if (history_has_changed(operation)) {
        note_write(world, node, operation);
    }
    if (!op_is_write(operation->operation) && operation->consistency == REQUEST_LOCAL) {
        judge_local(world, node, operation);
    } else {
        judge_floor(world, node, operation);
    }
}
