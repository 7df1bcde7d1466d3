#include "api/ops.h"

#include "base/level.h"
#include "base/limits.h"

#define COLUMN_STATE(effect, ownership, check, size) effect, ownership
#define COLUMN_NO_STATE                              EFFECT_NONE, OWNER_KEPT
#define X(NAME, name, number, level, kind, right, takes, returns, state, http, library,  \
          cli)                                                                           \
    [OP_##NAME] = {                                                                      \
        #name,         level, kind, right, takes, returns, (returns) == RETURNS_DATA,    \
        COLUMN_##state},
static const struct op_row ROWS[OP_NUMBERS] = {OPS(X)};
#undef X

const struct op_row *op_row_of(uint32_t number)
{
    bool exists = number < OP_NUMBERS && ROWS[number].word != NULL;
    return exists ? &ROWS[number] : NULL;
}

uint32_t op_find(struct cs_view word)
{
    for (uint32_t number = 0; number < OP_NUMBERS; number++) {
        const struct op_row *row = op_row_of(number);
        if (row != NULL && view_is_text(word, row->word)) {
            return number;
        }
    }
    return 0;
}

bool op_is_write(uint32_t number)
{
    const struct op_row *row = op_row_of(number);
    return row != NULL && row->kind == OP_IS_WRITE;
}

bool op_changes_users(uint32_t number)
{
    return number == OP_TOKEN_ADD || number == OP_TOKEN_RM;
}

bool op_is_step(uint32_t number)
{
    return number == OP_GET || number == OP_LIST || op_effect(number) != EFFECT_NONE;
}

bool op_changes_etcd(uint32_t number)
{
    return number == OP_LEASE_GRANT || number == OP_LEASE_RENEW ||
           number == OP_LEASE_REVOKE || number == OP_COMPACT || number == OP_ANNOUNCE;
}

bool op_takes(uint32_t number, uint32_t takes)
{
    const struct op_row *row = op_row_of(number);
    return row != NULL && (row->takes & takes) == takes;
}

enum op_effect op_effect(uint32_t number)
{
    return number < OP_NUMBERS ? ROWS[number].effect : EFFECT_NONE;
}

size_t op_suffix_bytes(uint32_t number)
{
    return op_effect(number) == EFFECT_CREATES ? ADDED_NAME_BYTES : 0;
}

bool op_accepts_key(uint32_t number, size_t key_bytes)
{
    if (!op_takes(number, TAKES_KEY)) {
        return key_bytes == 0;
    }
    return (key_bytes > 0 || op_takes(number, TAKES_PREFIX)) &&
           key_bytes <= LIMIT_KEY_BYTES - op_suffix_bytes(number);
}
