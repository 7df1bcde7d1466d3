#include "engine/kv/txn/conditions.h"

#include "base/extremes.h"
#include "base/work.h"
#include "engine/kv/txn/locks.h"
#include "engine/kv/txn/operations.h"
#include "protocol/wire/client_response.h"

#include <inttypes.h>
#include <stdio.h>

enum { COUNT_TEXT_BYTES = 24 };

static struct key_range range_of(const struct condition *condition)
{
    return (struct key_range){condition->key, condition->end};
}

uint64_t conditions_count_keys(const struct kv *kv, struct key_range range, uint64_t most)
{
    uint64_t count = items_count(&kv->items, range);
    kv->scratch->work += (uint64_t)2 * WORK_OF_STEP;
    return smaller(count, most);
}

static bool relate(uint32_t relation, int order)
{
    switch (relation) {
    case RELATION_EQUAL:
        return order == 0;
    case RELATION_UNEQUAL:
        return order != 0;
    case RELATION_LESS:
        return order < 0;
    default:
        return order > 0;
    }
}

static int compare_signed(int64_t left, uint64_t operand)
{
    return (left > (int64_t)operand) - (left < (int64_t)operand);
}

/* For any condition but CONDITION_COUNT and CONDITION_CLAIM. NULL is a missing key. */
static bool holds_for(const struct condition *condition, const struct item *item)
{
    const struct kv_item view = item != nullptr ? item_view(item) : (struct kv_item){};
    if (condition_is_textual(condition)) {
        struct cs_view text =
            condition->what == CONDITION_OWNER ? view.owner : view.value;
        return item != nullptr &&
               relate(condition->relation, view_compare(text, condition->text));
    }
    if (condition->what == CONDITION_LEASE) {
        return relate(condition->relation,
                      compare_signed((int64_t)view.lease, condition->number));
    }
    if (condition->what == CONDITION_NUMBER) {
        int64_t counter = 0;
        bool is_number = item == nullptr || (view.value.bytes <= LIMIT_NUMBER_BYTES &&
                                             operation_read_number(view.value, &counter));
        return is_number &&
               relate(condition->relation, compare_signed(counter, condition->number));
    }
    uint64_t number = condition->what == CONDITION_VERSION    ? view.version
                      : condition->what == CONDITION_REVISION ? view.modified_revision
                                                              : view.created_revision;
    return relate(condition->relation, compare_numbers(number, condition->number));
}

static enum cs_status status_of(bool holds)
{
    return holds ? CS_OK : CS_PRECONDITION;
}

static enum cs_status test_range(const struct kv *kv,
                                 const struct condition *condition,
                                 uint64_t *visited,
                                 const struct item **out_failing)
{
    bool is_empty = true;
    const struct item *end =
        items_skip_marked(&kv->items, items_find_end(&kv->items, range_of(condition)));
    for (struct item *item = items_find_from(&kv->items, condition->key);
         (item = items_skip_marked(&kv->items, item)) != end; item = items_next(item)) {
        // Comparing a KiB takes about as long as a visit.
        size_t bytes = smaller(item->value_bytes, condition->text.bytes);
        uint64_t visits = 1 + bytes / 1024;
        visits += condition->what == CONDITION_OWNER
                      ? visits_of_long_key(item_view(item).owner.bytes)
                      : 0;
        kv->scratch->work += visits * WORK_OF_VISIT;
        is_empty = false;
        *visited += visits;
        if (*visited > LIMIT_VISITED_KEYS) {
            *out_failing = item;
            return CS_TOO_MANY;
        }
        if (!holds_for(condition, item)) {
            *out_failing = item;
            return CS_PRECONDITION;
        }
    }
    return status_of(!is_empty || holds_for(condition, nullptr));
}

enum cs_status conditions_test_one(const struct kv *kv,
                                   const struct condition *condition,
                                   uint64_t *visited,
                                   const struct item **out_item)
{
    *out_item =
        condition->end.bytes > 0 ? nullptr : items_find(&kv->items, condition->key);
    if (condition->what == CONDITION_CLAIM) {
        return locks_test_claims(kv, range_of(condition), visited);
    }
    if (condition->what == CONDITION_COUNT) {
        // Counting one key more than the operand decides every relation.
        uint64_t count =
            conditions_count_keys(kv, range_of(condition), condition->number + 1);
        return status_of(
            relate(condition->relation, compare_numbers(count, condition->number)));
    }
    return condition->end.bytes > 0 ? test_range(kv, condition, visited, out_item)
                                    : status_of(holds_for(condition, *out_item));
}

enum cs_status conditions_test(const struct kv *kv,
                               const struct condition *conditions,
                               uint32_t count,
                               uint64_t *visited)
{
    enum cs_status status = CS_OK;
    const struct item *item = nullptr;
    for (uint32_t i = 0; i < count && status == CS_OK; i++) {
        status = conditions_test_one(kv, &conditions[i], visited, &item);
    }
    return status;
}

bool kv_holds(const struct kv *kv, const struct condition *condition)
{
    uint64_t visited = 0;
    return conditions_test(kv, condition, 1, &visited) == CS_OK;
}

/* ---- obstacles ------------------------------------------------------------------------- */

/*
 * Revisions only increase, so a key never returns to an old one, except to 0 by deletion. A
 * range recovers when the key that fails is deleted.
 */
static bool is_final(const struct condition *condition)
{
    bool is_revision =
        condition->what == CONDITION_REVISION || condition->what == CONDITION_CREATED;
    return is_revision && condition->relation == RELATION_EQUAL &&
           condition->number != 0 && condition->end.bytes == 0;
}

