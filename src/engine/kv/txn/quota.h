/*
 * quota.h - the limits on all operations of a request together (Q3): the number of keys that it
 * deletes, which bounds the time to apply it, and the number of keys that an owner or a lease has
 * afterwards.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_QUOTA_H
#define CONSENS_ENGINE_KV_TXN_QUOTA_H

#include "engine/kv/state.h"
#include "protocol/wire/branches.h"

struct quota_request { // only its deletions may cover the same key
    const struct operation *operations;
    uint32_t count;
    // The operation that names a key or clears it, one of them if several do; NULL: none does.
    const struct operation *(*find)(const void *context, struct cs_view key);
    const void *context;
    bool has_overlaps; // false: no two deletions cover the same key
    bool may_pause;    // its deletions have no limit (Q4), and make no room in an owner
};

/* Returns the limit that is exceeded, or REASON_NONE. Adds its work to *work (base/work.h). */
enum kv_reason
quota_check(const struct kv *kv, const struct quota_request *request, uint64_t *work);

#endif
