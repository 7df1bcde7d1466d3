/*
 * renewal.h - the TTLs that a write would set or renew, before it is applied.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_RENEWAL_H
#define CONSENS_ENGINE_KV_TXN_RENEWAL_H

#include "engine/kv/kv.h"

struct kv_renewal {       // over all branches of a transaction; UINT64_MAX: there is none
    uint64_t ttl_ms;      // the shortest TTL that it starts
    uint64_t deadline_ms; // the earliest present deadline of the keys or the lease
};

/* False if kv_renewal_of() certainly finds nothing. It needs no lookup. */
static inline bool kv_may_renew(const struct operation *operation)
{
    uint32_t number = operation->number;
    return operation->ttl_ms > 0 || (operation->flags & OPERATION_KEEPS) != 0 ||
           number == OP_TOUCH || number == OP_TXN || number == OP_LEASE_GRANT ||
           number == OP_LEASE_RENEW;
}

struct kv_renewal kv_renewal_of(const struct kv *kv, const struct command *command);

/* True if all its operations renew keys or leases, and so change no value or revision. */
bool kv_only_renews(const struct kv *kv, const struct command *command);
/* True for at least the writes that add or remove the key or the lease of a Lock call (K12). */
bool kv_may_concern_waiter(const struct kv *kv, const struct command *command);
/* True if it only renews, or deletes single keys that would expire, as a release does. */
bool kv_only_releases(const struct kv *kv, const struct command *command);

#endif