static uint64_t digest_condition(const struct condition *condition)
{
    const uint64_t words[] = {condition->what, condition->relation, condition->number,
                              condition->end.bytes};
    uint64_t digest = digest_64(words, sizeof words, 0);
    digest = digest_64(condition->key.data, condition->key.bytes, digest);
    digest = digest_64(condition->end.data, condition->end.bytes, digest);
    return digest_64(condition->text.data, condition->text.bytes, digest);
}

bool conditions_find_obstacle(const struct kv *kv,
                              const struct condition *conditions,
                              uint32_t count,
                              struct kv_obstacle *out_obstacle)
{
    if (count == 0) {
        *out_obstacle = (struct kv_obstacle){.is_final = true}; // nothing to wait for
        return false;
    }
    uint64_t visited = 0;
    uint32_t first = 0;
    enum cs_status status = CS_OK;
    while (first < count &&
           (status = conditions_test(kv, &conditions[first], 1, &visited)) == CS_OK) {
        first++;
    }
    first =
        status == CS_TOO_MANY ? count : first; // the write is refused when it is applied
    const struct condition *condition = &conditions[first < count ? first : 0];
    bool is_range = condition->end.bytes > 0;
    *out_obstacle = (struct kv_obstacle){
        .what = condition->what,
        .relation = condition->relation,
        .number = condition->number,
        .text = condition->text,
        .key = range_common_prefix(range_of(condition)),
        .digest = digest_condition(condition),
        .is_prefix = is_range || condition->what == CONDITION_COUNT,
        .is_range = is_range,
    };
    for (uint32_t i = first; i < count && !out_obstacle->is_final; i++) {
        out_obstacle->is_final =
            is_final(&conditions[i]) && !kv_holds(kv, &conditions[i]);
    }
    return first < count;
}

bool kv_find_obstacle(const struct kv *kv,
                      const struct command *command,
                      struct kv_obstacle *out_obstacle)
{
    struct branches branches;
    if (command->op.number != OP_TXN) {
        struct condition conditions[COMMAND_CONDITIONS_MAX];
        uint32_t count = command_list_conditions(command, conditions);
        return conditions_find_obstacle(kv, conditions, count, out_obstacle);
    }
    if (!state_decode(kv, command, &branches) || branches.count > 1 ||
        branches.guards != nullptr) {
        *out_obstacle = (struct kv_obstacle){.is_final = true};
        return true;
    }
    return conditions_find_obstacle(kv, branches.conditions,
                                    branches.total.condition_count, out_obstacle);
}

/* ---- explanations ---------------------------------------------------------------------- */

/* Sets what a condition found: a count, a lease, or an owner or value of at most `bytes_max`. */
static void describe_found(const struct kv *kv,
                           const struct condition *condition,
                           const struct item *item,
                           size_t bytes_max,
                           char digits[COUNT_TEXT_BYTES],
                           struct key_result *out)
{
    if (condition->what == CONDITION_COUNT) {
        uint64_t count =
            conditions_count_keys(kv, range_of(condition), condition->number + 1);
        int bytes = snprintf(digits, COUNT_TEXT_BYTES, "%" PRIu64, count);
        out->has_value = true;
        out->value = view_of(digits, (size_t)bytes);
    } else if (item != nullptr && condition->what == CONDITION_LEASE) {
        out->lease = item_view(item).lease;
    } else if (item != nullptr &&
               (condition_is_textual(condition) || condition->what == CONDITION_NUMBER)) {
        const struct kv_item view = item_view(item);
        out->value = condition->what == CONDITION_OWNER ? view.owner : view.value;
        out->has_value = out->value.bytes <= bytes_max;
        out->value.bytes = out->has_value ? out->value.bytes : 0;
    }
}

void kv_explain(const struct kv *kv, const struct command *command, struct cs_buffer *out)
{
    struct branches branches;
    size_t at = out->bytes;
    uint64_t visited = 0;
    if (!state_decode(kv, command, &branches)) {
        return;
    }
    for (uint32_t i = 0; i < branches.total.condition_count; i++) {
        const struct condition *condition = &branches.conditions[i];
        const struct item *item = nullptr;
        enum cs_status status = conditions_test_one(kv, condition, &visited, &item);
        item = status == CS_TOO_MANY ? nullptr : item;
        struct key_result result = item_result(status, item);
        // The result points into it.
        // cppcheck-suppress variableScope
        char digits[COUNT_TEXT_BYTES];
        bool has_space = out->bytes - at < LIMIT_RESULTS_OLD_BYTES / 2;
        describe_found(kv, condition, item, has_space ? LIMIT_SHORT_KEY_BYTES : 0, digits,
                       &result);
        key_result_pack(out, &result);
    }
}

void conditions_describe_failure(struct kv *kv,
                                 const struct command *command,
                                 struct response *out_response)
{
    struct cs_buffer *results = &kv->scratch->results;
    struct kv_obstacle obstacle;
    const struct item *item = nullptr;
    if (kv_find_obstacle(kv, command, &obstacle) && !obstacle.is_range &&
        obstacle.what != CONDITION_CREATED) { // the fence names another key
        item = items_find(&kv->items, obstacle.key);
    }
    out_response->result = item_result(CS_PRECONDITION, item);
    results->bytes = 0;
    kv_explain(kv, command, results);
    out_response->results = view_of_buffer(results);
}
