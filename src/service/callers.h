/*
 * callers.h - finds the user of a credential, and notices when that user has been removed.
 *
 * A credential that this node's state lacks may be a token that was just created. It is unknown
 * only once a read barrier has passed that began after the question (U2). All questions share the
 * barriers, and nothing is stored for a question.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_SERVICE_CALLERS_H
#define CONSENS_SERVICE_CALLERS_H

#include "service/service.h"

enum sight {          // the details of the cluster that a caller may see
    SEES_NOTHING = 0, // a stranger
    SEES_REVISION,    // and the leader's name
    SEES_ALL,         // the right monitor: also sizes, and the state of each node
};

struct identity {       // stays with a request or a watch until it ends
    uint64_t user;      // 0: root, or a caller without a credential
    uint32_t root;      // the serial number of root's token; 0: not root
    uint32_t sight;     // enum sight
    bool is_etcd;       // the request has that option
    bool awaits_leader; // without a quorum the request waits, up to its deadline
    bool is_node;       // the service has made the request, so nobody gets the response
};

static inline bool identity_is_anonymous(const struct identity *identity)
{
    return identity->user == 0 && identity->root == 0 && !identity->is_node;
}

enum denial_kind { // for /-/metrics
    DENIAL_MISSING,
    DENIAL_UNKNOWN,
    DENIAL_UNDECIDED,
    DENIAL_REVOKED,
    DENIAL_FORBIDDEN,
    DENIAL_KINDS,
};

struct root_token {
    struct token_digests digests;
    uint32_t serial; // never reused
};

struct confirmed_barrier {
    uint64_t id;
    cs_slot slot; // it has passed once this slot is applied
};

struct callers {
    const struct replica *replica;
    struct root_token roots[SERVICE_ROOTS_MAX];
    uint32_t root_count;
    uint32_t last_serial;
    bool wants_barrier;
    uint64_t asked_id; // of the latest barrier
    // The awaited one is not replaced before it has passed, so a node that always lags gets there.
    struct confirmed_barrier awaited;
    struct confirmed_barrier latest;
    uint64_t passed_id;
    uint64_t denials[DENIAL_KINDS];
    uint64_t anonymous_count; // requests without a credential in SERVICE_MIXED
};

void callers_set_roots(struct callers *callers,
                       const struct token_digests *roots,
                       uint32_t count);

/* NULL if this node's state has no such user. The user is valid until the next apply. */
const struct user *callers_find(const struct callers *callers,
                                const struct caller *caller,
                                struct identity *out_identity);
/* The user of a valid identity; NULL for a caller without a credential. */
const struct user *callers_user_of(const struct callers *callers,
                                   const struct identity *identity);
bool callers_is_revoked(const struct callers *callers, const struct identity *identity);
/* Changes with each revocation. */
uint64_t callers_generation(const struct callers *callers);

/* Returns the id of a barrier that will begin after this call. */
uint64_t callers_want_barrier(struct callers *callers);
/* If it returns true, the caller must call replica_ask_barrier(). */
bool callers_needs_barrier(const struct callers *callers);
void callers_advance(struct callers *callers, const struct read_barriers *barriers);
/* Call when slots may have been applied. */
void callers_note_applied(struct callers *callers);
bool callers_has_passed(const struct callers *callers, uint64_t barrier);

/* Removes from a response what this caller may not see. */
void identity_redact(const struct identity *identity, struct response *response);

#define CALLER_REVOKED "the token or the user has been revoked. Ask for a new token"

#endif
