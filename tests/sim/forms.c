#include "sim/forms.h"

#include "engine/kv/history/history.h"
#include "protocol/wire/branches.h"
#include "protocol/wire/client_response.h"

uint16_t forms_flags(bool keeps_life_and_owner)
{
    return keeps_life_and_owner ? OPERATION_KEEPS : 0;
}

void forms_pack_txn(struct cs_buffer *out,
                    const struct command *command,
                    struct cs_view other_key,
                    bool deletes_other)
{
    struct condition conditions[COMMAND_CONDITIONS_MAX];
    const struct operation operations[2] = {
        {.number = OP_PUT,
         .key = command->op.key,
         .value = command->op.value,
         .ttl_ms = command->op.ttl_ms,
         .flags = command->op.flags},
        {.number = deletes_other ? OP_DELETE : OP_PUT,
         .key = other_key,
         .value = deletes_other ? view_of(NULL, 0) : command->op.value},
    };
    const struct branch_size size = {
        .condition_count = command_list_conditions(command, conditions),
        .operation_count = 2,
    };
    const struct branches branches = {.count = 1,
                                      .sizes = &size,
                                      .conditions = conditions,
                                      .operations = operations};
    branches_pack(out, &branches);
}

void forms_pack_seat(struct cs_buffer *out,
                     const struct command *command,
                     struct cs_view prefix)
{
    const struct condition is_free = {.what = CONDITION_COUNT,
                                      .relation = RELATION_LESS,
                                      .key = prefix,
                                      .number = 1};
    const struct operation put = {.number = OP_PUT,
                                  .key = command->op.key,
                                  .value = command->op.value,
                                  .ttl_ms = command->op.ttl_ms};
    const struct branch_size size = {.condition_count = 1, .operation_count = 1};
    const struct branches branches = {.count = 1,
                                      .sizes = &size,
                                      .conditions = &is_free,
                                      .operations = &put};
    branches_pack(out, &branches);
}

uint64_t forms_oldest_revision(const struct kv *kv, bool needs_old_values)
{
    const struct history *history = kv_history(kv);
    return needs_old_values ? history_oldest_readable(history) : history->floor;
}

bool forms_take_result(struct cs_view *rest, struct response *out_response)
{
    struct key_result result = {0};
    bool is_there = key_result_take(rest, &result);
    *out_response = (struct response){.result.status = result.status,
                                      .result.item_revision = result.item_revision,
                                      .result.created_revision = result.created_revision,
                                      .result.version = result.version};
    return is_there;
}

bool forms_take_change(struct cs_view *rest, struct kv_change *out_change)
{
    struct response_item item = {0};
    bool is_there = response_item_take(rest, &item);
    *out_change = (struct kv_change){.reason = (enum change_reason)item.reason,
                                     .item = {.key = item.key,
                                              .value = item.value,
                                              .modified_revision = item.modified_revision,
                                              .created_revision = item.created_revision,
                                              .version = item.version,
                                              .ttl_ms = item.ttl_ms,
                                              .owner = item.owner}};
    return is_there;
}
