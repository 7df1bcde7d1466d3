#include "protocol/api/ops.h"

#include "base/level.h"
#include "base/limits.h"

#define COLUMN_STATE(effect, ownership, check, size) effect, ownership
#define COLUMN_NO_STATE                              EFFECT_NONE, OWNER_KEPT
#define X(NAME, name, number, level, kind, right, takes, returns, state, http, library,  \
          cli)                                                                           \
    [OP_##NAME] = {                                                                      \
        #name,         level, kind, right, takes, returns, (returns) == RETURNS_DATA,    \
        COLUMN_##state},
const struct op_row OP_ROWS[OP_NUMBERS] = {OPS(X)};
#undef X

/* The words are constants, so each comparison takes a few instructions. */
uint32_t op_find(struct cs_view word)
{
#define X(NAME, name, ...)                                                               \
    if (word.bytes == sizeof #name - 1 &&                                                \
        memcmp(word.data, #name, sizeof #name - 1) == 0) {                               \
        return OP_##NAME;                                                                \
    }
    OPS(X)
#undef X
    return 0;
}

bool op_accepts_key(uint32_t number, size_t key_bytes)
{
    if (!op_takes(number, TAKES_KEY)) {
        return key_bytes == 0;
    }
    return (key_bytes > 0 || op_takes(number, TAKES_PREFIX)) &&
           key_bytes <= LIMIT_KEY_BYTES - op_suffix_bytes(number);
}
