/*
 * operations.h - what each writing operation of the table (wire/ops.h) does to the items.
 *
 * operation_check() says whether it can be done; then operation_apply() does it, and cannot fail.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_KV_OPERATIONS_H
#define CONSENS_KV_OPERATIONS_H

#include "kv/state.h"
#include "wire/cases.h"

/* True if it deletes a key that exists, or a prefix. */
bool operation_deletes(const struct kv *kv, const struct operation *operation);
/* True if it may store a new value, so that it needs room. */
bool operation_stores(const struct operation *operation);
/* By how much it would make kv_bytes() grow; 0: not at all. */
uint64_t operation_growth(const struct kv *kv, const struct operation *operation);

/*
 * CS_OK, or why the operation cannot be done: CS_NO_OWNER, CS_NO_NUMBER, CS_TOO_MANY. An owner must
 * be there at the end of the request, and have no owner itself: `find` gives the operation of the
 * same request that names a key, or deletes it among others; NULL: none does.
 */
enum cs_status operation_check(const struct kv *kv,
                               const struct operation *operation,
                               const struct operation *(*find)(const void *request,
                                                               struct cs_view key),
                               const void *request);

/*
 * `revision`: of the request; the state gets it if the operation changes a key. The key of an ADD
 * is the name of the new key. The result's value
 * points into `texts`, to which it is appended: take it before the next operation.
 */
void operation_apply(struct kv *kv,
                     const struct operation *operation,
                     uint64_t revision,
                     uint64_t time_ms,
                     struct cs_buffer *texts,
                     struct operation_result *out_result);

/*
 * Appends the name of the key that an ADD in this revision makes: the folder and the revision in 20
 * digits. If there are such names already, as after an import, it is the next one.
 */
void operation_name_added(const struct kv *kv,
                          struct cs_view folder,
                          uint64_t revision,
                          struct cs_buffer *out);

/* How many bytes its result has at most. */
size_t operation_result_bytes(const struct kv *kv, const struct operation *operation);

#endif
