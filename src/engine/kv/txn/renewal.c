#include "engine/kv/txn/renewal.h"

#include "engine/kv/etcd.h"
#include "engine/kv/txn/operations.h"

/* A value of 0 means none. */
static void lower(uint64_t *least, uint64_t value)
{
    *least = value != 0 && value < *least ? value : *least;
}

static void add_operation(const struct kv *kv,
                          uint64_t user,
                          const struct operation *operation,
                          struct kv_renewal *renewal)
{
    struct kv_lease lease = {};
    struct kv_item item = {};
    if (operation->number == OP_LEASE_GRANT) {
        lower(&renewal->ttl_ms, (uint64_t)operation->amount);
    } else if (operation->number == OP_LEASE_RENEW) {
        if (kv_find_lease(kv, user, operation->lease, &lease) == REASON_NONE) {
            lower(&renewal->ttl_ms, lease.ttl_ms);
            lower(&renewal->deadline_ms, lease.deadline_ms);
        }
    } else if (kv_may_renew(operation)) {
        lower(&renewal->ttl_ms, operation->ttl_ms);
        lower(&renewal->ttl_ms, operation->ttl_left_ms);
        if (kv_get(kv, operation->key, &item) == CS_OK) {
            lower(&renewal->ttl_ms, item.ttl_ms);
            lower(&renewal->deadline_ms, item.deadline_ms);
        }
    }
}

struct kv_renewal kv_renewal_of(const struct kv *kv, const struct command *command)
{
    struct kv_renewal renewal = {UINT64_MAX, UINT64_MAX};
    struct branches branches;
    if (state_decode(kv, command, &branches)) {
        for (uint32_t i = 0; i < branches.total.operation_count; i++) {
            add_operation(kv, command->user, &branches.operations[i], &renewal);
        }
    }
    return renewal;
}

static bool is_renewal(const struct kv *kv, const struct operation *operation)
{
    return operation->number == OP_LEASE_RENEW ||
           (operation->number == OP_TOUCH && !operation_shortens_life(kv, operation));
}

bool kv_only_renews(const struct kv *kv, const struct command *command)
{
    struct branches branches;
    if (!state_decode(kv, command, &branches)) {
        return false;
    }
    for (uint32_t i = 0; i < branches.total.operation_count; i++) {
        if (!is_renewal(kv, &branches.operations[i])) {
            return false;
        }
    }
    return branches.total.operation_count > 0;
}

bool kv_may_concern_waiter(const struct kv *kv, const struct command *command)
{
    struct branches branches;
    return state_decode(kv, command, &branches) && branches.total.operation_count == 1 &&
           (branches.operations->lease != 0 || branches.operations->number == OP_DELETE);
}

/*
 * Recognizes the release of a lock: it deletes only keys with a TTL, a lease or an owner. A rate
 * limit lets such a write pass, because refusing it would keep the lock held.
 */
bool kv_only_releases(const struct kv *kv, const struct command *command)
{
    struct branches branches;
    struct kv_item item;
    if ((command->op.number != OP_DELETE && command->op.number != OP_TXN) ||
        !state_decode(kv, command, &branches)) {
        return false;
    }
    for (uint32_t i = 0; i < branches.total.operation_count; i++) {
        if (is_renewal(kv, &branches.operations[i])) {
            // of the marker (protocol/api/lock.h); a rate limit lets renewals pass, too
            continue;
        }
        if (branches.operations[i].number != OP_DELETE ||
            kv_get(kv, branches.operations[i].key, &item) != CS_OK ||
            (item.ttl_ms == 0 && item.lease == 0 && item.owner.bytes == 0)) {
            return false;
        }
    }
    return branches.total.operation_count > 0;
}
