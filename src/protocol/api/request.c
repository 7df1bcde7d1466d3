#include "protocol/api/request.h"

#include "base/limits.h"

bool operation_is_leased(const struct operation *operation)
{
    return (operation->ttl_ms > 0 || operation->owner.bytes > 0) &&
           op_takes(operation->number, TAKES_VALUE);
}

size_t operation_longest_key(const struct operation *operation)
{
    const size_t others[] = {operation->owner.bytes, operation->end.bytes,
                             operation->listing.after.bytes,
                             operation->listing.owner.bytes};
    size_t longest = operation->key.bytes + op_suffix_bytes(operation->number);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        longest = others[i] > longest ? others[i] : longest;
    }
    return longest;
}

bool operation_fits_lease(const struct operation *operation)
{
    return operation->lease == 0 ||
           (operation->ttl_ms == 0 && operation->owner.bytes == 0);
}

bool command_fits_session(const struct command *command)
{
    return command->once.bytes == 0 &&
           (command->op.flags & (OPERATION_PREV | OPERATION_PREV_ITEM)) == 0;
}

static bool has_valid_session(const struct command *command)
{
    if (command->session == 0) {
        return command->sequence == 0 && command->acknowledged == 0;
    }
    // The log stores any write with a newer option as a transaction.
    bool may_have =
        command->op.number == OP_TXN || op_takes(command->op.number, TAKES_SESSION);
    return may_have && command->acknowledged < command->sequence &&
           command_fits_session(command);
}

static bool has_options(const struct command *command)
{
    const struct operation *operation = &command->op;
    return (operation->ttl_ms | operation->owner.bytes | operation->end.bytes |
            operation->ttl_left_ms | operation->planned_at | operation->lease |
            operation->flags | command->condition | command->fence.bytes) != 0;
}

static bool has_valid_options(const struct command *command, uint32_t takes)
{
    const struct operation *operation = &command->op;
    uint32_t conditions = (takes & TAKES_CONDITION) != 0 ? COMMAND_CONDITIONS : 1;
    return command->condition < conditions && command->fence.bytes <= LIMIT_KEY_BYTES &&
           operation->ttl_ms <= ((takes & TAKES_TTL) != 0 ? LIMIT_TTL_MS : 0) &&
           operation->ttl_left_ms <= operation->ttl_ms &&
           operation->owner.bytes <= ((takes & TAKES_OWNER) != 0 ? LIMIT_KEY_BYTES : 0) &&
           operation->end.bytes <= ((takes & TAKES_END) != 0 ? LIMIT_KEY_BYTES : 0) &&
           (operation->lease == 0 || (takes & TAKES_LEASE) != 0) &&
           (operation->planned_at == 0 || (takes & TAKES_FLAGS) != 0) &&
           operation_fits_lease(operation) &&
           ((takes & TAKES_FLAGS) != 0 || operation->flags == 0 ||
            (operation->flags == OPERATION_PREV_ITEM && (takes & TAKES_PREVIOUS) != 0));
}

bool command_is_valid(const struct command *command)
{
    const struct operation *operation = &command->op;
    uint32_t takes = op_row_of(operation->number)->takes;
    if (!op_exists(operation->number) || command->once.bytes > LIMIT_ONCE_KEY_BYTES ||
        !has_valid_session(command)) {
        return false;
    }
    if ((takes & TAKES_BRANCHES) != 0) {
        return command->branches.bytes > 0 &&
               command->branches.bytes <= LIMIT_CASES_BYTES;
    }
    size_t value_max = (takes & TAKES_VALUE) != 0 ? LIMIT_VALUE_BYTES : 0;
    if (operation->value.bytes > value_max ||
        (has_options(command) && !has_valid_options(command, takes))) {
        return false;
    }
    return op_accepts_key(operation->number, operation->key.bytes);
}

bool request_needs_client(const struct request *request)
{
    const struct command *command = &request->command;
    return request->wait_ms > 0 || request->is_lock_txn ||
           request->caller.undo_step == UNDO_NOTE ||
           (command->condition == COMMAND_IF_ABSENT && operation_is_leased(&command->op));
}

/*
 * True if a cancel or a disconnect must reach the engine, which then drops the waiting request.
 * Otherwise it could be applied after a write that its client has sent later. An abandoned login
 * would hold up the logins behind it.
 */
bool request_may_be_dropped(const struct request *request)
{
    uint32_t number = request->command.op.number;
    // A late renewal does no harm, and may save its lease.
    return number == OP_TXN || number == OP_LOGIN || request->must_be_undoable ||
           (request->is_etcd && op_is_write(number) && number != OP_LEASE_RENEW);
}
