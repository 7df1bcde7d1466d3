#include "engine/service/authorizer.h"

#include "base/error.h"
#include "engine/service/access/inherited_leases.h"
#include "engine/service/access/new_users.h"
#include "engine/service/access/rights.h"
#include "engine/service/members/unavailability.h"
#include "protocol/wire/branches.h"

enum { BEHIND_MS = 500 }; // a node that lags this much is catching up

static const char NO_TOKENS[] =
    "this cluster has no secret, so it has no tokens. secret.md explains how to secure "
    "a running cluster";
static const char NO_LOGIN[] =
    "this request needs the name and password of a user, because auth is enabled. "
    "Commands take them with --user";
static const char UNKNOWN_LOGIN[] =
    "the login is not valid: it has expired, or its user was deleted or has a new "
    "password. Log in again";
static const char UNKNOWN_ACCOUNT[] =
    "the CN of the client certificate is not the name of a user. An administrator "
    "creates that user with etcdctl user add";
static const char RIGHTS_UNDECIDED[] =
    "the user lacks a right on this node, which cannot tell at present whether that is "
    "still so. Nothing was applied; retry, or use another node";
static const char RIGHTS_UNCONFIRMED[] =
    "this node cannot confirm with a quorum at present that the caller still has the "
    "right to this request. Nothing was applied; retry, use another node, or use the "
    "root token, which needs no confirmation";
static const char NO_SECRET[] =
    "this cluster has no secret, so it has no users or tokens and everybody has all "
    "rights. consens init creates a secure cluster; secret.md explains how to secure "
    "a running one";
static const char NO_CREDENTIAL[] =
    "this request needs a token. An administrator creates one with consens token add";
static const char UNKNOWN_TOKEN[] =
    "the token is unknown: it was revoked, is mistyped, or belongs to another cluster. "
    "An administrator creates one with consens token add";
static const char UNKNOWN_NAME[] =
    "the CN of the client certificate is not the name of a user. An administrator "
    "creates that user with consens token add";
static const char UNDECIDED[] =
    "this node cannot confirm at present whether the credential is valid: it may be new, "
    "or revoked. Nothing was applied; retry, or use another node";
static const char NO_TIME[] =
    "this node does not know at present what time a majority of the nodes has, and "
    "tokens expire by that time. Nothing was applied; retry, or use another node. If it "
    "lasts, start the nodes that are down, and correct the nodes' clocks";
static const char REPLAYING[] =
    "this node has not yet caught up with its cluster, so it does not know the present "
    "keys and rights. Nothing was applied; retry, or use another node";

/* ---- strangers ---- */

static const char *explain_denial(const struct authorizer *authorizer,
                                  const struct caller *caller,
                                  enum denial_kind kind)
{
    bool has_tokens = authorizer->settings->security != SERVICE_OPEN;
    if (kind == DENIAL_UNDECIDED) {
        return callers_is_undated(authorizer->callers, caller) ? NO_TIME : UNDECIDED;
    }
    const char *lapse = callers_find_lapse(authorizer->callers, caller);
    if (lapse != nullptr) {
        return lapse;
    }
    if (caller->kind == CREDENTIAL_NAME && kind != DENIAL_MISSING) {
        return has_tokens ? UNKNOWN_NAME : UNKNOWN_ACCOUNT;
    }
    if (caller_has_login(caller) && kind != DENIAL_MISSING) {
        return UNKNOWN_LOGIN;
    }
    return !has_tokens              ? NO_LOGIN
           : kind == DENIAL_MISSING ? NO_CREDENTIAL
                                    : UNKNOWN_TOKEN;
}

/* The response says nothing about the cluster. */
static void refuse_stranger(struct authorizer *authorizer,
                            uint64_t client,
                            const struct request *request,
                            enum denial_kind kind)
{
    struct responder *responder = authorizer->responder;
    const struct audit_subject subject = {.request = request,
                                          .key = request->command.op.key};
    struct response response = {
        .id = request->ticket,
        .result.status = kind == DENIAL_UNDECIDED ? CS_TIMED_OUT : CS_UNAUTHORIZED,
        .detail = view_of_text(explain_denial(authorizer, &request->caller, kind)),
    };
    if (kind == DENIAL_UNDECIDED && !replica_has_caught_up(authorizer->replica)) {
        response.result.status = CS_STARTING;
        response.detail = view_of_text(REPLAYING);
    }
    authorizer->callers->denials[kind]++;
    responder->refused_count++;
    usage_add_denial(&responder->usage, &(struct identity){}, request);
    audit_refusal(authorizer->audit, &subject, response.result.status,
                  replica_now_ms(authorizer->replica));
    responder->callbacks.respond(responder->callbacks.context, client, &response);
}

