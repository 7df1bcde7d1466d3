/*
 * lock_renewal.h - keeps the lock of `consens lock`. It is a key with a TTL, renewed six times per
 * TTL. If no renewal succeeds, the job (job.h) receives SIGTERM after two thirds and SIGKILL after
 * five sixths. It therefore exits before the key expires and another process can acquire the lock
 * (K8). Renewals overlap, so each may take up to half of the TTL. The keys are also watched,
 * because an administrator may break the lock.
 *
 * Deadlines count from the time a request was sent, since no node can have applied it earlier.
 *
 * Thread: main only. The watches set the atomic fields from the client's thread.
 */
#ifndef CONSENS_CLI_JOBS_LOCK_RENEWAL_H
#define CONSENS_CLI_JOBS_LOCK_RENEWAL_H

#include "base/log.h"
#include "cli/jobs/job.h"
#include "cli/jobs/lock_keys.h"
#include "cli/remote/remote.h"

#include <stdatomic.h>

enum {
    POLL_MAX_MS = 1000, // poll() does not count time spent in suspend
    RENEWALS_MAX = 5,   // in flight; each is of use for two thirds of the TTL
    SHOWN_NAME_BYTES = LOG_LINE_BYTES / 4, // leaves room for the rest of a message
};

enum lock_state {
    HELD,
    UNRENEWED,
    LOST,
    DENIED, // the token is no longer accepted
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
    struct cs_buffer fences; // tokens of the outer locks, each followed by a space
    uint64_t ttl_ms;
    uint64_t created;    // the creation revision of `keys.own`: the fencing token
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
/* Waits, but cancels the request at a signal before the lock is held, or once `rival` is done. */
consens_future_t *
lock_await(struct lock *lock, consens_future_t *future, consens_future_t *rival);
/* Sends the request, and renews the lock until it has a response or lock_is_over(). */
consens_future_t *lock_ask(struct lock *lock, consens_request_t *request);
/* True if the lock is lost, or no longer needed. */
bool lock_is_over(const struct lock *lock);
/* Prints the name and the text, unless stderr is blocked, which must not delay the release. */
void lock_report(const struct lock *lock, const char *text);
/* The same for a reason why the job cannot start, also as JSON. Returns CLI_CONFLICT. */
int lock_report_conflict(const struct lock *lock, const char *text);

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
