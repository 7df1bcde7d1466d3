/*
 * kubernetes.h - the rule for the objects of a Kubernetes API server (V16).
 *
 * Kubernetes assumes that a revision changes one object: a watcher that resumes after a revision
 * loses the rest of it. So a transaction that consens builds has at most one. An object is known
 * by its value, because the prefix of the keys is a setting.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_KUBERNETES_H
#define CONSENS_PROTOCOL_API_KUBERNETES_H

#include "base/bytes.h"

bool kubernetes_is_object(struct cs_view value);
/*
 * True if a write that replaces `old` by `new` may join a transaction. Either may be empty.
 * `has_object` belongs to that transaction, and starts false.
 */
bool kubernetes_may_join(bool *has_object, struct cs_view old, struct cs_view new);

#endif