static bool can_decide(const struct replica *replica)
{
    return unavailability_find(replica, UNAVAILABILITY_HOPELESS) == 0;
}

/* True if the request is postponed, to be checked again. That happens at most once. */
static bool await_barrier(struct authorizer *authorizer,
                          const struct requester *from,
                          const struct request *request,
                          enum attempt attempt,
                          enum postponed_reason reason)
{
    if (attempt != ATTEMPT_FIRST || !can_decide(authorizer->replica)) {
        return false;
    }
    struct postponed_request *copy =
        postponed_add(authorizer->postponed, reason, from->client, request);
    if (copy != nullptr) {
        copy->barrier_id = barrier_want(authorizer->barrier);
    }
    return copy != nullptr;
}

/*
 * True for a request that passes neither the log nor a read barrier on its own, although it has an
 * effect, or shows the requests of other nodes' callers. A revocation must stop it too (U15).
 */
static bool bypasses_log(const struct request *request)
{
    uint32_t number = request->command.op.number;
    bool has_effect = op_row_of(number)->kind == OP_IS_ORDER || number == OP_BRAKE;
    return (has_effect && request->order_step != ORDER_NEW) || number == OP_CALLERS ||
           number == OP_WAITERS;
}

/* True once a barrier has passed. Otherwise the request is postponed, or refused. */
static bool is_confirmed(struct authorizer *authorizer,
                         const struct requester *from,
                         const struct request *request,
                         enum attempt attempt)
{
    if (attempt == ATTEMPT_CONFIRMED) {
        return true;
    }
    if (await_barrier(authorizer, from, request, attempt, POSTPONED_FOR_RIGHTS)) {
        return false;
    }
    enum cs_status status = unavailability_status(
        unavailability_find(authorizer->replica, UNAVAILABILITY_HOPELESS));
    authorizer->callers->denials[DENIAL_UNDECIDED]++;
    if (status != CS_OK && !request_is_local(request)) { // root would fare no better
        responder_refuse(authorizer->responder, from, status);
    } else {
        responder_refuse_text(authorizer->responder, from,
                              status != CS_OK ? status : CS_TIMED_OUT,
                              RIGHTS_UNCONFIRMED);
    }
    return false;
}

/* True if another node may have applied an `auth enable` that this one has not. */
static bool may_miss_auth(const struct authorizer *authorizer)
{
    const char *etcd_url = authorizer->settings->etcd_url;
    return kv_account_count(replica_state(authorizer->replica)) > 0 ||
           (etcd_url != nullptr && etcd_url[0] != '\0' &&
            replica_lag_ms(authorizer->replica) > BEHIND_MS);
}

static bool is_for_accounts(const struct postponed_request *copy)
{
    return copy->reason == POSTPONED_FOR_LOGIN || copy->reason == POSTPONED_FOR_RIGHTS;
}

enum attempt authorizer_attempt_of(const struct authorizer *authorizer,
                                   const struct postponed_request *copy)
{
    if (copy->reason == POSTPONED_FOR_ORDER) {
        return copy->order.is_logged ? ATTEMPT_CONFIRMED : ATTEMPT_FIRST;
    }
    if (!is_for_accounts(copy)) {
        return ATTEMPT_FIRST;
    }
    return barrier_has_passed(authorizer->barrier, copy->barrier_id)
               ? ATTEMPT_CONFIRMED
               : ATTEMPT_UNCONFIRMED;
}

