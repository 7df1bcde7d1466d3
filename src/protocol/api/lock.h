/*
 * lock.h - the keys of a lock, on which `consens lock` and the nodes agree (K17, K18).
 *
 *   NAME                 the lock. It has a TTL, and the revision that created it is the token.
 *   NAME/.consens-lock   the marker, which NAME owns, and which makes NAME a lock. etcd's clients
 *                        wait for any older key below NAME/.
 *   NAME/LEASE           a claim: the key of one of those clients, which has that lease.
 *
 * With --holders, NAME is a semaphore: its value states N and the TTL, and all holders renew it.
 *
 *   NAME.holders/ID         a seat. It has the TTL, and the revision that created it is the token.
 *   NAME/.consens-lock/ID   the marker of the seat. With only --value, NAME owns it: the value of
 *                           NAME then does not identify the holder.
 *   NAME.last               with --every: the Unix time for which the command last succeeded.
 *
 * Thread: any.
 */
#ifndef CONSENS_PROTOCOL_API_LOCK_H
#define CONSENS_PROTOCOL_API_LOCK_H

#include "base/bytes.h"

#define LOCK_MARKER   ".consens-lock"
#define LOCK_SEATS    ".holders/"
#define LOCK_LAST_RUN ".last"

/* True if a key with this owner is a marker. */
bool lock_is_marker(struct cs_view key, struct cs_view owner);
/* For a key NAME.holders/ID, sets NAME and ID. False for any other key. */
bool lock_split_seat(struct cs_view key,
                     struct cs_view *out_name,
                     struct cs_view *out_id);
/* True if the rest of a key after NAME/ is the id of a lease, as etcd's clients write it. */
bool lock_is_claim_name(struct cs_view rest);

#endif
