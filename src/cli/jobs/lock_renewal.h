/*
 * lock_renewal.h - keeps the lock of `consens lock`. It is a key with a TTL, renewed six times per
 * TTL. If no renewal succeeds, the job (job.h) receives SIGTERM after two thirds and SIGKILL after
 * five sixths. It therefore exits before the key expires and another process can acquire the lock
 * (K8). Renewals overlap, so each may take up to half of the TTL. The keys are also watched,
 * because another client may delete them.
 *
 * Deadlines count from the time a request was sent, since no node can have applied it earlier.
 *
 * Thread: main only. The watches set the atomic fields from the client's thread.
 */
#ifndef CONSENS_CLI_JOBS_LOCK_RENEWAL_H
#define CONSENS_CLI_JOBS_LOCK_RENEWAL_H

#include "cli/jobs/job.h"
#include "cli/jobs/lock_keys.h"
#include "cli/remote/remote.h"

#include <stdatomic.h>

enum {
    POLL_MAX_MS = 1000, // poll() does not count time spent in suspend
    RENEWALS_MAX = 5,   // in flight; each is of use for two thirds of the TTL
    HOST_BYTES = 256,   // the POSIX limit
};

enum lock_state {
    HELD,
    UNRENEWED,
    LOST,
    DISPLACED, // the key is still ours, but an etcd client may have passed the marker
    DENIED,    // the token is no longer accepted
};

struct renewal {
    consens_future_t *future; // NULL: none
    uint64_t sent_ms;
};

struct lock {
    const struct remote *remote;
    consens_client_t *client;
    const char *name;
    struct lock_keys keys;
    char holder[HOST_BYTES + 64]; // the key's value, unique to this process
    struct cs_buffer fences;      // tokens of the outer locks, each followed by a space
    uint64_t ttl_ms;
    uint64_t created;    // the key's creation revision: the fencing token
    uint64_t renewed_ms; // send time of the last request that restarted the TTL
    uint64_t retry_ms;   // earliest time of the next renewal
    uint64_t sent_ms;    // of the last renewal, or of the acquisition
    bool has_renewed;
    struct renewal renewals[RENEWALS_MAX];
    bool has_started; // the job
    consens_future_t *watch;
    consens_future_t *prefix_watch;
    atomic_bool needs_survey;  // the contenders may have changed
    atomic_bool is_deleted;    // set by the watch
    atomic_bool needs_renewal; // a write may have changed the TTL
    enum lock_state state;
    struct error denial; // the message for DENIED
    struct child_job job;
};

/* Sends and destroys the request. Its completion wakes job_wait(), which also handles signals. */
consens_future_t *lock_submit(const struct lock *lock, consens_request_t *request);
void lock_set_fence(const struct lock *lock, consens_request_t *request);
/* For the response to a request with the lock's fencing token. */
bool lock_indicates_loss(const struct consens_answer *answer);

/* Starts the watches, or restarts one that a node has rejected. */
void lock_watch_keys(struct lock *lock);
/* When the job receives SIGTERM, unless a renewal succeeds. */
uint64_t lock_term_ms(const struct lock *lock);
void lock_set_deadline(struct lock *lock);
/* The longest pause between two calls of lock_renew(). */
int lock_poll_ms(const struct lock *lock);
/* Processes finished renewals and the watch's findings, and sends a renewal when one is due. */
void lock_renew(struct lock *lock);

#endif