/* A token is unknown only after the barrier. A verdict on accounts is then simply checked again. */
bool authorizer_judge(const struct authorizer *authorizer,
                      const struct postponed_request *copy,
                      enum cs_status *out_status)
{
    struct identity identity;
    bool has_passed = barrier_has_passed(authorizer->barrier, copy->barrier_id);
    const bool is_undated =
        callers_is_undated(authorizer->callers, &copy->request.caller);
    *out_status = CS_OK;
    if (!is_for_accounts(copy)) {
        if (callers_find(authorizer->callers, &copy->request.caller, &identity) !=
            nullptr) {
            return true;
        }
        *out_status = has_passed && !is_undated ? CS_UNAUTHORIZED : CS_TIMED_OUT;
    }
    // After a start or a step of the clock, the barrier may pass before the peers report theirs.
    const bool awaits_time =
        (is_undated || op_changes_users(copy->request.command.op.number)) &&
        !majority_clock_read(&authorizer->callers->clock).is_known;
    return (has_passed && !awaits_time) || !can_decide(authorizer->replica);
}

void authorizer_refuse(struct authorizer *authorizer,
                       const struct postponed_request *copy,
                       enum cs_status status)
{
    refuse_stranger(authorizer, copy->client, &copy->request,
                    status == CS_UNAUTHORIZED ? DENIAL_UNKNOWN : DENIAL_UNDECIDED);
}

/* ---- users ---- */

static void forbid(struct authorizer *authorizer,
                   const struct requester *from,
                   const struct audit_subject *asked,
                   const struct missing_right *missing)
{
    const struct request *request = asked->request;
    const struct audit_subject subject = {
        .user = asked->user,
        .request = request,
        .key = missing->role != nullptr ? missing->key : asked->key,
    };
    struct error why;
    rights_explain(asked->user, request->command.op.number, missing, &why);
    authorizer->callers->denials[DENIAL_FORBIDDEN]++;
    usage_add_denial(&authorizer->responder->usage, &from->identity, request);
    audit_refusal(authorizer->audit, &subject, CS_FORBIDDEN,
                  replica_now_ms(authorizer->replica));
    responder_refuse_text(authorizer->responder, from, CS_FORBIDDEN, why.text);
}

static bool begin_audit(struct authorizer *authorizer,
                        struct requester *from,
                        const struct audit_subject *subject)
{
    uint64_t now_ms = replica_now_ms(authorizer->replica);
    if (audit_is_behind(authorizer->audit, subject)) {
        audit_refusal(authorizer->audit, subject, CS_OVERLOADED, now_ms);
        responder_refuse_text(authorizer->responder, from, CS_OVERLOADED,
                              limit_count_refusal(RESOURCE_AUDIT_LOG));
        return false;
    }
    from->audit_entry = audit_begin(authorizer->audit, subject);
    return true;
}

/* A permission for one key allows a watch of that key, but not of it as a prefix. */
static bool has_rights(const struct user *user,
                       const struct request *request,
                       const struct branches *branches,
                       struct missing_right *out_missing)
{
    const struct command *command = &request->command;
    if (user->account == nullptr || command->op.number != OP_WATCH ||
        !request->watching.is_exact || command->op.key.bytes == 0) {
        return rights_suffice(user, command, branches, out_missing);
    }
    const struct command get = {.op = {.number = OP_GET, .key = command->op.key}};
    return rights_suffice(user, &get, branches, out_missing);
}

/*
 * Another node may have granted the right. False: the request is postponed, or has its response. A
 * token's rights seldom grow, so it gets its 403 also if no barrier is to be had.
 */
static bool is_refusal_final(struct authorizer *authorizer,
                             const struct requester *from,
                             const struct request *request,
                             enum attempt attempt)
{
    if (await_barrier(authorizer, from, request, attempt, POSTPONED_FOR_RIGHTS)) {
        return false;
    }
    if (attempt == ATTEMPT_CONFIRMED || request_is_local(request) ||
        from->identity.generation == 0) {
        return true;
    }
    authorizer->callers->denials[DENIAL_UNDECIDED]++;
    responder_refuse_text(authorizer->responder, from, CS_TIMED_OUT, RIGHTS_UNDECIDED);
    return false;
}

static bool is_audited(const struct authorizer *authorizer,
                       const struct operation *operation)
{
    return audit_covers(authorizer->audit, operation->number) ||
           (operation->flags & OPERATION_BREAKS_LOCK) != 0;
}

