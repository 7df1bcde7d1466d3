/*
 * record.h - the fields of the records of a saved state, after their common header
 * (base/state_record.h). Fields are little endian, and have 8 bytes unless a size is given.
 *
 * TOTALS    revision; number of items; number of sessions; the last session id; session limits:
 *           count, idle time (ms); the state's digest: high, low; digest of the preceding
 *           fields: high, low
 * SESSION   id; log time of its last use (ms); highest sequence; acknowledged; then for each
 *           stored result: sequence, status, revision, item_revision, created_revision, version;
 *           then its user, unless that is 0
 * ITEM      created, modified, version; bytes of the key (4); key; value
 * EXPIRING  an item with a TTL or an owner: created, modified, version, ttl (ms), deadline
 *           (log time, ms), bytes of the key, bytes of the owner; key; owner; value
 * RESPONSE  the response for an idempotency key: the words of idempotency.c; key; results; for a
 *           child token, the id of its parent. These records are in the order of their age.
 * DELETION  revision, enum change_reason (4), its author's number or 0 (4), highest revision of a
 *           discarded tombstone; key
 * TXNS      all members support transactions; highest revision of a discarded tombstone
 * LATER     one of these, told apart by the first field:
 *   LEVEL   the cluster level, from 2 on; TXNS alone means level 1
 *   USERS   1; the last user id; the number of removed users
 *   USER    0; id; bytes of the name; name; the value of token_add (protocol/wire/user.h)
 *   LEASE   2^16; id, user, ttl (ms), deadline (log time, ms); its author's number and its first
 *           revision, up to the last that is not 0
 *   LEASED  2^16 + 1; an item with a lease: created, modified, version, the lease's id, bytes of
 *           the key; key; value
 *   MARK    2^16 + 2; the compaction mark
 *   URL     2^16 + 3; bytes of the node's name; name; URL
 *   MEMBER  2^16 + 4; etcd's cluster id, or 0; an entry (protocol/wire/member_entry.h), if any
 *   AUTH    2^16 + 5; enum auth_mode; the auth revision minus 1; the login key, or nothing
 *   ROLE    2^16 + 6; number of permissions; name; then for each: type (1), key, end
 *   ACCOUNT 2^16 + 7; id, generation, enum account_flag, number of roles; name; hash; roles
 *           In these two, each text has its length (4) before it, and a zero byte after it.
 *   SUSPENDED  2^16 + 8; the rest as in USER: a user that awaits its confirmation (U16)
 *   AUTHOR  2^16 + 9; its number, counted from 1; 1 for a child token; name
 *   ERASED  2^16 + 10; the slot of the last erasure (erasure.h); the mark at the last Defragment
 *
 * An ITEM, EXPIRING or LEASED with an author has 2^31 added to the bytes of its key, and the
 * author's number (4) before the key. An AUTHOR precedes the first record that names it.
 *
 * AUTH, the roles and the accounts follow the users, in this order.
 * TOTALS comes first. LEVEL, USERS, the users and the sessions (by last use) follow in this order,
 * and all precede TXNS. Items and leases may be anywhere after TOTALS. The digests cover only the
 * order of the URLs.
 *
 * A release that adds fields adds a type or a level. Loading refuses unknown ones, because
 * skipping them would yield a different state.
 *
 * Thread: any.
 */
#ifndef CONSENS_ENGINE_KV_RECORDS_RECORD_H
#define CONSENS_ENGINE_KV_RECORDS_RECORD_H

#include "base/bytes.h"
#include "base/state_record.h"
#include "engine/kv/etcd.h"

enum kv_record_type {
    // The first field tells the kind of such a record.
    KV_RECORD_LATER = 0,
    KV_RECORD_TOTALS,
    KV_RECORD_SESSION,
    KV_RECORD_ITEM,
    KV_RECORD_EXPIRING,
    KV_RECORD_RESPONSE,
    KV_RECORD_DELETION,
    KV_RECORD_TXNS,
    KV_RECORD_NEWEST = KV_RECORD_TXNS, // the last type that this release knows
};

enum { // any other kind is a level
    KV_LATER_USER = 0,
    KV_LATER_USERS = 1,
    KV_LATER_LEASE = 1 << 16,
    KV_LATER_LEASED,
    KV_LATER_MARK,
    KV_LATER_URL,
    KV_LATER_MEMBER,
    KV_LATER_AUTH,
    KV_LATER_ROLE,
    KV_LATER_ACCOUNT,
    KV_LATER_SUSPENDED,
    KV_LATER_AUTHOR,
    KV_LATER_ERASED,
    KV_LATER_END, // follows the last kind
};

enum kv_total { // the fields of TOTALS
    KV_TOTAL_REVISION,
    KV_TOTAL_ITEMS,
    KV_TOTAL_SESSIONS,
    KV_TOTAL_LAST_SESSION,
    KV_TOTAL_SESSIONS_MAX,
    KV_TOTAL_SESSION_IDLE_MS,
    KV_TOTAL_STATE_HIGH, // digest of the state
    KV_TOTAL_STATE_LOW,
    KV_TOTAL_CHECK_HIGH, // digest of the fields before
    KV_TOTAL_CHECK_LOW,
    KV_TOTALS,
};

/* A record of 8-byte fields. */
void kv_record_put_words(struct cs_buffer *out,
                         uint32_t type,
                         const uint64_t *words,
                         size_t count);
/* Returns the number of words; 0: there are none, a partial one, or more than `count_max`. */
size_t kv_record_take_words(struct cs_view fields, uint64_t *out_words, size_t count_max);

/* The first field of a LATER record; UINT64_MAX: it has none. */
uint64_t kv_record_kind(struct cs_view fields);
/* True if a LATER record is USER or SUSPENDED. */
bool kv_record_is_user(struct cs_view fields);

/* A record of 8-byte fields followed by arbitrary bytes. */
void kv_record_put_mixed(struct cs_buffer *out,
                         uint32_t type,
                         const uint64_t *words,
                         size_t count,
                         struct cs_view data);
/* False: there are fewer than `count` words. */
bool kv_record_take_mixed(struct cs_view fields,
                          uint64_t *out_words,
                          size_t count,
                          struct cs_view *out_data);

/* Appends an ITEM, EXPIRING or LEASED record. Of the author it needs only the number. */
void kv_record_put_item(struct cs_buffer *out, const struct kv_item *item);
/* Reads any of them. The views point into the record. False: it is malformed. */
bool kv_record_take_item(const struct state_record *record, struct kv_item *out_item);

void kv_record_put_lease(struct cs_buffer *out,
                         const struct kv_lease *lease,
                         uint32_t author_number);
/* False: the fields are no valid LEASE. The lease gets no author. */
bool kv_record_take_lease(struct cs_view fields, struct kv_lease *out_lease);
/* The author's number in a valid LEASE; 0: none. */
uint64_t kv_record_lease_author(struct cs_view fields);

#endif
