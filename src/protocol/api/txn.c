#include "protocol/api/txn.h"

#include "base/check.h"
#include "base/extremes.h"
#include "base/level.h"

bool txn_takes_lock(const struct branches *branches)
{
    const struct operation *operation = branches->operations;
    for (uint32_t i = 0; i < branches->count; i++) {
        for (uint32_t k = 0; k < branches->sizes[i].operation_count; k++, operation++) {
            if (branches->sizes[i].condition_count > 0 &&
                (operation_is_leased(operation) || operation->lease != 0)) {
                return true;
            }
        }
    }
    return false;
}

bool txn_only_reads(const struct branches *branches)
{
    for (uint32_t i = 0; i < branches->total.operation_count; i++) {
        if (op_is_write(branches->operations[i].number)) {
            return false;
        }
    }
    return true;
}

uint32_t txn_operation_level(const struct operation *operation)
{
    if ((operation->flags & OPERATION_BREAKS_LOCK) != 0) {
        return LEVEL_GUARDED_LOCKS;
    }
    if (operation->planned_at != 0) {
        return LEVEL_SAME_OWNERS;
    }
    return op_row_of(operation->number)->level;
}

bool condition_has_long_key(const struct condition *condition)
{
    return condition->key.bytes > LIMIT_SHORT_KEY_BYTES ||
           condition->end.bytes > LIMIT_SHORT_KEY_BYTES;
}

uint32_t txn_level(const struct branches *branches)
{
    uint32_t highest = LEVEL_BASE;
    for (uint32_t i = 0; i < branches->total.condition_count; i++) {
        if (branches->conditions[i].what == CONDITION_CLAIM) {
            highest = LEVEL_GUARDED_LOCKS;
        }
    }
    for (uint32_t i = 0; i < branches->total.operation_count; i++) {
        uint32_t level = txn_operation_level(&branches->operations[i]);
        highest = level > highest ? level : highest;
    }
    return highest;
}

struct cs_view txn_branch_name(uint32_t branch)
{
    static const char ELSES[] = "else.else.else.else.else.else.else.else."
                                "else.else.else.else.else.else.else";
    static_assert(sizeof ELSES == (LIMIT_CASES - 1) * sizeof "else",
                  "one for each branch");
    CHECK(branch >= 1 && branch <= LIMIT_CASES);
    return branch == 1 ? view_of_text("then")
                       : view_of(ELSES, (branch - 1) * sizeof "else" - 1);
}

struct condition command_fence(const struct command *command)
{
    return (struct condition){.what = CONDITION_CREATED,
                              .relation = RELATION_EQUAL,
                              .key = command->fence,
                              .number = command->fence_created};
}

uint32_t command_list_conditions(const struct command *command,
                                 struct condition out[COMMAND_CONDITIONS_MAX])
{
    uint32_t count = 0;
    if (command->condition != COMMAND_ALWAYS) {
        bool is_revision = command->condition == COMMAND_IF_REVISION;
        bool must_exist = command->condition == COMMAND_IF_EXISTS;
        out[count++] = (struct condition){
            .what = is_revision ? CONDITION_REVISION : CONDITION_VERSION,
            .relation = must_exist ? RELATION_GREATER : RELATION_EQUAL,
            .key = command->op.key,
            .number = is_revision ? command->condition_revision : 0,
        };
    }
    if (command->fence.bytes > 0) {
        out[count++] = command_fence(command);
    }
    return count;
}
