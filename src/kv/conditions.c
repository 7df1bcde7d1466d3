#include "kv/conditions.h"

#include "base/work.h"
#include "kv/pace.h"
#include "wire/client_response.h"

#include <inttypes.h>
#include <stdio.h>

enum { COUNT_TEXT_BYTES = 24 };

uint64_t conditions_count_keys(const struct kv *kv, struct cs_view prefix, uint64_t most)
{
    uint64_t count = items_count(&kv->items, prefix, most);
    kv->scratch->work += (count + kv_marked_count(kv)) * WORK_OF_VISIT;
    return count;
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

static int compare_numbers(uint64_t left, uint64_t right)
{
    return (left > right) - (left < right);
}

bool kv_holds(const struct kv *kv, const struct condition *condition)
{
    if (condition->what == CONDITION_COUNT) {
        // Counting one key more than the operand decides every relation.
        uint64_t count = conditions_count_keys(kv, condition->key, condition->number + 1);
        return relate(condition->relation, compare_numbers(count, condition->number));
    }
    const struct item *item = items_find(&kv->items, condition->key);
    const struct kv_item view = item != NULL ? item_view(item) : (struct kv_item){0};
    if (condition_is_textual(condition)) {
        struct cs_view text =
            condition->what == CONDITION_OWNER ? view.owner : view.value;
        return item != NULL &&
               relate(condition->relation, view_compare(text, condition->text));
    }
    uint64_t number = condition->what == CONDITION_VERSION    ? view.version
                      : condition->what == CONDITION_REVISION ? view.modified_revision
                                                              : view.created_revision;
    return relate(condition->relation, compare_numbers(number, condition->number));
}

uint32_t conditions_find_failing(const struct kv *kv,
                                 const struct condition *conditions,
                                 uint32_t count)
{
    uint32_t first = 0;
    while (first < count && kv_holds(kv, &conditions[first])) {
        first++;
    }
    return first;
}

/* ---- obstacles ------------------------------------------------------------------------- */

/* Revisions only increase, so a key never returns to an old one, except to 0 by deletion. */
static bool is_final(const struct condition *condition)
{
    bool is_revision =
        condition->what == CONDITION_REVISION || condition->what == CONDITION_CREATED;
    return is_revision && condition->relation == RELATION_EQUAL && condition->number != 0;
}

static uint64_t digest_condition(const struct condition *condition)
{
    const uint64_t words[] = {condition->what, condition->relation, condition->number};
    uint64_t digest = digest_64(words, sizeof words, 0);
    digest = digest_64(condition->key.data, condition->key.bytes, digest);
    return digest_64(condition->text.data, condition->text.bytes, digest);
}

bool conditions_find_obstacle(const struct kv *kv,
                              const struct condition *conditions,
                              uint32_t count,
                              struct kv_obstacle *out_obstacle)
{
    uint32_t first = conditions_find_failing(kv, conditions, count);
    if (count == 0) {
        *out_obstacle = (struct kv_obstacle){.is_final = true}; // nothing to wait for
        return false;
    }
    const struct condition *condition = &conditions[first < count ? first : 0];
    *out_obstacle = (struct kv_obstacle){
        .what = condition->what,
        .relation = condition->relation,
        .number = condition->number,
        .text = condition->text,
        .key = condition->key,
        .digest = digest_condition(condition),
        .is_prefix = condition->what == CONDITION_COUNT,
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
    if (!state_decode(kv, command, &branches) || branches.count > 1) {
        *out_obstacle = (struct kv_obstacle){.is_final = true};
        return true;
    }
    return conditions_find_obstacle(kv, branches.conditions,
                                    branches.total.condition_count, out_obstacle);
}

/* ---- explanations ---------------------------------------------------------------------- */

/* Sets the actual value of a condition: a count, or an owner or value of at most `bytes_max`. */
static void describe_found(const struct kv *kv,
                           const struct condition *condition,
                           const struct item *item,
                           size_t bytes_max,
                           char digits[COUNT_TEXT_BYTES],
                           struct key_result *out)
{
    if (condition->what == CONDITION_COUNT) {
        uint64_t count = conditions_count_keys(kv, condition->key, condition->number + 1);
        int bytes = snprintf(digits, COUNT_TEXT_BYTES, "%" PRIu64, count);
        out->has_value = true;
        out->value = view_of(digits, (size_t)bytes);
    } else if (item != NULL && condition_is_textual(condition)) {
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
    if (!state_decode(kv, command, &branches)) {
        return;
    }
    for (uint32_t i = 0; i < branches.total.condition_count; i++) {
        const struct condition *condition = &branches.conditions[i];
        const struct item *item = items_find(&kv->items, condition->key);
        struct key_result result =
            item_result(kv_holds(kv, condition) ? CS_OK : CS_PRECONDITION, item);
        // The result points into it.
        // cppcheck-suppress variableScope
        char digits[COUNT_TEXT_BYTES];
        bool has_space = out->bytes - at < LIMIT_RESULTS_OLD_BYTES / 2;
        describe_found(kv, condition, item, has_space ? LIMIT_KEY_BYTES : 0, digits,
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
    const struct item *item = NULL;
    if (kv_find_obstacle(kv, command, &obstacle) &&
        obstacle.what != CONDITION_CREATED) { // the fence names another key
        item = items_find(&kv->items, obstacle.key);
    }
    out_response->result = item_result(CS_PRECONDITION, item);
    results->bytes = 0;
    kv_explain(kv, command, results);
    out_response->results = view_of_buffer(results);
}
