#include "engine/kv/auth/account_rights.h"

#include "engine/kv/state.h"
#include "protocol/api/range.h"

/* ---- spans ---- */

/* NULL: no span has the key. */
static const struct key_span *find_span(const struct spans *spans, struct cs_view key)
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
    const struct key_span *span = low > 0 ? &spans->list[low - 1] : nullptr;
    return span != nullptr && (span->end.bytes == 0 || view_compare(key, span->end) < 0)
               ? span
               : nullptr;
}

/* Of the spans of all roles that have the key, the one that reaches furthest. NULL: none. */
static const struct key_span *
find_longest(const struct account *account, enum permission_type type, struct cs_view key)
{
    const struct key_span *longest = nullptr;
    for (uint32_t i = 0; i < account->role_count; i++) {
        const struct stored_role *role = stored_account_of(account)->roles[i];
        const struct key_span *span =
            find_span(type == PERMISSION_READ ? &role->readable : &role->writable, key);
        if (span != nullptr && span->end.bytes == 0) {
            return span;
        }
        if (span != nullptr &&
            (longest == nullptr || view_compare(longest->end, span->end) < 0)) {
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
    static const uint8_t FIRST_KEY[1] = {};
    const struct key_span *span = find_longest(
        account, type, range.key.bytes > 0 ? range.key : view_of(FIRST_KEY, 1));
    while (span != nullptr && span->end.bytes > 0 && !ends_before(range, span->end)) {
        span = find_longest(account, type, span->end);
    }
    return span != nullptr;
}

bool account_covers_lease(const struct account *account,
                          const struct lease *lease,
                          enum permission_type type)
{
    struct item *item = account->user->is_admin
                            ? nullptr
                            : lease_find_key_from(lease, view_of(nullptr, 0));
    while (item != nullptr) {
        const struct key_span *span = find_longest(account, type, item_key(item));
        if (span == nullptr && !item_is_marked(item)) {
            return false;
        }
        item = span == nullptr        ? lease_next_key(item)
               : span->end.bytes == 0 ? nullptr
                                      : lease_find_key_from(lease, span->end);
    }
    return true;
}

/* ---- commands ---- */

/*
 * Checks one use of a key or range against the roles of an etcd account. Unlike a token's, its
 * right to write does not include reading. The empty key cannot exist, so it needs no right.
 */
static bool account_allows(const void *account, const struct key_use *use)
{
    bool is_write = use->access == ACCESS_WRITE;
    enum permission_type type = is_write ? PERMISSION_WRITE : PERMISSION_READ;
    if (use->is_range) {
        return covers(account, type, use->keys);
    }
    return use->keys.key.bytes == 0 ||
           find_longest(account, type, use->keys.key) != nullptr;
}

/* Any account may ask about itself and its own roles. */
static bool may_ask(const struct account *account, const struct operation *operation)
{
    return (operation->amount == AUTH_GET_USER &&
            view_compare(operation->key, account->name) == 0) ||
           (operation->amount == AUTH_GET_ROLE &&
            account_has_role(account, operation->key));
}

static bool has_right_of_row(const struct account *account,
                             const struct operation *operation)
{
    switch (op_row_of(operation->number)->right) {
    case NEEDS_NOTHING:
    case NEEDS_READ:
    case NEEDS_WRITE:
    case NEEDS_BRANCHES:
        return true;
    case NEEDS_USER:
        return operation->number != OP_PERMIT || operation->amount == 0;
    case NEEDS_MONITOR:
    case NEEDS_ADMIN:
    case NEEDS_TOKENS:
        break;
    }
    return operation->number == OP_AUTH_READ && may_ask(account, operation);
}

bool account_may_run(const struct account *account,
                     const struct command *command,
                     const struct branches *branches,
                     struct missing_right *out_missing)
{
    if (account->user->is_admin) {
        return true;
    }
    const struct key_policy policy = {account_allows, account, out_missing};
    *out_missing = (struct missing_right){.right = "admin"};
    return has_right_of_row(account, &command->op) &&
           key_uses_are_allowed(&policy, command, branches);
}
