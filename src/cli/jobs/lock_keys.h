/*
 * lock_keys.h - the requests with which `consens lock` writes its keys (protocol/api/lock.h), and
 * finds the clients of etcd's API that compete for the same name.
 *
 * Thread: main only, except for lock_keys_may_compete() and lock_keys_marks_seat().
 */
#ifndef CONSENS_CLI_JOBS_LOCK_KEYS_H
#define CONSENS_CLI_JOBS_LOCK_KEYS_H

#include "base/bytes.h"
#include "base/error.h"

#include <consens/client.h>

#define SEMAPHORE_START "up to " // of the value of NAME

enum { HOST_BYTES = 256, HOLDER_BYTES = HOST_BYTES + 64, SETTINGS_BYTES = 80 };

struct lock_keys {
    // Set by the caller:
    const char *name;
    uint64_t ttl_ms;
    uint64_t holders_max; // 0: the lock is no semaphore
    const char *value;    // NULL: that of `holder`
    uint64_t opened;      // the revision that created the semaphore's NAME; 0: none
    // Set by lock_keys_init():
    struct cs_buffer marker;       // the key of NAME's marker
    struct cs_view prefix;         // NAME/
    struct cs_buffer seats;        // their prefix
    char settings[SETTINGS_BYTES]; // the value of a semaphore's NAME
    // Set for each attempt:
    char holder[HOLDER_BYTES];
    struct cs_buffer own; // the key to hold: NAME, or a seat
    struct cs_buffer own_marker;
};

struct lock_contenders {     // starts zeroed
    uint64_t marker_created; // 0: the marker is missing
    uint64_t oldest_created; // of the oldest key of an etcd client; 0: there is none
    struct error oldest;     // that key, for messages
};

size_t lock_keys_name_bytes_max(const struct lock_keys *keys);
void lock_keys_init(struct lock_keys *keys);
void lock_keys_fini(struct lock_keys *keys);
/* Draws the id of a new attempt. No watch may be running. */
void lock_keys_name_holder(struct lock_keys *keys);

/* Creates the NAME of a semaphore, if it is absent. The first result is that of NAME. */
consens_request_t *lock_keys_request_opening(const struct lock_keys *keys);
/*
 * Creates the key `own`, if the lock or a seat is free. The first result is that of this key. For a
 * seat, the first condition is that NAME is still the one of `opened`.
 */
consens_request_t *lock_keys_request_grant(const struct lock_keys *keys);
/* The caller adds its fencing token to these two. */
consens_request_t *lock_keys_request_renewal(const struct lock_keys *keys);
consens_request_t *lock_keys_request_release(const struct lock_keys *keys);
/* Gets the key `own`, and so its fencing token, if this attempt has created it. */
consens_request_t *lock_keys_request_token(const struct lock_keys *keys);
/* Releases the NAME of a semaphore, if no seat is taken. */
consens_request_t *lock_keys_request_closing(const struct lock_keys *keys);

/* Lists the keys directly below NAME/. Pass each page to lock_keys_note_page(). */
consens_request_t *lock_keys_request_contenders(const struct lock_keys *keys);
void lock_keys_note_page(const struct lock_keys *keys,
                         const struct consens_answer *page,
                         struct lock_contenders *contenders);
/* True if an etcd client has come before the marker, and therefore holds the lock. */
bool lock_keys_has_contender(const struct lock_contenders *contenders);
/* True if this key below NAME/ is named like the key of an etcd client. */
bool lock_keys_may_compete(const struct lock_keys *keys, const struct consens_item *item);
/* True if this key below NAME/ is the marker of our seat, which is deleted with the seat. */
bool lock_keys_marks_seat(const struct lock_keys *keys, const struct consens_item *item);

#endif
