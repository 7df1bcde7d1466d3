/*
 * operations.h - the effect of each write operation (protocol/api/ops.h) on the items.
 *
 * operation_check() validates an operation. After that, operation_apply() cannot fail.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_TXN_OPERATIONS_H
#define CONSENS_ENGINE_KV_TXN_OPERATIONS_H

#include "engine/kv/state.h"
#include "engine/kv/txn/write_set.h"
#include "protocol/api/range.h"
#include "protocol/wire/branches.h"

/* The keys of a list or a clear. */
static inline struct key_range operation_range(const struct operation *operation)
{
    return (struct key_range){operation->key, operation->end};
}

/* Parses a decimal int64_t. Nothing may precede or follow it. */
bool operation_read_number(struct cs_view text, int64_t *out_number);

/* True for the deletion of a key or of a prefix. */
bool operation_is_removal(const struct operation *operation);
/* True if the key exists and keeps its owner or lease. `item` is the key's item, or NULL. */
bool operation_keeps_owner(const struct operation *operation, const struct item *item);
/* True if it deletes a key that exists, or a prefix. */
bool operation_deletes(const struct kv *kv, const struct operation *operation);
/* True if the touch gives a key its first TTL, or a shorter one, and so is a write. */
bool operation_shortens_life(const struct kv *kv, const struct operation *touch);
/* True if it may store a new value, and so needs free space. */
bool operation_stores(const struct operation *operation);
/* An upper bound of the size of the value that it stores. */
size_t operation_value_bytes(const struct kv *kv, const struct operation *operation);
/* The number of bytes that it would add to kv_bytes(). */
uint64_t operation_growth(const struct kv *kv, const struct operation *operation);

/*
 * Returns why the operation is refused, or REASON_NONE. Its owner must exist at the end of the
 * request and have no owner itself. `find` returns the request's operation that writes or clears a
 * key, or NULL. `user` is that of the command.
 */
enum kv_reason operation_check(const struct kv *kv,
                               uint64_t user,
                               const struct operation *operation,
                               const struct operation *(*find)(const void *request,
                                                               struct cs_view key),
                               const void *request);

/*
 * The state advances to `revision` if the operation changes a key. The key of an ADD is the new
 * key's full name. The result's value and items are valid until the next operation. With
 * `writes`, those of its request, a clear also counts the keys that it takes along with their
 * owners.
 */
void operation_apply(struct kv *kv,
                     const struct operation *operation,
                     const struct write_set *writes,
                     uint64_t revision,
                     uint64_t time_ms,
                     struct key_result *out_result);

/*
 * Applies a clear without previous items until the work budget is spent, and adds the deleted keys
 * to *count. False: keys are left, and there is no result yet. No key may be marked.
 */
bool operation_clear_some(struct kv *kv,
                          const struct operation *operation,
                          uint64_t revision,
                          uint64_t *count,
                          struct key_result *out_result);

/* An upper bound of the size of its result, without previous items. */
size_t operation_result_bytes(const struct kv *kv, const struct operation *operation);

#endif
