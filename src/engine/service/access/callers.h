/*
 * callers.h - finds the user of a credential, and notices when that user has been removed.
 *
 * Thread: engine only.
 */
#ifndef CONSENS_ENGINE_SERVICE_ACCESS_CALLERS_H
#define CONSENS_ENGINE_SERVICE_ACCESS_CALLERS_H

#include "base/limits/resources.h"
#include "engine/service/access/login_tokens.h"
#include "protocol/api/txn.h"
#include "protocol/wire/user.h"

enum { CALLERS_USE_MS = 3600 * 1000 }; // the precision of a token's last use

enum visibility : uint8_t { // the details of the cluster that a caller may see
    SEES_NOTHING = 0,       // a stranger
    SEES_REVISION,          // and the leader's name
    SEES_ALL,               // the right monitor: also sizes, and the state of each node
};

struct identity {        // stays with a request or a watch until it ends
    uint64_t user;       // 0: root, or a caller without a credential
    uint32_t root;       // the serial number of root's token; 0: not root
    uint32_t generation; // of an account, as in struct command; otherwise 0
    uint32_t checked;    // callers_generation() when the user's rights last sufficed
    uint32_t signer;     // of a login token (login_tokens.h)
    uint16_t row;        // usage.h
    enum visibility visibility;
    bool is_etcd : 1;       // the request has that option
    bool awaits_leader : 1; // without a quorum the request waits, up to its deadline
    bool is_node : 1; // the service has made the request, so nobody gets the response
    bool is_inherited : 1; // it renews a lease from etcd with a token of etcd (U17)
};

static inline bool identity_is_anonymous(const struct identity *identity)
{
    return identity->user == 0 && identity->root == 0 && !identity->is_node &&
           !identity->is_inherited;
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
    const struct service_settings *settings;
    struct branches_storage *storage; // scratch
    struct majority_clock clock;
    struct login_tokens logins;
    uint64_t denials[DENIAL_KINDS];
    uint64_t anonymous_count; // requests without a credential in SERVICE_MIXED
    struct user_uses uses;    // not yet logged (token_uses.h)
    uint64_t next_uses_ms;
};

void callers_set_roots(struct callers *callers,
                       const struct token_digests *roots,
                       uint32_t count);

static inline bool caller_has_login(const struct caller *caller)
{
    return caller->kind == CREDENTIAL_LOGIN || caller->kind == CREDENTIAL_KEPT_LOGIN;
}

/*
 * The account that a certificate or a valid login names, even while auth is off; else NULL. It adds
 * that account to the identity, with rights that suffice in the present state.
 */
const struct user *callers_find_account(struct callers *callers,
                                        const struct caller *caller,
                                        struct identity *out_identity);
/* USER_SUSPENDED (U16) or USER_EXPIRED (U18) for such a credential; else NULL. */
const char *callers_find_lapse(struct callers *callers, const struct caller *caller);
/* True if the token counts as expired only because the voters' clocks leave the time open. */
bool callers_is_undated(const struct callers *callers, const struct caller *caller);
/*
 * NULL if this node's state has no such user, or has it as suspended or expired. The user is valid
 * until the next apply.
 */
const struct user *callers_find(struct callers *callers,
                                const struct caller *caller,
                                struct identity *out_identity);
/* The user of a valid identity; NULL for a caller without a credential. */
const struct user *callers_user_of(const struct callers *callers,
                                   const struct identity *identity);
/*
 * Names a caller for shares, `top`, brakes and the log. Only verified facts count: `user`, or with
 * NULL the CN of a certificate. So all unknown tokens of an address are one anonymous caller. The
 * views point into the arguments.
 */
struct caller_key callers_identify(const struct user *user, const struct caller *caller);

static inline struct caller_key callers_key_of(const struct callers *callers,
                                               const struct identity *identity,
                                               const struct caller *caller)
{
    return callers_identify(callers_user_of(callers, identity), caller);
}

/* The Unix time by which tokens expire: the latest that the voters' clocks allow (U21). */
uint64_t callers_wall_ms(const struct callers *callers);
/* Collects the user of a token, if its last use is due to be logged again. Takes NULL too. */
void callers_note_use(struct callers *callers, const struct user *user);

/* Also true for an expired token, and for an anonymous caller once accounts are in force. */
bool callers_is_revoked(const struct callers *callers, const struct identity *identity);
/* True if a caller that has passed as an admin is revoked, or has lost that role. */
bool callers_has_lost_admin(const struct callers *callers,
                            const struct identity *identity);
/* True if the identity is that of a user whose rights may have changed since their check. */
bool callers_must_check_again(const struct callers *callers,
                              const struct identity *identity);
/* Checks them again, for an identity that is not revoked. */
bool callers_may_still_run(const struct callers *callers,
                           struct identity *identity,
                           const struct command *command);
/* Changes with each revocation, and with each change of a token or of accounts. */
uint64_t callers_generation(const struct callers *callers);

/* Removes from a response what this caller may not see. */
void identity_redact(const struct identity *identity, struct response *response);

#define CALLER_REVOKED                                                                   \
    "the token or the login has been revoked or has expired, or auth has been "          \
    "enabled. Send the request again with a valid credential"
#define CALLER_DISMISSED                                                                 \
    "the caller's rights were revoked during this request, which may have taken "        \
    "effect. An administrator can check that with consens status"
#define CALLER_RESTRICTED "the user has lost the right that this request needs"

#endif
