#include "kv/auth/account_rights.h"

#include "api/range.h"
#include "kv/state.h"

/* ---- spans ---- */

/* NULL: no span has the key. */
static const struct span *find_span(const struct spans *spans, struct cs_view key)
{
    uint32_t low = 0;
    for (uint32_t high = spans->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (view_compare(spans->list[middle].key, key) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    const struct span *span = low > 0 ? &spans->list[low - 1] : NULL;
    return span != NULL && (span->end.bytes == 0 || view_compare(key, span->end) < 0)
               ? span
               : NULL;
}

/* Of the spans of all roles that have the key, the one that reaches furthest. NULL: none. */
static const struct span *
find_longest(const struct account *account, enum permission_type type, struct cs_view key)
{
    const struct span *longest = NULL;
    for (uint32_t i = 0; i < account->role_count; i++) {
        const struct stored_role *role = stored_account_of(account)->roles[i];
        const struct span *span =
            find_span(type == PERMISSION_READ ? &role->readable : &role->writable, key);
        if (span != NULL && span->end.bytes == 0) {
            return span;
        }
        if (span != NULL &&
            (longest == NULL || view_compare(longest->end, span->end) < 0)) {
            longest = span;
        }
    }
    return longest;
}

/* True if no key of the range is `end` or follows it. `end` follows the range's key. */
static bool ends_before(struct key_range range, struct cs_view end)
{
    return !range_reaches(range, end);
}

/* The roles may cover the range together. An empty range needs the right for its key. */
static bool
covers(const struct account *account, enum permission_type type, struct key_range range)
{
    static const uint8_t FIRST_KEY[1] = {0};
    const struct span *span = find_longest(
        account, type, range.key.bytes > 0 ? range.key : view_of(FIRST_KEY, 1));
    while (span != NULL && span->end.bytes > 0 && !ends_before(range, span->end)) {
        span = find_longest(account, type, span->end);
    }
    return span != NULL;
}

bool account_covers_lease(const struct account *account,
                          const struct lease *lease,
                          enum permission_type type)
{
    struct item *item =
        account->user->is_admin ? NULL : lease_find_key_from(lease, view_of(NULL, 0));
    while (item != NULL) {
        const struct span *span = find_longest(account, type, item_key(item));
        if (span == NULL && !item_is_marked(item)) {
            return false;
        }
        item = span == NULL           ? lease_next_key(item)
               : span->end.bytes == 0 ? NULL
                                      : lease_find_key_from(lease, span->end);
    }
    return true;
}

/* ---- commands ---- */

struct inquiry {
    const struct account *account;
    struct missing_right *missing;
};

static const char *word_of(enum permission_type type)
{
    return type == PERMISSION_READ ? "read" : "write";
}

/* An empty key is an option that is not given. */
static bool has_key(const struct inquiry *inquiry,
                    enum permission_type type,
                    struct cs_view key,
                    const char *role)
{
    *inquiry->missing =
        (struct missing_right){.right = word_of(type), .role = role, .key = key};
    return key.bytes == 0 || find_longest(inquiry->account, type, key) != NULL;
}

static bool has_range(const struct inquiry *inquiry,
                      enum permission_type type,
                      struct key_range range)
{
    *inquiry->missing =
        (struct missing_right){word_of(type), "prefix", range.key, range.end};
    return covers(inquiry->account, type, range);
}

static bool has_target(const struct inquiry *inquiry,
                       enum permission_type type,
                       const struct operation *operation)
{
    bool is_range = op_takes(operation->number, TAKES_PREFIX) ||
                    op_effect(operation->number) == EFFECT_CREATES;
    return is_range ? has_range(inquiry, type,
                                (struct key_range){operation->key, operation->end})
                    : has_key(inquiry, type, operation->key, "key");
}

/* The right to write does not include reading, so a write must not return a stored value. */
static bool may_apply(const struct inquiry *inquiry, const struct operation *operation)
{
    if (!op_is_write(operation->number)) {
        return has_target(inquiry, PERMISSION_READ, operation) &&
               has_key(inquiry, PERMISSION_READ, operation->listing.owner, "owner");
    }
    bool reads = operation->number == OP_INCR ||
                 (operation->flags & (OPERATION_PREV | OPERATION_PREV_ITEM)) != 0;
    return has_target(inquiry, PERMISSION_WRITE, operation) &&
           (!reads || has_target(inquiry, PERMISSION_READ, operation)) &&
           has_key(inquiry, PERMISSION_WRITE, operation->owner, "owner");
}

/* Covers all branches: the one that runs depends on the state. */
static bool may_branch(const struct inquiry *inquiry, const struct branches *branches)
{
    for (uint32_t i = 0; i < branches->total.condition_count; i++) {
        const struct condition *condition = &branches->conditions[i];
        const struct key_range range = {condition->key, condition->end};
        bool is_range = condition->what == CONDITION_COUNT || condition->end.bytes > 0;
        if (is_range ? !has_range(inquiry, PERMISSION_READ, range)
                     : !has_key(inquiry, PERMISSION_READ, condition->key, "key")) {
            return false;
        }
    }
    for (uint32_t i = 0; i < branches->total.operation_count; i++) {
        if (!may_apply(inquiry, &branches->operations[i])) {
            return false;
        }
    }
    return true;
}

/* Any account may ask about itself and its own roles. */
static bool may_ask(const struct account *account, const struct operation *operation)
{
    return (operation->amount == AUTH_GET_USER &&
            view_compare(operation->key, account->name) == 0) ||
           (operation->amount == AUTH_GET_ROLE &&
            account_has_role(account, operation->key));
}

static bool has_right_of_row(const struct inquiry *inquiry,
                             const struct command *command,
                             const struct branches *branches)
{
    const struct operation *operation = &command->op;
    *inquiry->missing = (struct missing_right){.right = "admin"};
    switch (op_row_of(operation->number)->right) {
    case NEEDS_NOTHING:
        return true;
    case NEEDS_USER:
        return operation->number != OP_PERMIT || operation->amount == 0;
    case NEEDS_READ:
    case NEEDS_WRITE:
        return may_apply(inquiry, operation) &&
               (command->condition == COMMAND_ALWAYS ||
                has_key(inquiry, PERMISSION_READ, operation->key, "key"));
    case NEEDS_BRANCHES:
        return may_branch(inquiry, branches);
    case NEEDS_MONITOR:
    case NEEDS_ADMIN:
    case NEEDS_TOKENS:
        break;
    }
    return operation->number == OP_AUTH_READ && may_ask(inquiry->account, operation);
}

bool account_may_run(const struct account *account,
                     const struct command *command,
                     const struct branches *branches,
                     struct missing_right *out_missing)
{
    const struct inquiry inquiry = {account, out_missing};
    return account->user->is_admin ||
           (has_right_of_row(&inquiry, command, branches) &&
            has_key(&inquiry, PERMISSION_READ, command->fence, "fence"));
}
