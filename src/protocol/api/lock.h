/*
 * lock.h - the keys of `consens lock NAME`, on which the command and the nodes agree (K17).
 *
 *   NAME                 the lock. It has a TTL, and the revision that created it is the token.
 *   NAME/.consens-lock   the marker, which NAME owns. etcd's clients wait for any older key below
 *                        NAME/. Its value is the lock's TTL, in decimal milliseconds.
 *
 * The holder's release gives the marker a TTL, in the transaction that deletes NAME.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_LOCK_H
#define CONSENS_PROTOCOL_API_LOCK_H

#include "base/bytes.h"

#define LOCK_MARKER ".consens-lock"

enum {
    LOCK_NOTICE_MS = 1500, // the holder's watch abandons a hung node after this time
    LOCK_KILL_MS = 2000,   // from the loss of the lock until its command receives SIGKILL
    LOCK_GRACE_MS = LOCK_NOTICE_MS + LOCK_KILL_MS,
};

static inline bool lock_is_marker(struct cs_view key, struct cs_view owner)
{
    return owner.bytes > 0 && key.bytes > owner.bytes &&
           view_is_text(view_of(key.data + owner.bytes, key.bytes - owner.bytes),
                        "/" LOCK_MARKER);
}

#endif
