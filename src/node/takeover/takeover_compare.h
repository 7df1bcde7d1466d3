/*
 * takeover_compare.h - compares the states of two of etcd's members whose logs end at different
 * entries (C14).
 *
 * Both logs have the writes up to a common revision. A key that neither state has changed or
 * deleted since then must be equal in both, and so must the TTL of its lease. Users and roles must
 * be equal if their own revision is.
 *
 * Thread: one at a time. It reads a whole file, and walks the whole state.
 */
#ifndef CONSENS_NODE_TAKEOVER_TAKEOVER_COMPARE_H
#define CONSENS_NODE_TAKEOVER_TAKEOVER_COMPARE_H

#include "base/error.h"
#include "engine/kv/kv.h"
#include "engine/snapshot/reader.h"

enum takeover_verdict {
    VERDICT_AGREES,
    VERDICT_DIFFERS,    // the text completes "they differ in ..."
    VERDICT_UNREADABLE, // the text is a message
};

/* `best` is open on the snapshot of the better log. It is never loaded as a whole. */
enum takeover_verdict takeover_compare(const struct kv *own,
                                       struct snapshot_reader *best,
                                       uint64_t common_revision,
                                       struct error *out_why);

#endif
