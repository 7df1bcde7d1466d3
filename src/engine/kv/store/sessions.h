/*
 * sessions.h - the results of recent writes, so that a client can retry a write safely.
 *
 * A client numbers the writes of its session from 1. Up to LIMIT_SESSION_RESULTS of them may be in
 * flight, in any order and through any node. A retried write is not applied again but gets its
 * first result (X1). Results are kept until the client acknowledges them, at most the last
 * LIMIT_SESSION_RESULTS (X2).
 *
 * Sessions are part of the replicated state: only log time and the order of the log decide when one
 * opens, expires or is evicted (X3). A session belongs to the user that opened it, and does not
 * exist for any other (U5).
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_STORE_SESSIONS_H
#define CONSENS_ENGINE_KV_STORE_SESSIONS_H

#include "base/digest.h"
#include "base/fair_table.h"
#include "engine/kv/kv.h"

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

struct holder;
struct session;
struct users;

RB_HEAD(holder_tree, holder);
RB_HEAD(session_tree, session);
TAILQ_HEAD(session_queue, session);

struct sessions {
    struct session_tree tree;   // by id
    struct session_queue used;  // by last use, the oldest first
    struct holder_tree holders; // the users that have sessions, by id
    struct fair_table teams;    // their numbers of sessions
    const struct users *users;
    uint64_t count;
    uint64_t last_id; // the highest id ever assigned
    uint64_t count_max;
    uint64_t idle_ms;
    struct cs_digest sum;     // of the sessions' digests, without that of ...
    struct session *changing; // ... the session that is in a run of writes; or NULL
};

enum session_verdict {
    SESSION_NEW_WRITE, // apply it, then call sessions_finish_write()
    SESSION_REPLAY,    // applied before: the response has its first result
    SESSION_STALE,     // applied or abandoned before; its result is discarded
    SESSION_EXPIRED,   // the session is unknown or has expired
};

/* Sets the limits to LIMIT_SESSIONS and LIMIT_SESSION_IDLE_MS. */
void sessions_init(struct sessions *sessions, const struct users *users);
void sessions_fini(struct sessions *sessions);

/*
 * Returns the new session's id. At count_max, evicts the least recently used session of the user
 * that has the most, in the team that has the most.
 */
uint64_t sessions_open(struct sessions *sessions, uint64_t user, uint64_t time_ms);
/* Removes the sessions of one user. */
void sessions_end_user(struct sessions *sessions, uint64_t user);
/* Removes all sessions and skips `gap` ids. */
void sessions_end_all(struct sessions *sessions, uint64_t gap);
/* Removes the sessions that were not used for longer than idle_ms. */
void sessions_expire(struct sessions *sessions, uint64_t time_ms);

/* Classifies the write. Records the use of the session, unless the write is new. */
enum session_verdict sessions_begin_write(struct sessions *sessions,
                                          const struct command *command,
                                          uint64_t time_ms,
                                          struct response *out_response);
/* Records the use of the session by a new write, and keeps its response. */
void sessions_finish_write(struct sessions *sessions,
                           const struct command *command,
                           uint64_t time_ms,
                           const struct response *response);

uint64_t sessions_bytes(const struct sessions *sessions);       // their memory
struct cs_digest sessions_sum(const struct sessions *sessions); // of their digests
struct cs_digest sessions_digest(const struct sessions *sessions);

/* ---- as records (record.h) --------------------------------------------------------- */

/* Appends all sessions, the least recently used one first. */
void sessions_save(const struct sessions *sessions, struct cs_buffer *out);
/* The digest of the session in a record; 0 if the record is damaged. */
struct cs_digest sessions_digest_record(struct cs_view fields);
/* Adds a session as the most recently used one. False: its record is damaged. */
bool sessions_load(struct sessions *sessions, struct cs_view fields);

#endif