/* `user` is NULL for a caller that needs no credential. */
static bool check_rights(struct authorizer *authorizer,
                         struct requester *from,
                         const struct request *request,
                         const struct user *user,
                         enum attempt attempt)
{
    const struct command *command = &request->command;
    bool is_limited = user != nullptr && !user->is_admin;
    bool is_logged = is_audited(authorizer, &command->op);
    struct branches branches = {};
    struct audit_subject subject = {user, request, nullptr, command->op.key};
    struct missing_right missing = {};
    if ((is_limited || is_logged) && op_takes(command->op.number, TAKES_BRANCHES)) {
        const char *reason = nullptr;
        if (!branches_unpack(command->branches, authorizer->storage, &branches,
                             &reason)) {
            responder_refuse(authorizer->responder, from, CS_MALFORMED);
            return false;
        }
        subject.branches = &branches;
        is_logged = is_logged && !txn_only_reads(&branches);
    }
    if (user != nullptr && !has_rights(user, request, &branches, &missing)) {
        if (is_refusal_final(authorizer, from, request, attempt)) {
            forbid(authorizer, from, &subject, &missing);
        }
        return false;
    }
    return !is_logged || begin_audit(authorizer, from, &subject);
}

/* ---- the check ---- */

/* For a caller without a credential, or any caller in SERVICE_OPEN, while auth is off. */
static bool check_anonymous(struct authorizer *authorizer,
                            struct requester *from,
                            const struct request *request,
                            enum attempt attempt)
{
    uint32_t security = authorizer->settings->security;
    uint32_t number = request->command.op.number;
    enum op_right right = op_row_of(number)->right;
    // An account with the role root could add tokens.
    bool is_on_accounts = number == OP_AUTH_CHANGE || number == OP_AUTH_READ;
    bool needs_credential = right == NEEDS_TOKENS || number == OP_WHOAMI ||
                            (is_on_accounts && security == SERVICE_MIXED);
    if (security == SERVICE_SECURE) {
        needs_credential = right != NEEDS_NOTHING;
    }
    if (needs_credential && security == SERVICE_OPEN) {
        responder_refuse_text(authorizer->responder, from, CS_FORBIDDEN, NO_SECRET);
        return false;
    }
    if (needs_credential) {
        refuse_stranger(authorizer, from->client, request, DENIAL_MISSING);
        return false;
    }
    if (op_row_of(number)->kind == OP_IS_ORDER && may_miss_auth(authorizer) &&
        !is_confirmed(authorizer, from, request, attempt)) {
        return false;
    }
    authorizer->callers->anonymous_count += right != NEEDS_NOTHING;
    return !is_audited(authorizer, &request->command.op) ||
           check_rights(authorizer, from, request, nullptr, attempt);
}

/* True if the caller's credential may stem from an `auth enable` that this node has not applied. */
static bool may_be_ahead(struct authorizer *authorizer, const struct request *request)
{
    const struct caller *caller = &request->caller;
    if (op_row_of(request->command.op.number)->right == NEEDS_NOTHING) {
        return false;
    }
    if (caller->kind == CREDENTIAL_NAME) { // such requests are frequent while auth is off
        return !request_is_local(request) &&
               replica_lag_ms(authorizer->replica) > BEHIND_MS;
    }
    return caller_has_login(caller) && caller->credential.bytes == LOGIN_BYTES &&
           login_tokens_find_signer(&authorizer->callers->logins, caller->credential) ==
               0;
}

/*
 * As in etcd, a credential counts for nothing while auth is off. A certificate or a login still
 * names its account, so that `auth enable` does not end that caller's requests.
 */
static bool check_ignored(struct authorizer *authorizer,
                          struct requester *from,
                          struct request *request,
                          enum attempt attempt)
{
    if ((may_be_ahead(authorizer, request) &&
         await_barrier(authorizer, from, request, attempt, POSTPONED_FOR_LOGIN)) ||
        !check_anonymous(authorizer, from, request, attempt)) {
        return false;
    }
    if ((request->caller.kind == CREDENTIAL_NAME ||
         kv_has_early_login_key(replica_state(authorizer->replica))) &&
        callers_find_account(authorizer->callers, &request->caller, &from->identity) !=
            nullptr) {
        request->command.user = from->identity.user;
        request->command.generation = from->identity.generation;
    }
    return true;
}

