/*
 * lock.h - the keys of `consens lock NAME`, on which the command and the nodes agree (K17).
 *
 *   NAME                 the lock. It has a TTL, and the revision that created it is the token.
 *   NAME/.consens-lock   the marker, which NAME owns. etcd's clients wait for any older key below
 *                        NAME/. Its value is the lock's TTL, in decimal milliseconds.
 *
 * With --holders, NAME is a semaphore: its value states N and the TTL, and all holders renew it.
 *
 *   NAME.holders/ID         a seat. It has the TTL, and the revision that created it is the token.
 *   NAME/.consens-lock/ID   a marker that the seat owns. With only --value, NAME owns it: the
 *                           value of NAME then does not identify the holder.
 *   NAME.last               with --every: the Unix time for which the command last succeeded.
 *
 * A release gives the markers a TTL, in the transaction that deletes their owner.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_LOCK_H
#define CONSENS_PROTOCOL_API_LOCK_H

#include "base/bytes.h"

#define LOCK_MARKER   ".consens-lock"
#define LOCK_SEATS    ".holders/"
#define LOCK_LAST_RUN ".last"

enum {
    LOCK_NOTICE_MS = 1500, // the holder's watch abandons a hung node after this time
    LOCK_KILL_MS = 2000,   // from the loss of the lock until its command receives SIGKILL
    LOCK_GRACE_MS = LOCK_NOTICE_MS + LOCK_KILL_MS,
};

/* Returns the NAME/ of a marker with this owner, or an empty view for any other key. */
static inline struct cs_view lock_prefix_of_marker(struct cs_view key,
                                                   struct cs_view owner)
{
    size_t at = 0; // the end of NAME
    while (at < key.bytes && at < owner.bytes && key.data[at] == owner.data[at]) {
        at++;
    }
    if (at == 0) {
        return view_of(NULL, 0);
    }
    const struct cs_view rest = view_of(key.data + at, key.bytes - at);
    bool has_marker = view_is_text(rest, "/" LOCK_MARKER) ||
                      view_begins_with(rest, view_of_text("/" LOCK_MARKER "/"));
    return view_of(key.data, has_marker ? at + 1 : 0);
}

static inline bool lock_is_marker(struct cs_view key, struct cs_view owner)
{
    return lock_prefix_of_marker(key, owner).bytes > 0;
}

#endif
