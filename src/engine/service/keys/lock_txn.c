#include "engine/service/keys/lock_txn.h"

#include "base/level.h"
#include "base/text.h"
#include "protocol/api/lock.h"
#include "protocol/wire/branches.h"

static struct cs_view join(struct cs_buffer *out, struct cs_view name, const char *rest)
{
    buffer_append(out, name.data, name.bytes);
    text_append(out, rest);
    return view_of_buffer(out);
}

struct command
lock_txn_of(const struct command *put, uint32_t level, struct cs_buffer *storage)
{
    if (level < LEVEL_GUARDED_LOCKS) {
        return *put; // a retry may reach a node of an earlier release
    }
    const struct cs_view name = put->op.key;
    struct cs_buffer marker = {};
    struct cs_buffer first_claim = {};
    struct cs_buffer claims_end = {};
    struct condition conditions[COMMAND_CONDITIONS_MAX + 1];
    const struct operation operations[] = {
        put->op,
        {.number = OP_PUT, .key = join(&marker, name, "/" LOCK_MARKER), .owner = name}};
    struct branch_size size = {command_list_conditions(put, conditions), 2};
    conditions[size.condition_count++] =
        (struct condition){.what = CONDITION_CLAIM,
                           .relation = RELATION_EQUAL,
                           .key = join(&first_claim, name, "/-"),
                           .end = join(&claims_end, name, "/g")};
    branches_pack(storage, &(struct branches){.count = 1,
                                              .sizes = &size,
                                              .conditions = conditions,
                                              .operations = operations});
    buffer_fini(&marker);
    buffer_fini(&first_claim);
    buffer_fini(&claims_end);
    struct command txn = *put;
    txn.op = (struct operation){.number = OP_TXN};
    txn.condition = COMMAND_ALWAYS;
    txn.fence = (struct cs_view){};
    txn.branches = view_of_buffer(storage);
    return txn;
}
