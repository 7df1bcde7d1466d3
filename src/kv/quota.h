/*
 * quota.h - the limits that a request's operations must keep together (Q3): how many keys it
 * removes, which bounds the time that applying it takes, and how many keys an owner has afterwards.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_KV_QUOTA_H
#define CONSENS_KV_QUOTA_H

#include "kv/state.h"
#include "wire/cases.h"

enum quota_verdict {
    QUOTA_KEPT = 0,
    QUOTA_REMOVES_TOO_MANY, // by prefixes and with their owners
    QUOTA_OWNER_FULL,
};

struct quota_request { // no key is written twice in it
    const struct operation *operations;
    uint32_t count;
    // The operation that names a key or clears it; NULL: none does.
    const struct operation *(*find)(const void *context, struct cs_view key);
    const void *context;
};

/* Adds its effort to *work (base/work.h). */
enum quota_verdict
quota_check(const struct kv *kv, const struct quota_request *request, uint64_t *work);

#endif
