/*
 * lock_keys.h - the requests with which `consens lock` writes its keys (protocol/api/lock.h), and
 * finds the clients of etcd's API that compete for the same name.
 *
 * Thread: main only, except for lock_keys_may_compete().
 */
#ifndef CONSENS_CLI_JOBS_LOCK_KEYS_H
#define CONSENS_CLI_JOBS_LOCK_KEYS_H

#include "base/bytes.h"
#include "base/error.h"

#include <consens/client.h>

struct lock_keys {
    const char *name;
    uint64_t ttl_ms;
    struct cs_buffer marker; // its key
    struct cs_view prefix;   // NAME/
};

struct lock_contenders {     // starts zeroed
    uint64_t marker_created; // 0: the marker is missing
    uint64_t oldest_created; // of the oldest key of an etcd client; 0: there is none
    struct error oldest;     // that key, for messages
    uint64_t grace_ms;       // for which the last holder may still run
};

/* Borrows the name. */
void lock_keys_init(struct lock_keys *keys, const char *name, uint64_t ttl_ms);
void lock_keys_fini(struct lock_keys *keys);

/* A transaction that creates both keys, if NAME is absent. Its first result is that of NAME. */
consens_request_t *lock_keys_request_grant(const struct lock_keys *keys,
                                           const char *holder);
/* Writes the marker. The caller adds its fencing token. */
consens_request_t *lock_keys_request_marker(const struct lock_keys *keys);
/* A transaction that removes both keys. The caller adds the condition that it is the holder. */
consens_request_t *lock_keys_request_release(const struct lock_keys *keys);

/* Lists the keys directly below NAME/. Pass each page to lock_keys_note_page(). */
consens_request_t *lock_keys_request_contenders(const struct lock_keys *keys);
void lock_keys_note_page(const struct lock_keys *keys,
                         const struct consens_answer *page,
                         struct lock_contenders *contenders);
/* True if an etcd client has come before the marker, and therefore holds the lock. */
bool lock_keys_has_contender(const struct lock_contenders *contenders);
/* True if this key below NAME/ is the marker, or is named like the key of an etcd client. */
bool lock_keys_may_compete(const struct lock_keys *keys, const struct consens_item *item);

#endif
