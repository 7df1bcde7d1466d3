#include "engine/kv/response_limit.h"

#include "base/extremes.h"
#include "engine/kv/state.h"
#include "engine/kv/store/teams.h"

enum {
    // Of the state's limit. A quarter of 2.4 GiB, the limit with a budget of 4 GiB, holds the
    // responses of 11,000 puts a second with keys of 36 bytes.
    LARGEST_PART = 4,
    // Responses always get this part. It is half of the reserve, and new locks need the rest.
    SMALLEST_PART = 32,
    CHANGE_PART = 16, // of the capacity: a smaller change is not worth a slot
    IN_USE_PART = 4,  // the capacity does not matter while the table is emptier
};

static uint64_t find_capacity(const struct kv *kv, uint64_t state_bytes_max)
{
    if (state_bytes_max == UINT64_MAX) {
        return LIMIT_ONCE_BYTES;
    }
    const uint64_t least = larger(state_bytes_max / SMALLEST_PART, 1);
    const uint64_t data_bytes = kv_bytes(kv) - kv->idempotency.bytes;
    const uint64_t room =
        minus(state_bytes_max, state_bytes_max / TEAMS_RESERVE_PART + data_bytes);
    return larger(smaller(room / 2, state_bytes_max / LARGEST_PART), least);
}

uint64_t response_limit_choose(const struct kv *kv, uint64_t state_bytes_max)
{
    const uint64_t present = kv->idempotency.capacity_bytes;
    const uint64_t wanted = find_capacity(kv, state_bytes_max);
    const uint64_t lower = smaller(present, wanted);
    const bool is_due = kv->level >= LEVEL_FAIR_RESPONSES &&
                        kv->idempotency.bytes > lower / IN_USE_PART &&
                        larger(present, wanted) - lower > lower / CHANGE_PART;
    return is_due ? wanted : 0;
}

void response_limit_apply(struct kv *kv, uint64_t capacity_bytes)
{
    kv_raise_level(kv, LEVEL_FAIR_RESPONSES);
    idempotency_set_capacity(&kv->idempotency, capacity_bytes, kv->time_ms);
}

static struct cs_view name_team(const struct kv *kv, uint64_t id)
{
    const struct user *user = kv_user_by_id(kv, id);
    const struct account *account = kv_account_by_id(kv, id);
    return user != nullptr      ? user->name
           : account != nullptr ? account->name
           : id != 0            ? view_of_text("a removed user")
                                : view_of_text("root or an anonymous caller");
}

struct response_use response_limit_survey(const struct kv *kv)
{
    const struct idempotency *table = &kv->idempotency;
    struct response_use use = {
        .is_nearly_full = idempotency_is_nearly_full(table, kv->level),
        .capacity_bytes = table->capacity_bytes,
    };
    use.team = name_team(kv, idempotency_find_largest(table, &use.team_bytes));
    return use;
}