/* For a caller without a valid credential, where accounts may give it one or need none. */
static bool check_stranger(struct authorizer *authorizer,
                           struct requester *from,
                           const struct request *request,
                           enum attempt attempt)
{
    uint32_t number = request->command.op.number;
    bool is_secure = authorizer->settings->security == SERVICE_SECURE;
    bool is_missing = request->caller.kind == CREDENTIAL_NONE;
    from->identity.visibility = SEES_NOTHING;
    if (op_row_of(number)->right == NEEDS_NOTHING) {
        return true;
    }
    if (authorizer->settings->security == SERVICE_OPEN &&
        inherited_leases_allow(authorizer->replica, request)) {
        from->identity.is_inherited = true;
        from->identity.visibility = SEES_REVISION;
        return check_rights(authorizer, from, request, nullptr, attempt);
    }
    bool is_certain = attempt == ATTEMPT_CONFIRMED || (is_missing && is_secure);
    if (is_certain ||
        !await_barrier(authorizer, from, request, attempt, POSTPONED_FOR_LOGIN)) {
        bool is_final = is_certain || (is_missing && request_is_local(request));
        refuse_stranger(authorizer, from->client, request,
                        !is_final    ? DENIAL_UNDECIDED
                        : is_missing ? DENIAL_MISSING
                                     : DENIAL_UNKNOWN);
    }
    return false;
}

/* False: the write needs the time, and is postponed or refused for lack of it (U21). */
static bool can_do_without_time(struct authorizer *authorizer,
                                const struct requester *from,
                                const struct request *request,
                                enum attempt attempt)
{
    if (!new_users_needs_time(&request->command.op)) {
        return true;
    }
    if (!await_barrier(authorizer, from, request, attempt, POSTPONED_FOR_RIGHTS)) {
        responder_refuse_text(authorizer->responder, from, CS_TIMED_OUT, NO_TIME);
    }
    return false;
}

static bool check_user(struct authorizer *authorizer,
                       struct requester *from,
                       struct request *request,
                       const struct user *user,
                       enum attempt attempt)
{
    request->command.user = user->id;
    request->command.is_root = from->identity.root != 0;
    request->command.generation = from->identity.generation;
    if (authorizer->settings->security == SERVICE_OPEN &&
        op_row_of(request->command.op.number)->right == NEEDS_TOKENS) {
        responder_refuse_text(authorizer->responder, from, CS_FORBIDDEN, NO_TOKENS);
        return false;
    }
    // Root's token is not in the state. Any caller but an admin is refused below.
    bool must_confirm =
        bypasses_log(request) && user->is_admin && from->identity.root == 0;
    callers_note_use(authorizer->callers, user);
    const bool changes_users = op_changes_users(request->command.op.number);
    const struct majority_time now =
        changes_users ? majority_clock_read(&authorizer->callers->clock)
                      : (struct majority_time){};
    if ((must_confirm && !is_confirmed(authorizer, from, request, attempt)) ||
        (changes_users && !majority_time_is_agreed(now) &&
         !can_do_without_time(authorizer, from, request, attempt)) ||
        !check_rights(authorizer, from, request, user, attempt)) {
        return false;
    }
    if (changes_users) {
        new_users_stamp(now, authorizer->callers, user, request, authorizer->stamped);
    }
    return true;
}

/* A shortcut for the requests on keys, for which check_anonymous() would do nothing. */
static bool is_ordinary(const struct authorizer *authorizer,
                        const struct request *request)
{
    enum op_right right = op_row_of(request->command.op.number)->right;
    return (right == NEEDS_WRITE || right == NEEDS_READ || right == NEEDS_BRANCHES) &&
           authorizer->settings->security == SERVICE_OPEN &&
           !is_audited(authorizer, &request->command.op);
}

/* As in etcd, monitoring has no password, and the list of members is whole for everybody. */
static bool is_public_in_etcd(const struct request *request, uint32_t security)
{
    uint32_t number = request->command.op.number;
    return request->is_etcd && ((number == OP_METRICS && security != SERVICE_SECURE) ||
                                (number == OP_CLUSTER && security == SERVICE_OPEN));
}

