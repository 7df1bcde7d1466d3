/*
 * users.h - the users of a secure cluster: their names, rights and the digests of their tokens.
 *
 * A user's id is never assigned again (U6). A restore suspends it (U16), and token_set changes its
 * terms (U20). A child's `parent` is always in the table too; token_commands.c sees to that.
 * Users are not keys: they have no revision, and watchers do not see them.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_KV_AUTH_USERS_H
#define CONSENS_ENGINE_KV_AUTH_USERS_H

#include "base/digest.h"
#include "engine/kv/kv.h"

#include <bsd/sys/tree.h>

enum { USERS_ID_BITS = 56 };

enum users_index {
    USERS_BY_NAME,
    USERS_BY_ID,
    USERS_BY_HASH,
    USERS_BY_KEY,
    USERS_BY_EXPIRY,
    USERS_INDEXES
};

struct user_link;

RB_HEAD(user_tree, user_link);

struct users { // all zero: empty
    struct user_tree trees[USERS_INDEXES];
    uint64_t count;
    uint64_t suspended_count;
    uint64_t last_id;          // the highest id ever assigned
    uint64_t removals;         // ever; a token_set and a suspension count too
    uint64_t bytes;            // of memory, as accounted
    uint64_t text_bytes;       // for LIMIT_USERS_TEXT_BYTES
    struct cs_digest sum;      // of the digests of the users' records
    uint64_t removed_children; // by the latest command; no part of the replicated state
};

void users_fini(struct users *users);

/* NULL: there is none. */
const struct user *
users_find(const struct users *users, enum users_index index, struct cs_view key);
const struct user *users_find_id(const struct users *users, uint64_t id);
const struct user *users_find_after(const struct users *users, struct cs_view name);

/* The child after `child`, or with NULL the first one. With `parent` NULL: of any parent. */
const struct user *users_next_child(const struct users *users,
                                    const struct user *parent,
                                    const struct user *child);
/* The first expiry of a user after this time; UINT64_MAX: there is none. */
uint64_t users_next_expiry_ms(const struct users *users, uint64_t unix_ms);

/* The id for the next user or account, in a state with this revision (U6). */
uint64_t users_next_id(const struct users *users, uint64_t revision);
/*
 * Applies a token_add in a state with this revision. CS_CREATED; CS_OK: an equal user exists;
 * CS_UPDATED: a different one was removed for it, or an equal one was confirmed; otherwise the
 * status of a cause.
 */
enum cs_status users_add(struct users *users, const struct user *user, uint64_t revision);
/* Stores a changed copy of a stored user. CS_UPDATED; CS_OK: it is equal; CS_TOO_MANY. */
enum cs_status users_change(struct users *users, const struct user *user);
/* Sets last_used_ms, if the user exists. */
void users_note_use(struct users *users, uint64_t id, uint64_t unix_ms);
/* Returns the id of the removed user, which has no children; 0: there was none. */
uint64_t users_remove(struct users *users, struct cs_view name);
/* Suspends all users. */
void users_suspend(struct users *users);
/*
 * Applies a token_confirm for a name or USER_ALL_NAMES. CS_UPDATED; CS_OK: no such user was
 * suspended; CS_NOT_FOUND.
 */
enum cs_status users_confirm(struct users *users, struct cs_view name);
/* The bytes of a user that count towards LIMIT_USERS_TEXT_BYTES. */
uint64_t users_count_text_bytes(const struct user *user);
/* An upper bound of what a token_add adds to `bytes`. */
uint64_t users_growth(const struct operation *operation);

/* Covers the users and the counters. Call it only if last_id is not 0. */
struct cs_digest users_digest(const struct users *users);

/* ---- as records (record.h) --------------------------------------------------------- */

/* Appends nothing if there never was a user. */
void users_save(const struct users *users, struct cs_buffer *out);
/* The digest of the user in a record of type KV_RECORD_LATER; 0 if it has none. */
struct cs_digest users_digest_record(struct cs_view fields);
/* These take the fields of USERS, and of USER or SUSPENDED. False: the record is damaged. */
bool users_load_counters(struct users *users, struct cs_view fields);
bool users_load(struct users *users, struct cs_view fields);

#endif
