/*
 * callers.h - finds the user of a credential, and notices when that user has been removed.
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

struct callers {
    const struct replica *replica;
    struct root_token roots[SERVICE_ROOTS_MAX];
    uint32_t root_count;
    uint32_t last_serial;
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

/* Removes from a response what this caller may not see. */
void identity_redact(const struct identity *identity, struct response *response);

#define CALLER_REVOKED "the token or the user has been revoked. Ask for a new token"

#endif