/*
 * True if old accounts or tokens could wrongly allow the request. False if the verdict needs no
 * state, or is repeated on the present one, as for a write or a linearizable read (U3, U9).
 */
static bool needs_present_rights(const struct authorizer *authorizer,
                                 const struct request *request)
{
    const uint32_t security = authorizer->settings->security;
    const struct op_row *row = op_row_of(request->command.op.number);
    bool has_password = request->caller.kind == CREDENTIAL_PASSWORD;
    struct identity identity;
    const struct user *user =
        callers_find(authorizer->callers, &request->caller, &identity);
    if (row->right == NEEDS_NOTHING || is_public_in_etcd(request, security) ||
        (security != SERVICE_OPEN && identity.root != 0) ||
        (security == SERVICE_SECURE && user == nullptr && !has_password)) {
        return false;
    }
    // The status shows no key, and says why the node waits.
    if (row->kind == OP_IS_LOCAL) {
        bool has_accounts = kv_account_count(replica_state(authorizer->replica)) > 0;
        bool is_guarded = security == SERVICE_SECURE || has_accounts;
        return is_guarded && !replica_awaits_cluster(authorizer->replica);
    }
    return has_password || request->consistency == REQUEST_LOCAL ||
           (row->kind != OP_IS_READ && row->kind != OP_IS_WRITE);
}

/*
 * A node that has never caught up may be replaying the time before a revocation, so its state must
 * grant nothing. False: the request waits for a read barrier, or has been refused.
 */
bool authorizer_can_check(struct authorizer *authorizer,
                          const struct requester *from,
                          const struct request *request,
                          enum attempt attempt)
{
    if (replica_has_caught_up(authorizer->replica) || attempt == ATTEMPT_CONFIRMED ||
        !needs_present_rights(authorizer, request)) {
        return true;
    }
    if (!await_barrier(authorizer, from, request, attempt, POSTPONED_FOR_LOGIN)) {
        refuse_stranger(authorizer, from->client, request, DENIAL_UNDECIDED);
    }
    return false;
}

bool authorizer_check(struct authorizer *authorizer,
                      struct requester *from,
                      struct request *request,
                      enum attempt attempt)
{
    const uint32_t security = authorizer->settings->security;
    const uint32_t kind = request->caller.kind;
    request->command.user = 0;
    request->command.is_root = false;
    request->command.generation = 0;
    if (!command_is_valid(&request->command)) {
        responder_refuse(authorizer->responder, from, CS_MALFORMED);
        return false;
    }
    bool has_accounts = kv_auth_is_enabled(replica_state(authorizer->replica));
    if (!has_accounts && kind == CREDENTIAL_NONE && is_ordinary(authorizer, request)) {
        authorizer->callers->anonymous_count++;
        return true;
    }
    if (has_accounts && is_public_in_etcd(request, security)) {
        return true;
    }
    if (kind == CREDENTIAL_NONE) {
        return has_accounts ? check_stranger(authorizer, from, request, attempt)
                            : check_anonymous(authorizer, from, request, attempt);
    }
    bool is_token = kind == CREDENTIAL_HASH || kind == CREDENTIAL_KEY;
    bool is_login = caller_has_login(&request->caller);
    if (!has_accounts &&
        (security == SERVICE_OPEN || (security == SERVICE_MIXED && is_login))) {
        return check_ignored(authorizer, from, request, attempt);
    }
    const struct user *user =
        is_token && security == SERVICE_OPEN
            ? nullptr
            : callers_find(authorizer->callers, &request->caller, &from->identity);
    if (user != nullptr) {
        return check_user(authorizer, from, request, user, attempt);
    }
    if (is_login || security == SERVICE_OPEN) {
        return check_stranger(authorizer, from, request, attempt);
    }
    if (op_row_of(request->command.op.number)->right == NEEDS_NOTHING) {
        return true; // as a stranger
    }
    // An earlier barrier was for the accounts, so an unknown token gets one of its own.
    if (!await_barrier(authorizer, from, request, ATTEMPT_FIRST,
                       POSTPONED_FOR_CREDENTIAL)) {
        refuse_stranger(authorizer, from->client, request, DENIAL_UNDECIDED);
    }
    return false;
}
